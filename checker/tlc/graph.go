package tlc

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
)

// maxState limits the length of a line in a dumped graph. Each state is one line.
const maxState = 16 << 20

var unescape = strings.NewReplacer(`\n`, "\n", `\"`, `"`, `\\`, `\`)

// A GraphReader parses a state graph written by TLC's -dump dot,actionlabels. States are identified
// by their fingerprints.
type GraphReader struct {
	State func(fingerprint int64, text string, initial bool) error // State is called once per state.
	Edge  func(from, to int64, action string) error                // Edge is called once per transition.

	seen map[int64]bool
}

// Read parses the file at path. It reports malformed input as an *[InputError].
func (r GraphReader) Read(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return &InputError{File: path, Msg: "cannot read"}
	}
	defer file.Close()
	r.seen = map[int64]bool{}
	in := bufio.NewReaderSize(file, 1<<20)
	last := ""
	for n := 1; ; n++ {
		line, err := readLine(in)
		if errors.Is(err, io.EOF) && last == "}" {
			return nil
		}
		if err == nil {
			err = r.line(line)
		}
		if err != nil {
			return &InputError{File: path, Line: n, Msg: err.Error()}
		}
		last = line
	}
}

func readLine(in *bufio.Reader) (string, error) {
	var b strings.Builder
	for {
		part, err := in.ReadSlice('\n')
		b.Write(part)
		switch {
		case err == nil:
			return strings.TrimSuffix(b.String(), "\n"), nil
		case errors.Is(err, io.EOF) && b.String() == "}":
			return "}", nil // TLC writes no final newline.
		case errors.Is(err, io.EOF) && b.Len() > 0:
			return "", errors.New("truncated line")
		case !errors.Is(err, bufio.ErrBufferFull):
			return "", err
		case b.Len() > maxState:
			return "", fmt.Errorf("longer than %d bytes", maxState)
		}
	}
}

func (r *GraphReader) line(line string) error {
	name, rest, _ := strings.Cut(line, " ")
	from, err := strconv.ParseInt(name, 10, 64)
	if err != nil {
		for _, decoration := range []string{"strict digraph", "node [", "nodesep=", "subgraph",
			"color=", "{rank = same;", "}"} {
			if strings.HasPrefix(line, decoration) {
				return nil
			}
		}
		return fmt.Errorf("expected a state or an edge, found %.40q", line)
	}
	if label, ok := strings.CutPrefix(rest, `[label="`); ok {
		return r.state(from, label)
	}
	target, rest, _ := strings.Cut(strings.TrimPrefix(rest, "-> "), " ")
	to, err := strconv.ParseInt(target, 10, 64)
	action, _, found := strings.Cut(strings.TrimPrefix(rest, `[label="`), `"`)
	if err != nil || !found {
		return fmt.Errorf("expected a state or an edge, found %.40q", line)
	}
	return r.Edge(from, to, withoutArguments(action))
}

func (r *GraphReader) state(fingerprint int64, label string) error {
	at := strings.Index(label, `",tooltip="`) // Newer versions of TLC repeat the state as a tooltip.
	if at < 0 {
		at = strings.LastIndexByte(label, '"')
	}
	if at < 0 {
		return errors.New("unterminated state label")
	}
	if r.seen[fingerprint] {
		return nil
	}
	r.seen[fingerprint] = true
	return r.State(fingerprint, unescape.Replace(label[:at]), strings.Contains(label[at:], "style = filled"))
}
