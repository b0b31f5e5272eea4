package linear

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/system/usage"
	"multipaxos/internal/testutil/saveas"
)

const goodHeader = `{"format":"multipaxos-history","version":1,"machine":"kv","initial":"kv 1","nodes":["N1"],"seed":7,"run":{"commit":"abc"}}`

func TestWriteReadRoundTrip(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for i := range 200 {
		h := generate(random, []string{"bank", "kv"}[i%2], 30, 3, 3, true)
		h.Run = map[string]string{"commit": "abc", "why": `quotes " and é`}
		h.Events = append(h.Events, Event{Kind: Note, Note: "odd", Text: "tab\t, <b>, \u2028, é, \\ and \""})
		var file bytes.Buffer
		require.NoError(t, Write(&file, h))
		first := file.String()
		read, err := Read(&file, h.Name)
		require.NoError(t, err)
		require.Equal(t, h, read)
		var again bytes.Buffer
		require.NoError(t, Write(&again, read))
		require.Equal(t, first, again.String())
	}
}

// The fast parser accepts what Write wrote, and agrees with the strict parser on every line that it
// accepts.
func TestFastParserAgreesWithTheStrictOne(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	accepted, refused, changed := 0, 0, 0
	for i := range 100 {
		h := generate(random, []string{"bank", "kv"}[i%2], 30, 3, 3, true)
		for j := range h.Events {
			line, err := appendEvent(nil, &h.Events[j])
			require.NoError(t, err)
			fast, ok := parseCanonical(string(line))
			require.True(t, ok, "%s", line)
			require.Equal(t, h.Events[j], fast)
			for range 4 {
				k := random.IntN(len(line))
				bad := bytes.Clone(line)
				bad[k] = "\"0 {}:,\\-9a\x00\x7f"[random.IntN(13)]
				if random.IntN(3) == 0 {
					bad = append(bad[:k:k], bad[k+1:]...)
				}
				fast, ok := parseCanonical(string(bad))
				strict, err := parseEvent(bad)
				switch {
				case ok:
					require.NoError(t, err, "%s", bad)
					require.Equal(t, strict, fast, "%s", bad)
					accepted++
				case err == nil:
					changed++
				default:
					refused++
				}
			}
		}
	}
	require.Positive(t, accepted)
	require.Positive(t, refused)
	require.Positive(t, changed)
}

func TestBinaryInitialStateSurvives(t *testing.T) {
	for _, initial := range []string{"\xff", "\x08\x96\x01é\x00", "\ufffd", "see run.initial_base64"} {
		for _, run := range []map[string]string{nil, {"commit": "abc"}} {
			h := &History{Machine: "mine", Initial: initial, Run: run}
			var file bytes.Buffer
			require.NoError(t, Write(&file, h))
			read, err := Read(&file, "f")
			require.NoError(t, err)
			require.Equal(t, h.Header, read.Header)
		}
	}
}

func TestWriteRejectsLossyHistory(t *testing.T) {
	for _, e := range []Event{
		{Kind: Note, Note: "x", Text: "\xff"},
		{Kind: Note, Note: "x", Text: strings.Repeat("x", MaxLine)},
		{Kind: 99},
		{},
	} {
		require.Error(t, Write(io.Discard, &History{Events: []Event{e}}))
	}
	path := filepath.Join(t.TempDir(), "h.ndjson")
	require.Error(t, WriteFile(path, &History{Events: []Event{{}}}))
	left, err := os.ReadDir(filepath.Dir(path))
	require.NoError(t, err)
	require.Empty(t, left, "a failed write leaves nothing behind")
}

func TestLastLineNeedsNoNewlineButMustBeComplete(t *testing.T) {
	const last = ` {"event":"call","time":1,"client":1,"seq":1,"node":"N1","input":"put a {\"é\"}"}`
	for length := 1; length < len(last); length++ {
		_, err := Read(strings.NewReader(goodHeader+"\n"+last[:length]), "f")
		require.ErrorContains(t, err, "f:2: file is truncated", last[:length])
	}
	h, err := Read(strings.NewReader(goodHeader+"\n"+last), "f")
	require.NoError(t, err)
	require.Len(t, h.Events, 1)
	require.Equal(t, `put a {"é"}`, h.Events[0].Input)
}

func TestReadRejectsInvalidInput(t *testing.T) {
	call := `{"event":"call","time":1,"client":1,"seq":1,"node":"N1","input":"get a"}`
	answer := `{"event":"return","time":1,"client":1,"seq":1,"node":"N1","output":"ok 1"}`
	for _, test := range []struct {
		name, file, message string
	}{
		{"empty file", "", "f:1: empty file"},
		{"cut header", strings.TrimSuffix(goodHeader, "}"), "f:1: file is truncated"},
		{"cut last line", goodHeader + "\n" + call + "\n" + call[:20], "f:3: file is truncated"},
		{"cut in an object", goodHeader + "\n" + call[:20] + "\n", "f:2: incomplete JSON"},
		{"binary", "\x7fELF\x02\x01\x00\xff\n", "f:1: line is not UTF-8"},
		{"binary later", goodHeader + "\n\xfe\xfd\n", "f:2: line is not UTF-8"},
		{"no header", call + "\n", `f:1: header: unknown field "event"`},
		{"other format", strings.Replace(goodHeader, "multipaxos-history", "multipaxos-trace", 1) + "\n",
			`unsupported format "multipaxos-trace" version 1`},
		{"other version", strings.Replace(goodHeader, `"version":1`, `"version":4`, 1) + "\n",
			"unsupported format \"multipaxos-history\" version 4"},
		{"return without a slot", goodHeader + "\n" + call + "\n" + answer + "\n",
			`f:3: return has no "slot" field`},
		{"return of slot 0", goodHeader + "\n" + call + "\n" +
			strings.Replace(answer, `"seq":1`, `"seq":1,"slot":0`, 1) + "\n", `f:3: return names slot 0`},
		{"CR", goodHeader + "\r" + call + "\r", "f:1: file is truncated: no newline"},
		{"duplicate key in header", strings.Replace(goodHeader, `"seed":7`, `"seed":7,"seed":8`, 1) + "\n",
			`duplicate field "seed"`},
		{"duplicate key in run", strings.Replace(goodHeader, `"commit":"abc"`, `"commit":"abc","commit":"d"`, 1) +
			"\n", `duplicate field "commit"`},
		{"header run not a string", strings.Replace(goodHeader, `"commit":"abc"`, `"commit":1`, 1) + "\n",
			`field "commit" must be a string, not 1`},
		{"header unknown field", strings.Replace(goodHeader, `"seed":7`, `"seed":7,"color":8`, 1) + "\n",
			`field "color"`},
		{"header other case", strings.Replace(goodHeader, `"seed"`, `"Seed"`, 1) + "\n", `field "Seed"`},
		{"header without a field", strings.Replace(goodHeader, `"seed":7,`, ``, 1) + "\n", `missing field "seed"`},
		{"header null", strings.Replace(goodHeader, `"seed":7`, `"seed":null`, 1) + "\n", "must not be null"},
		{"header with bad base64", strings.NewReplacer("kv 1", "see run.initial_base64", "commit", "initial_base64").
			Replace(goodHeader) + "\n", `f:1: header: field "initial_base64": illegal base64`},
		{"header and more", goodHeader + "{}\n", "after the JSON value"},
		{"header is a list", "[]\n", "not a JSON object"},
		{"blank line", goodHeader + "\n\r\n\n" + call + "\n", "f:2: blank line: only the last lines may be blank"},
		{"blank first line", "\n" + goodHeader + "\n", "f:1: header: not a JSON object"},
		{"two objects", goodHeader + "\n" + call + call + "\n", `f:2: unexpected data after the JSON value`},
		{"second header", goodHeader + "\n" + goodHeader + "\n", `f:2: unknown field "format"`},
		{"duplicate key", goodHeader + "\n" + strings.Replace(call, `"seq":1`, `"seq":1,"seq":1`, 1) + "\n",
			`f:2: duplicate field "seq"`},
		{"unknown field", goodHeader + "\n" + strings.Replace(call, `"seq":1`, `"seq":1,"x":1`, 1) + "\n",
			`f:2: unknown field "x"`},
		{"other case", goodHeader + "\n" + strings.Replace(call, `"seq"`, `"Seq"`, 1) + "\n",
			`f:2: unknown field "Seq"`},
		{"missing field", goodHeader + "\n" + strings.Replace(call, `"seq":1,`, ``, 1) + "\n",
			`f:2: missing field "seq" of call`},
		{"no time", goodHeader + "\n" + strings.Replace(call, `"time":1,`, ``, 1) + "\n",
			`f:2: missing field "event" or "time"`},
		{"field of another kind", goodHeader + "\n" + strings.Replace(call, `"seq":1`, `"seq":1,"slot":1`, 1) + "\n",
			`f:2: field "slot" is not allowed in call`},
		{"unknown event", goodHeader + "\n" + strings.Replace(call, `"call"`, `"cell"`, 1) + "\n",
			`must be call, return, retry, abandon, decided or note, not "cell"`},
		{"NaN", goodHeader + "\n" + strings.Replace(call, `"time":1`, `"time":NaN`, 1) + "\n",
			"f:2: invalid character 'N'"},
		{"fraction", goodHeader + "\n" + strings.Replace(call, `"time":1`, `"time":1.5`, 1) + "\n",
			`must be an integer number of nanoseconds, not "1.5"`},
		{"negative", goodHeader + "\n" + strings.Replace(call, `"seq":1`, `"seq":-1`, 1) + "\n",
			`field "seq" must be a non-negative integer, not "-1"`},
		{"too large", goodHeader + "\n" + strings.Replace(call, `"seq":1`, `"seq":18446744073709551616`, 1) + "\n",
			`field "seq" must be a non-negative integer`},
		{"number as string", goodHeader + "\n" + strings.Replace(call, `"seq":1`, `"seq":"1"`, 1) + "\n",
			`field "seq" must be a non-negative integer`},
		{"string as number", goodHeader + "\n" + strings.Replace(call, `"N1"`, `1`, 1) + "\n",
			`field "node" must be a string, not "1"`},
		{"null", goodHeader + "\n" + strings.Replace(call, `"N1"`, `null`, 1) + "\n", `field "node" must be a string`},
		{"nested", goodHeader + "\n" + strings.Replace(call, `"N1"`, `{}`, 1) + "\n", `field "node" must be a string`},
		{"unpaired surrogate", goodHeader + "\n" + strings.Replace(call, `"N1"`, `"\udc80"`, 1) + "\n",
			`f:2: a string has the unpaired surrogate \udc80`},
		{"long line", goodHeader + "\n" + strings.Repeat("x", MaxLine+1) + "\n",
			fmt.Sprintf("f:2: line is longer than %d bytes", MaxLine)},
	} {
		t.Run(test.name, func(t *testing.T) {
			_, err := Read(strings.NewReader(test.file), "f")
			require.ErrorContains(t, err, test.message)
		})
	}
	h, err := Read(strings.NewReader(goodHeader+"\n"+call+"\n"), "f")
	require.NoError(t, err)
	require.NoError(t, Validate(h))
	_, err = Read(strings.NewReader(goodHeader+"\n"+strings.Repeat(" ", MaxLine-len(call))+call+"\n"), "f")
	require.NoError(t, err, "the longest line")
}

// Editors add a byte-order mark, carriage returns and blank last lines.
func TestReadAcceptsCRLFAndBOM(t *testing.T) {
	var file bytes.Buffer
	require.NoError(t, Write(&file, generate(rand.New(rand.NewPCG(1, 1)), "kv", 10, 3, 2, true)))
	want, err := Read(strings.NewReader(file.String()), "f")
	require.NoError(t, err)
	variants := saveas.Variants(file.String())
	variants["blank last lines"] = file.String() + "\n \r\n"
	for name, text := range variants {
		h, err := Read(strings.NewReader(text), "f")
		require.NoError(t, err, name)
		require.Equal(t, want, h, name)
	}
}

// A read that bypasses the log names the slot before which it ran. That needs format version 3.
func TestHistoriesWithReads(t *testing.T) {
	g := newGenerator(rand.New(rand.NewPCG(1, 1)), Header{Machine: "kv", Initial: "kv 1"}, 3, 2, true)
	for g.reads = true; g.step(100); {
	}
	h := g.recorder.History()
	var file bytes.Buffer
	require.NoError(t, Write(&file, h))
	require.Contains(t, file.String(), `"version":3`)
	text := file.String()
	read, err := Read(&file, h.Name)
	require.NoError(t, err)
	require.Equal(t, h, read)
	first := h.Events[slices.IndexFunc(h.Events, isRead)]
	before := fmt.Sprintf(`"before":%d,`, first.Before)
	for from, to := range map[string]string{`"version":3`: `"version":1`, before: `"before":0,`,
		before + `"node"`: before + `"slot":1,"node"`} {
		require.Contains(t, text, from)
		_, err := Read(strings.NewReader(strings.Replace(text, from, to, 1)), "f")
		require.Error(t, err, to)
	}
}

// Clients of a real cluster do not know slots. Such a history needs format version 2.
func TestHistoriesWithoutSlots(t *testing.T) {
	for _, machine := range []string{"bank", "kv"} {
		h := generate(rand.New(rand.NewPCG(1, 1)), machine, 100, 3, 3, true)
		forgetSlots(h)
		var file bytes.Buffer
		require.NoError(t, Write(&file, h))
		require.Contains(t, file.String(), `"version":2`)
		read, err := Read(&file, h.Name)
		require.NoError(t, err)
		require.Equal(t, h, read)

		report := check(t, h, Options{})
		require.Contains(t, checkerVerdicts(report), "certificate/whole history: linearizable", "the log knows the slots")
		h.Events = slices.DeleteFunc(h.Events, func(e Event) bool { return e.Kind == Decided })
		report = check(t, h, Options{})
		require.True(t, report.Passed(), report)
		require.NotContains(t, report.String(), "certificate")
		report = check(t, corruptRead(h), Options{})
		require.Equal(t, Violation, report.Verdict, report)
	}
	h := script(t, "kv 1", "call 1 1 get a\nnoop 1\nreturn 1 1 0 refused unknown-key a")
	verdict, bad := Certificate(h, Options{})
	require.Equal(t, Violation, verdict)
	require.Equal(t, "a decision for the command, which was answered", bad.Want)
}

func forgetSlots(h *History) {
	for i := range h.Events {
		if h.Events[i].Kind == Return {
			h.Events[i].Slot = 0
		}
	}
}

// endless is a reader that never ends.
type endless struct{ read int }

func (e *endless) Read(p []byte) (int, error) {
	e.read += len(p)
	if e.read > 100<<20 {
		return 0, errors.New("the reader was not stopped after 100 MiB")
	}
	for i := range p {
		p[i] = 'x'
	}
	return len(p), nil
}

func TestReadOfAnEndlessLineIsBounded(t *testing.T) {
	var err error
	source := &endless{}
	allocated := usage.AllocatedBy(func() { _, err = Read(source, "f") })
	require.ErrorContains(t, err, "f:1: line is longer than")
	require.Less(t, source.read, 4*MaxLine)
	require.Less(t, allocated, 8*MaxLine)
}

func TestReadFileNamesTheFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "h.ndjson")
	h := script(t, "kv 1", "call 1 1 get a")
	require.NoError(t, WriteFile(path, h))
	read, err := ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, path+":2", read.Where(0))
	_, err = ReadFile(path + "x")
	require.Error(t, err)
}

func FuzzRead(f *testing.F) {
	var file bytes.Buffer
	if err := Write(&file, generate(rand.New(rand.NewPCG(1, 1)), "kv", 10, 3, 2, true)); err != nil {
		f.Fatal(err)
	}
	f.Add(file.Bytes())
	f.Add([]byte(goodHeader + "\n"))
	f.Fuzz(func(t *testing.T, file []byte) {
		for line := range bytes.SplitSeq(file, []byte("\n")) {
			fast, ok := parseCanonical(string(line))
			if strict, err := parseEvent(line); ok && utf8.Valid(line) && (err != nil || strict != fast) {
				t.Fatalf("%q: %v, %v and %v", line, err, strict, fast)
			}
		}
		h, err := Read(bytes.NewReader(file), "f")
		if err != nil {
			return
		}
		if _, err = Check(h, Options{}); err != nil {
			return
		}
		var written bytes.Buffer
		if err := Write(&written, h); err != nil {
			t.Fatal(err)
		}
		if _, err := Read(&written, "f"); err != nil {
			t.Fatal(err)
		}
	})
}
