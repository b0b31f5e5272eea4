package journalmerge

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"slices"
	"time"

	"multipaxos/impl/journal"
	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// This file finds the journals of a cluster, checks that they belong together, and orders the
// journals of each node.

// A lifetime is one run of a node's process, from its start to its end. It has one journal.
type lifetime struct {
	path    string
	started time.Time    // read from the node's clock, which may have been set back
	disk    paxos.DiskID // the disk that the node started from
	number  uint64       // counts the starts from this disk; 0 if unknown
	slot    paxos.Slot   // the slot of the disk's checkpoint, or 0
	founds  bool         // the node started in order to bootstrap the cluster

	contacts []paxos.Address // see paxos.Config
}

func (l lifetime) hasSameStart(other lifetime) bool {
	return l.disk == other.disk && l.number == other.number && l.started.Equal(other.started)
}

// sortLifetimes sorts the lifetimes of a node. Their numbers order the lifetimes on one disk. Only
// the clock can order those on different disks, which interleave if an earlier disk returns.
func sortLifetimes(lifetimes []lifetime) {
	slices.SortFunc(lifetimes, func(a, b lifetime) int {
		return cmp.Or(cmp.Compare(a.disk, b.disk), cmp.Compare(a.number, b.number), a.started.Compare(b.started),
			cmp.Compare(a.path, b.path))
	})
	// If the clock was set back while a disk was in use, its lifetimes stay together.
	// So they all get the time of the first.
	for rest := lifetimes; len(rest) > 0; {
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
	slices.SortStableFunc(lifetimes, byClock)
}

// withoutFalseStarts drops two kinds of lifetime: those of an empty disk before the one that
// bootstrapped the cluster, and attempts to bootstrap that left the disk empty. No other node has
// handled a message of theirs. They must go because, in the specification, a disk is meant to
// bootstrap either from its first start on, or never.
func withoutFalseStarts(lifetimes []lifetime) (kept []lifetime) {
	for i, l := range lifetimes {
		isFalseStart := slices.ContainsFunc(lifetimes[i+1:], func(later lifetime) bool {
			return later.disk == l.disk && later.slot == 0 && (l.founds || later.founds)
		})
		if !isFalseStart {
			kept = append(kept, l)
		}
	}
	return kept
}

func byClock(a, b lifetime) int { return a.started.Compare(b.started) }

// journals are the journals of a cluster.
type journals struct {
	header    journal.Header // the first header read, without the fields that describe one node
	lifetimes [paxos.MaxAddress + 1][]lifetime
	files     int

	ignored    []string // a sentence for each file that is left out
	unfinished string   // a journal that is still being recorded, or ""

	initial map[startID]string // the initial snapshot, for each start that was to bootstrap
}

// startID identifies the first record of a journal.
type startID struct {
	disk paxos.DiskID
	at   int64
}

func startOf(r *journal.Record) startID { return startID{r.Durable.Disk, r.At.UnixNano()} }

// nodes returns the initial members, and all nodes that have journals or occur in their contacts.
func (all *journals) nodes() []paxos.Address {
	nodes := paxos.AddressesOf(all.header.Members...)
	for a, lifetimes := range all.lifetimes {
		if len(lifetimes) > 0 {
			nodes = nodes.With(paxos.Address(a))
		}
		for _, l := range lifetimes {
			nodes |= paxos.AddressesOf(l.contacts...)
		}
	}
	return nodes.List()
}

// findJournals collects the journals in a directory and its subdirectories.
func findJournals(dir string) (*journals, error) {
	list, err := journal.List(dir)
	if err != nil {
		return nil, err
	}
	all := &journals{initial: map[startID]string{}, ignored: list.LeftOut, unfinished: list.Unfinished}
	for _, path := range list.Paths {
		info, err := os.Stat(path)
		if err != nil {
			return nil, err
		}
		h, start, err := readStart(path)
		if err != nil {
			return nil, err
		}
		// These fields differ between the journals of one cluster, so they are noted here, and left
		// out when the headers are compared. Life counts the starts from a disk.
		node, number, contacts, initial := h.Node, h.Life, h.Contacts, h.Initial
		if h.Node, h.Life, h.Contacts = 0, 0, nil; all.files == 0 {
			all.header = h
		}
		if start.Founds { // only the node that bootstraps knows the initial state
			all.initial[startOf(&start)] = initial
		}
		if err := checkSameCluster(all.header, h, list.Paths[0], path); err != nil {
			return nil, err
		}
		all.files++
		if start.Durable == nil {
			all.ignored = append(all.ignored,
				fmt.Sprintf("%s: ignored all %d bytes: the file ends before the node's start", path, info.Size()))
			continue
		}
		l := lifetime{path, start.At, start.Durable.Disk, number, start.Durable.Slot, start.Founds, contacts}
		if i := slices.IndexFunc(all.lifetimes[node], l.hasSameStart); i >= 0 {
			return nil, fmt.Errorf("%s: journal begins like %s, but then differs: remove the damaged copy", path,
				all.lifetimes[node][i].path)
		}
		all.lifetimes[node] = append(all.lifetimes[node], l)
	}
	for a, lifetimes := range all.lifetimes {
		sortLifetimes(lifetimes)
		lifetimes = withoutFalseStarts(lifetimes)
		all.lifetimes[a] = lifetimes
		if len(lifetimes) > 0 && lifetimes[0].slot > 0 {
			return nil, fmt.Errorf("%s: the node's first journal starts from a checkpoint at slot %d: "+
				"recording must be enabled when the cluster is bootstrapped", lifetimes[0].path, lifetimes[0].slot)
		}
	}
	return all, nil
}

// readStart returns the header and the first record of a journal. That record is the node's start,
// or empty if the node was killed before it was written.
func readStart(path string) (h journal.Header, first journal.Record, err error) {
	r, err := journal.Open(path)
	if err != nil {
		return h, first, err
	}
	defer r.Close()
	h = r.Header()
	if h.Version < wire.Version {
		return h, first, fmt.Errorf("%s: journal has version %d, but this program replays version %d: "+
			"use the release that wrote it", path, h.Version, wire.Version)
	}
	if h.Node == 0 || h.Node > paxos.MaxAddress {
		return h, first, fmt.Errorf("%s: node ID %v is out of range N1 to N%d", path, h.Node, paxos.MaxAddress)
	}
	first, more, err := readRecord(r)
	if more && first.Durable == nil {
		err = fmt.Errorf("%s: journal does not begin with the node's start", path)
	}
	return h, first, err
}

// readRecord reads the next record. more is false at the end of the journal, and after an error.
func readRecord(r *journal.Reader) (record journal.Record, more bool, err error) {
	record, err = r.Next()
	if errors.Is(err, io.EOF) {
		return record, false, nil
	}
	return record, err == nil, err
}

// checkSameCluster compares a journal's header with the first one. The initial snapshot and Roles,
// the version of the protocol's code, may differ.
func checkSameCluster(first, h journal.Header, firstPath, path string) error {
	upgraded := h.Roles != first.Roles
	h.Initial, h.Roles = first.Initial, first.Roles
	switch field, want, got := headerDifference(first, h); {
	case field == "":
		return nil
	case upgraded && field != "Cluster": // releases derive different settings from one configuration
		return fmt.Errorf("%s: the roles have changed during this recording: %s is from another version, "+
			"whose %s is %v instead of %v", path, firstPath, field, want, got)
	default:
		return fmt.Errorf("%s: journal belongs to another cluster: its %s is %v, but %v in %s",
			path, field, got, want, firstPath)
	}
}

// headerDifference names the first field in which two headers differ.
func headerDifference(a, b journal.Header) (field string, in, other any) {
	x, y := reflect.ValueOf(a), reflect.ValueOf(b)
	for i := range x.NumField() {
		if in, other := x.Field(i).Interface(), y.Field(i).Interface(); !reflect.DeepEqual(in, other) {
			return x.Type().Field(i).Name, in, other
		}
	}
	return "", nil, nil
}
