package nodes

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"multipaxos/checker/nodes/internal/subprocess"
	"multipaxos/internal/system/bounded"
	"multipaxos/internal/text/shell"
	"multipaxos/internal/text/strictjson"
)

// CheckFile implements "check nodes". It checks nodes in any language, which run as subprocesses
// and exchange JSON lines with the checker. args holds a model file, the names of models, and the
// flags of [Main]. The result is an exit code as for Main; a child that crashes, hangs or breaks
// the protocol gives 2. All children have ended when CheckFile returns. See
// docs/reference/node-protocol.md for the file and the protocol.
func CheckFile(ctx context.Context, stdout, stderr io.Writer, program string, args []string) int {
	c := &command{stdout: stdout, stderr: stderr, program: program, usage: "[flags] FILE [MODEL ...]\n\n" +
		"Use it to model-check your own protocol, with nodes in any language.\n" +
		"FILE lists the models as JSON; see docs/reference/node-protocol.md."}
	args, code, ok := c.parse(args, nil)
	if !ok {
		return code
	}
	if len(args) == 0 {
		return c.fail("no model file; see '%s --help'", program)
	}
	path := args[0]
	specs, err := readModelFile(path)
	if err != nil {
		return c.fail("%v", err)
	}
	var models []Model
	c.clusters = map[string]*cluster{}
	for _, s := range specs {
		children := newCluster(ctx, subprocess.Command{Args: s.Command, Dir: filepath.Dir(path)}, s.Size, s.timeout())
		defer children.close()
		c.clusters[s.Name] = children
		m := children.model(s)
		if _, err := m.plan(); err != nil {
			return c.fail("%s:%d: %v", path, s.line, err)
		}
		models = append(models, m)
	}
	c.program += " " + shell.Quote(path)
	return c.checkAll(ctx, models, args[1:])
}

// A modelSpec is a model in a model file. Most fields are those of Model.
type modelSpec struct {
	Name    string   `json:"name"`
	Size    int      `json:"size"`
	Command []string `json:"command"` // Command starts one node, in the directory of the file.
	Timeout float64  `json:"timeout"` // Timeout is the number of seconds in which a node must respond.

	Workload Workload `json:"workload"`
	Before   []string `json:"before"`
	May      []string `json:"may"`
	Timeouts []string `json:"timeouts"`
	Always   []string `json:"always"`
	Often    []string `json:"often"`
	Steps    int      `json:"steps"`
	Crashes  int      `json:"crashes"`
	Once     bool     `json:"once"`
	FIFO     bool     `json:"fifo"`
	TCP      bool     `json:"tcp"`
	Raft     bool     `json:"raft"`
	Finds    string   `json:"finds"`

	// These are names of conditions that the node program evaluates.
	Invariants  []string `json:"invariants"`
	Sometimes   []string `json:"sometimes"`
	Eventually  []string `json:"eventually"`
	Recoverable []string `json:"recoverable"`

	line int
}

const (
	maxModelFile   = 1 << 20
	defaultTimeout = 30 * time.Second
	maxTimeout     = 24 * time.Hour
)

func (s *modelSpec) timeout() time.Duration {
	return cmp.Or(time.Duration(s.Timeout*float64(time.Second)), defaultTimeout)
}

// readModelFile reads a JSON array of models.
func readModelFile(path string) (specs []*modelSpec, err error) {
	data, err := bounded.ReadFile(path, maxModelFile)
	if err != nil {
		return nil, err
	}
	if len(data) > maxModelFile {
		return nil, fmt.Errorf("%s: a model file must not exceed %d bytes", path, maxModelFile)
	}
	// Package textfile would decode the file, but it needs another module. This package must import
	// only the standard library, because its users' modules have no go.sum.
	if bytes.Contains(data, []byte{0}) {
		return nil, fmt.Errorf("%s:1: the file has zero bytes, as in UTF-16: save it as UTF-8", path)
	}
	data = bytes.TrimPrefix(data, []byte("\ufeff"))
	if offset, err := strictjson.Check(data); err != nil {
		return nil, fmt.Errorf("%s:%d: %w", path, strictjson.LineAt(data, offset), err)
	}
	d := strictjson.NewDecoder(bytes.NewReader(data))
	err = d.Array(func() error {
		start := len(data) - len(bytes.TrimLeft(data[d.Offset():], ", \t\r\n"))
		s := &modelSpec{line: strictjson.LineAt(data, int64(start))}
		err := d.Decode(s)
		if err == nil {
			err = s.validate(specs)
		}
		if specs = append(specs, s); err != nil {
			return fmt.Errorf("%s:%d: %s", path, s.line, describeJSONError(err))
		}
		return nil
	})
	if len(specs) == 0 {
		return nil, fmt.Errorf(`%s:1: the file must hold an array of models: [{"name": …}]`, path)
	}
	return specs, err
}

func (s *modelSpec) validate(earlier []*modelSpec) error {
	switch {
	case len(s.Command) == 0:
		return errors.New(`the model has no "command"`)
	case s.Timeout < 0 || s.Timeout > maxTimeout.Seconds():
		return fmt.Errorf(`"timeout" must be between 0 and %.0f seconds`, maxTimeout.Seconds())
	case slices.ContainsFunc(earlier, func(o *modelSpec) bool { return o.Name == s.Name }):
		return fmt.Errorf("two models have the name %q", s.Name)
	}
	return nil
}

// describeJSONError describes an error without the Go types that package json mentions.
func describeJSONError(err error) string {
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if e.Field == "" {
			return fmt.Sprintf("got a JSON %s, want an object", e.Value)
		}
		return fmt.Sprintf("%q cannot be a JSON %s", e.Field, e.Value)
	}
	return strings.TrimPrefix(err.Error(), "json: ")
}
