package merge

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
	"multipaxos/internal/rescue"
)

// life is the journal of one life of a node.
type life struct {
	path    string
	started time.Time    // on the node's clock, which may have been put back since the life before
	disk    paxos.DiskID // that the node started from,
	number  uint64       // of the life with this disk; 0: unknown
	slot    paxos.Slot   // of its checkpoint; 0: none

	contacts []paxos.Address // as in paxos.Config
}

// inOrder sorts the lives of a node. Their numbers order the lives on one disk. Only the clock can
// order those on different disks, which interleave if an earlier disk returns.
func inOrder(lives []life) {
	slices.SortFunc(lives, func(a, b life) int {
		return cmp.Or(cmp.Compare(a.disk, b.disk), cmp.Compare(a.number, b.number), a.started.Compare(b.started),
			cmp.Compare(a.path, b.path))
	})
	// If the clock was set back while a disk was in use, its lives stay together.
	for rest := lives; len(rest) > 0; {
		n := 1
		for n < len(rest) && rest[n].disk == rest[0].disk {
			n++
		}
		if !slices.IsSortedFunc(rest[:n], byClock) {
			for i := range n {
				rest[i].started = rest[0].started
			}
		}
		rest = rest[n:]
	}
	slices.SortStableFunc(lives, byClock)
}

func byClock(a, b life) int { return a.started.Compare(b.started) }

// journals are the journals of a cluster.
type journals struct {
	header journal.Header // of any node: but for Node, Life, Contacts and Initial, all are alike
	lives  [paxos.MaxAddress + 1][]life
	files  int
	bytes  int64

	initial map[startID]string // Header.Initial of each start that was to bootstrap the cluster
}

// startID identifies the first record of a journal.
type startID struct {
	disk paxos.DiskID
	at   int64
}

func startOf(r *journal.Record) startID { return startID{r.Durable.Disk, r.At.UnixNano()} }

// nodes returns the founders, and all nodes that have journals or occur in their contacts.
func (all *journals) nodes() []paxos.Address {
	nodes := paxos.AddressesOf(all.header.Members...)
	for a, lives := range all.lives {
		if len(lives) > 0 {
			nodes = nodes.With(paxos.Address(a))
		}
		for _, l := range lives {
			nodes |= paxos.AddressesOf(l.contacts...)
		}
	}
	return nodes.List()
}

// find looks for journals in a folder and its subfolders.
func find(dir string) *journals {
	all := &journals{initial: map[startID]string{}}
	first := ""
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasSuffix(path, journal.Suffix) {
			return err
		}
		info := rescue.Must(entry.Info())
		h, start := begins(path)
		node, number, contacts, initial := h.Node, h.Life, h.Contacts, h.Initial
		if h.Node, h.Life, h.Contacts = 0, 0, nil; all.files == 0 {
			all.header, first = h, path
		}
		if start.Founds { // only the node that bootstraps knows the initial state
			all.initial[startOf(&start)] = initial
		}
		h.Initial = all.header.Initial
		if field, want, found := difference(all.header, h); field != "" {
			return fmt.Errorf("%s: want journals of one cluster, with the %s %v as in %s, found %v", path,
				field, want, first, found)
		}
		all.files++
		all.bytes += info.Size()
		if start.Durable != nil {
			all.lives[node] = append(all.lives[node],
				life{path, start.At, start.Durable.Disk, number, start.Durable.Slot, contacts})
		}
		return nil
	})
	rescue.Check(err)
	if all.files == 0 {
		rescue.Fail(fmt.Errorf("%s: want journals, files that end in %s, found none", dir, journal.Suffix))
	}
	for _, lives := range all.lives {
		inOrder(lives)
		if len(lives) > 0 && lives[0].slot > 0 {
			rescue.Fail(fmt.Errorf(
				"%s: want journals from the founding on, found the first of a node that had a checkpoint of slot %d",
				lives[0].path, lives[0].slot))
		}
	}
	return all
}

// begins returns the header and the first record of a journal: the node's start, or none if the
// node was killed before it was recorded.
func begins(path string) (h journal.Header, first journal.Record) {
	r := rescue.Must(journal.Open(path))
	defer func() { _ = r.Close() }()
	fail := func(format string, args ...any) { rescue.Fail(fmt.Errorf("%s: %w", path, fmt.Errorf(format, args...))) }
	h = r.Header()
	if h.Version < wire.Version {
		fail("want a journal of version %d, found one of version %d: only a program of its time can merge it",
			wire.Version, h.Version)
	}
	if h.Node == 0 || h.Node > paxos.MaxAddress {
		fail("want a node from N1 to N%d, found %v", paxos.MaxAddress, h.Node)
	}
	first, more := next(r)
	if more && first.Durable == nil {
		fail("want the start of a node as the first record, found another")
	}
	return h, first
}

// next returns the next record, if there is one.
func next(r *journal.Reader) (record journal.Record, more bool) {
	record, err := r.Next()
	if errors.Is(err, io.EOF) {
		return record, false
	}
	rescue.Check(err)
	return record, true
}

// difference names the first field in which two headers differ.
func difference(a, b journal.Header) (field string, in, other any) {
	x, y := reflect.ValueOf(a), reflect.ValueOf(b)
	for i := range x.NumField() {
		if in, other := x.Field(i).Interface(), y.Field(i).Interface(); !reflect.DeepEqual(in, other) {
			return x.Type().Field(i).Name, in, other
		}
	}
	return "", nil, nil
}
