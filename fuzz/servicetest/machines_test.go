package servicetest

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
	"unsafe"

	"multipaxos/impl/paxos"
)

// A registry leases names. It has none of the bank's conveniences: Apply panics on anything but a
// command, Read on anything but a query, and it has a cache. It can make one mistake.
type registry struct {
	Issued int
	Leases map[string]*lease

	mistake string
	cache   map[string]string
	buffer  []byte
	touched time.Time
}

type lease struct{ Token, Until int64 }

var globalTokens int64

func newRegistry(mistake string) *registry {
	return &registry{Leases: map[string]*lease{}, mistake: mistake, cache: map[string]string{}}
}

// Apply executes "take NAME NOW", "drop NAME NOW" or "evict NAME NOW", which drops the first name.
func (r *registry) Apply(input string) string {
	var verb, name string
	var now int64
	if _, err := fmt.Sscan(input, &verb, &name, &now); err != nil {
		panic(err)
	}
	if r.mistake != "stale cache" || verb != "evict" {
		clear(r.cache)
	}
	r.touched = time.Now() // harmless, as for a metric

	var output string
	switch verb {
	case "take":
		output = r.take(name, now)
	case "evict":
		names := slices.Collect(maps.Keys(r.Leases))
		if r.mistake != "map order" {
			slices.Sort(names)
		}
		name = append(names, "")[0]
		fallthrough
	case "drop":
		if l := r.Leases[name]; l != nil || r.mistake == "panic" {
			output = fmt.Sprint("dropped ", l.Token)
		}
		delete(r.Leases, name)
	}
	if r.mistake == "reused buffer" {
		r.buffer = append(r.buffer[:0], output...)
		return unsafe.String(unsafe.SliceData(r.buffer), len(r.buffer))
	}
	return output
}

func (r *registry) take(name string, now int64) string {
	until := now + 10
	switch r.mistake {
	case "stored clock":
		until = time.Now().Unix() + 10
	case "compared clock":
		now = time.Now().Unix()
	}
	if l := r.Leases[name]; l == nil {
		r.Leases[name] = new(lease)
	} else if l.Until > now {
		return "taken"
	} else if r.mistake == "old token" {
		r.Issued--
	}
	r.Issued++
	token := int64(r.Issued)
	if r.mistake == "global" {
		globalTokens++
		token = globalTokens
	}
	*r.Leases[name] = lease{token, until}
	return fmt.Sprint("token ", token)
}

// Read answers "?NAME".
func (r *registry) Read(query string) string {
	name := strings.Split(query, "?")[1]
	if r.mistake == "Read writes" {
		delete(r.Leases, name)
	}
	if r.cache[name] == "" {
		r.cache[name] = fmt.Sprint(r.Leases[name])
	}
	return r.cache[name]
}

func (r *registry) Snapshot() string {
	if r.mistake == "unsorted snapshot" {
		return fmt.Sprint(slices.Collect(maps.Keys(r.Leases)))
	}
	return r.Fork()()
}

func (r *registry) Fork() func() string {
	frozen := registry{Issued: r.Issued, Leases: maps.Clone(r.Leases)}
	for name, l := range r.Leases {
		if r.mistake != "shallow Fork" {
			frozen.Leases[name] = new(*l)
		}
	}
	if r.mistake == "omitted field" {
		frozen.Issued = 0
	}
	return func() string {
		text, _ := json.Marshal(frozen)
		return string(text)
	}
}

func (r *registry) Restore(snapshot string) error {
	if r.mistake != "Restore merges" {
		clear(r.Leases)
	}
	if r.mistake != "Restore keeps the cache" {
		clear(r.cache)
	}
	if r.mistake == "Restore fails" && strings.Contains(snapshot, "Token") {
		return io.ErrUnexpectedEOF
	}
	err := json.Unmarshal([]byte(snapshot), r)
	if r.mistake == "Restore expires" {
		maps.DeleteFunc(r.Leases, func(_ string, l *lease) bool { return l.Until < time.Now().Unix() })
	}
	return err
}

func (r *registry) RestoreFrom(from io.Reader) error {
	if r.mistake == "one read" {
		buffer := make([]byte, 4096)
		n, _ := from.Read(buffer)
		return r.Restore(string(buffer[:n]))
	}
	snapshot, _ := io.ReadAll(from)
	if r.mistake == "RestoreFrom merges" {
		return json.Unmarshal(snapshot, r)
	}
	return r.Restore(string(snapshot))
}

// serviceOf returns the Service of a machine that has the commands of a registry.
func serviceOf[M paxos.StateMachine](create func() M) Service[M] {
	return Service[M]{
		New: create,
		Command: func(s *Source, _ M) string {
			return fmt.Sprint(s.Pick("take ", "take ", "take ", "drop ", "evict "), s.Pick("a ", "b ", "c "), s.Now.Unix())
		},
		Query: func(s *Source, _ M) string { return s.Pick("?a", "?b", "?c") },
		Seeds: 1,
	}
}

func registries(mistake string) Service[*registry] {
	return serviceOf(func() *registry { return newRegistry(mistake) })
}

// A labeled registry begins its snapshots with a line of its own.
type labeled struct {
	paxos.StateMachine
	paxos.Reader
	label string
}

func newLabeled(label string) *labeled {
	r := newRegistry("")
	return &labeled{r, r, label}
}

func (l *labeled) Snapshot() string { return l.label + "\n" + l.StateMachine.Snapshot() }

func (l *labeled) Restore(snapshot string) error {
	l.label, snapshot, _ = strings.Cut(snapshot, "\n")
	return l.StateMachine.Restore(snapshot)
}

// A versioned registry migrates its label at each upgrade, and must not be used once it is closed.
type versioned struct {
	*labeled
	version uint64
	forgets bool // in version 4, RestoreFrom loses the label
}

func (v *versioned) Versions() (lowest, highest uint64) { return 2, 4 }
func (v *versioned) Begin(version uint64)               { v.version, v.label = version, fmt.Sprint(v.label, version) }
func (v *versioned) Apply(input string) string          { return fmt.Sprint(v.version, v.labeled.Apply(input)) }

func (v *versioned) Close() error {
	v.labeled = nil
	return nil
}

func (v *versioned) Stream() func(io.Writer) error {
	snapshot := v.Snapshot()
	return func(w io.Writer) error {
		_, err := io.WriteString(w, snapshot)
		return err
	}
}

func (v *versioned) RestoreFrom(r io.Reader) error {
	snapshot, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	if err = v.Restore(string(snapshot)); v.forgets && v.version == 4 {
		v.label = ""
	}
	return err
}
