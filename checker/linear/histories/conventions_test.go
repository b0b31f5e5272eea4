package histories

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/linear"
)

// A harness records histories under conventions that its files do not state.
type harness struct {
	object
	format     string   // operations, events or dump
	numbering  []string // the verb for each Op of a dump
	omitsZeros bool
	missing    string // the error of a read that finds nothing, or "" if that is a result
	refusal    string // the same for a refused write
	layout     string // the path of a file, with %d for its number
	perFile    int    // if not 0, each file numbers that many clients from 0
}

const opaqueError = "E1021"

func pick[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

func randomHarness(random *rand.Rand) harness {
	h := harness{
		format:     pick(random, "operations", "operations", "events", "dump"),
		omitsZeros: random.IntN(3) == 0,
		missing:    pick(random, "", "", "", "key-does-not-exist", "ErrNotFound", "no such key: x", opaqueError),
		refusal:    pick(random, "", "", "", "precondition-failed", "value mismatch"),
		layout: pick(random, "", "", "", "client-%d.json", "client-%d/history.json", "client-%d/operations.json",
			"nested"),
		perFile: pick(random, 0, 0, 1, 2),
	}
	store := object{name: "store", verbs: []string{"get", "get", "put", pick(random, "append", "delete")},
		keys: keys[:1], strings: true}
	register := object{name: "register", verbs: []string{"read", "write"}, zero: pick[any](random, nil, nil, 1, 100)}
	if h.format == "dump" {
		if register.strings = random.IntN(2) == 0; register.strings {
			register.zero = pick[any](random, nil, "", "start")
		}
		h.object = pick(random, store, store, register)
		h.numbering = slices.Compact(slices.Clone(h.verbs))
		if random.IntN(2) == 0 {
			verbs := h.numbering
			random.Shuffle(len(verbs), func(i, j int) { verbs[i], verbs[j] = verbs[j], verbs[i] })
		}
		if h.keys == nil {
			h.missing = ""
		} else if random.IntN(6) == 0 {
			h.numbering = slices.Insert(h.numbering, 0, "")
		}
		return h
	}

	casRegister := register
	casRegister.verbs, casRegister.returns = []string{"read", "write", "cas", "cas"}, "success"
	h.object = pick(random, store, register, casRegister, casRegister,
		object{name: "lock", verbs: []string{"acquire", "release"}, zero: false, returns: "success"},
		object{name: "counter", verbs: []string{"read", "add"}, zero: pick(random, 0, 0, 100), signed: true},
		object{name: "set", verbs: []string{"read", "add", "remove"}, zero: []any{}})
	return h
}

// encode lowers the numbers of a register by 1, so that some writes are of 0.
func (h harness) encode(v any) any {
	if h.name != "register" {
		return v
	}
	switch v := v.(type) {
	case int:
		return v - 1
	case []any:
		return []any{h.encode(v[0]), h.encode(v[1])}
	}
	return v
}

// with adds a field to a record, unless the harness omits it.
func (h harness) with(record pairs, field string, v any) pairs {
	v = h.encode(v)
	if h.omitsZeros && slices.Contains([]string{"null", "0", `""`, "false", "[]"}, jsonText(v)) {
		return record
	}
	return append(record, field, v)
}

// response returns the result of a call, or the error in its place.
func (h harness) response(c *call) (result any, outcome, failure string) {
	reads := c.f == "read" || c.f == "get"
	switch {
	case c.outcome != "ok":
		return nil, "info", "timeout"
	case reads && c.result == nil && h.missing != "":
		return nil, "fail", h.missing
	case c.result == false && h.refusal != "":
		return nil, "fail", h.refusal
	case reads || c.result == true || c.result == false:
		return c.result, "ok", ""
	}
	return nil, "ok", ""
}

func (h harness) record(c timedCall, begins bool, client int) pairs {
	result, outcome, failure := h.response(c.call)
	record := pairs{"process", client, "f", c.f}
	if c.key != "" {
		record = append(record, "key", c.key)
	}
	switch {
	case h.format == "events" && begins:
		return h.with(append(record, "type", "invoke", "time", c.begin), "value", c.value)
	case h.format == "events" && failure != "":
		return append(record, "type", outcome, "time", c.end, "error", []string{failure, "from n1"})
	case h.format == "events":
		return h.with(append(record, "type", outcome, "time", c.end), "value", result)
	case h.format == "operations":
		record = append(record, "call", c.begin, "return", c.end)
		return h.with(h.with(h.with(record, "value", c.value), "result", result), "error", failure)
	}

	input, output := pairs{"Op", h.op(c.f)}, pairs{"Unknown", outcome == "info"}
	if c.key != "" {
		input, output = append(input, "Key", c.key), pairs{"Err", failure}
	}
	return pairs{"ClientId", client, "Input", h.with(input, "Value", c.value), "Call", c.begin,
		"Output", h.with(output, "Value", result), "Return", c.end}
}

func (h harness) op(verb string) any {
	if h.keys == nil {
		return verb == h.numbering[0]
	}
	return slices.Index(h.numbering, verb)
}

// write records a history in a directory, and returns the files for messages.
func (h harness) write(t *testing.T, g *generator, dir string) (listing string) {
	calls := map[*call]timedCall{}
	for _, c := range g.shuffledCalls() {
		calls[c.call] = c
	}
	files := map[string]string{}
	for _, l := range g.lines {
		file, client := l.process%2, l.process
		if h.perFile > 0 && h.format != "events" {
			client = l.process / 2 % h.perFile
		}
		path := "history.json"
		if h.layout == "nested" {
			path = []string{"setup.json", "workers/history.json"}[file]
		} else if h.layout != "" {
			path = fmt.Sprintf(h.layout, file)
		}
		if h.format == "events" || !l.begins {
			files[path] += jsonText(h.record(calls[l.call], l.begins, client)) + "\n"
		}
	}
	writeFiles(t, dir, files)
	return fmt.Sprint(files)
}

func writeFiles(t *testing.T, dir string, files map[string]string) {
	for name, content := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(content), 0o644))
	}
}

// flags returns the options that state the conventions.
func (h harness) flags() Options {
	o := Options{Layout: "clients", Order: "time", Partial: true, Omitted: "true,nil"}
	if h.omitsZeros {
		o.Omitted = "false,zero"
	}
	if h.name == "register" || h.name == "counter" {
		o.Initial = strings.Replace(jsonText(h.encode(h.zero)), "null", "nil", 1)
	}
	if h.missing != "" {
		o.Errors += h.missing + "=missing,"
	}
	if h.refusal != "" {
		o.Errors += h.refusal + "=refused"
	}
	for _, verb := range h.numbering {
		if verb != "" {
			o.Ops += fmt.Sprintf("%v=%s,", h.op(verb), verb)
		}
	}
	return o
}

// hidesZero reports whether a read of nil and one of 0 are both possible, and look the same.
func (h harness) hidesZero() bool { return h.omitsZeros && h.name == "register" && h.zero == nil }

// lookalikes returns the assumptions under which another harness would write the same files. Only
// these may cause the wrong verdict given, and the report must state one of them.
func (h harness) lookalikes(g *generator, wrong linear.Verdict) (assumptions []string) {
	some := func(holds func(historyLine) bool) bool { return slices.ContainsFunc(g.lines, holds) }
	documented := map[any]string{0: "get", 1: "put", 2: "append", true: "read", false: "write"}
	isRenumbered := func(l historyLine) bool { return documented[h.op(l.f)] != l.f }
	misfits := func(l historyLine) bool {
		op, hasValue := h.op(l.f), l.value != nil && h.encode(l.value) != 0
		return (op == 0 || op == true) && hasValue || (op == 2 || op == 3) && !hasValue
	}
	isNeverGranted := func(refused historyLine) bool {
		return refused.result == false &&
			!some(func(l historyLine) bool { return l.f == refused.f && l.outcome == "ok" && l.result == true })
	}
	passes := wrong == linear.Linearizable
	for assumption, applies := range map[string]bool{
		"Op ":                  h.format == "dump" && some(isRenumbered) && !some(misfits),
		"the initial state is": h.zero == 100 || h.zero == 1 && h.returns != "",
		"the unchecked errors": passes && h.missing == opaqueError,
		"a conditional write":  h.omitsZeros && h.refusal == "" && some(isNeverGranted),
		"an absent value":      passes && h.hidesZero(),
	} {
		if applies {
			assumptions = append(assumptions, assumption)
		}
	}
	return assumptions
}

// judgeTree checks a directory as the command does. It returns the reports, or the error.
func judgeTree(dir string, o Options) (verdict linear.Verdict, output string) {
	d, err := SortDir(dir)
	if err != nil {
		return linear.Unknown, err.Error()
	}
	runs, _, err := Runs(d, o)
	if err != nil {
		return linear.Unknown, err.Error()
	}
	verdict = linear.Linearizable
	for _, run := range runs {
		var report *linear.Report
		file, err := run.Read()
		if err == nil {
			report, err = file.Judge(linear.Options{})
		}
		if err != nil {
			report = &linear.Report{Verdict: linear.Unknown, Reason: err.Error()}
		}
		if output += report.String() + "\n"; verdict != linear.Violation && !report.Passed() {
			verdict = report.Verdict
		}
	}
	return verdict, output
}

// Without flags, a history gets the verdict of an exhaustive search, or none. With the flags that
// state its conventions, it nearly always gets one.
func TestGeneratedConventionsAreNotGuessed(t *testing.T) {
	random, root := rand.New(rand.NewPCG(*seed, 8)), t.TempDir()
	count, total := map[string]int{}, shortened(*generated)
	for i := range total {
		h := randomHarness(random)
		g, dir := h.generate(random), filepath.Join(root, fmt.Sprint(i))
		about := fmt.Sprintf("history %d of -seed %d: %+v\n%s", i, *seed, h, h.write(t, g, dir))
		want := linear.Violation
		if h.linearizable(g.lines) {
			want = linear.Linearizable
		}

		switch got, output := judgeTree(dir, Options{}); got {
		case want, linear.Unknown:
			count[got.String()]++
		default:
			count["lookalike"]++
			isStated := func(assumption string) bool { return strings.Contains(output, "assuming that "+assumption) }
			if !slices.ContainsFunc(h.lookalikes(g, got), isStated) {
				t.Errorf("%s\n%s", about, output)
			}
		}

		switch got, output := judgeTree(dir, h.flags()); {
		case got == want:
			count["right with flags"]++
		case h.omitsZeros && strings.Contains(output, "assuming that each release succeeded"):
		case got == linear.Violation, got == linear.Linearizable && !strings.Contains(output, "count as the same"):
			t.Errorf("%+v\n%s\n%s", h.flags(), about, output)
		}
	}
	t.Log(count)
	require.Greater(t, count["linearizable"], total/5)
	require.Greater(t, count["violation"], total/30)
	require.Greater(t, count["right with flags"], total*4/5)
}
