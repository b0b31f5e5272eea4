package tlc

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/internal/system/bounded"
	"multipaxos/internal/text/textfile"
)

// maxInput limits the size of models.json, a configuration or a module.
const maxInput = 1 << 20

// readInput returns the decoded text of a file that is neither empty nor too large.
func readInput(path string) ([]byte, error) {
	text, err := textfile.ReadLimited(path, maxInput)
	switch {
	case err != nil:
		return nil, &InputError{File: path, Msg: "cannot read: " + errors.Unwrap(err).Error()}
	case len(text) > maxInput:
		return nil, &InputError{File: path, Msg: fmt.Sprintf("longer than %d bytes", maxInput)}
	case len(bytes.TrimSpace(text)) == 0:
		return nil, &InputError{File: path, Line: 1, Msg: "file is empty"}
	}
	return text, nil
}

// checkEncoding rejects the files of a model that TLC would misread. TLC reports unreadable files.
func (m Model) checkEncoding() error {
	for _, path := range append(m.modules(), m.Config) {
		raw, _ := bounded.ReadFile(path, maxInput)
		if bytes.Contains(raw, []byte{0}) {
			return &InputError{File: path, Line: 1,
				Msg: "TLC cannot read zero bytes, as in UTF-16: save the file as UTF-8"}
		}
		if err := textfile.CheckLineEnds(string(raw)); err != nil && path == m.Config {
			return &InputError{File: path, Line: 1, Msg: err.Error()}
		}
	}
	return nil
}

// modules returns the paths of the module of m, and of those that it uses.
func (m Model) modules() []string {
	in := &inputs{dirs: []string{filepath.Dir(m.Module)}, read: map[string]bool{}, definitions: map[string][]unit{}}
	for _, define := range m.Defines {
		if library, is := strings.CutPrefix(define, searchPathDefine); is {
			in.dirs = append(in.dirs, filepath.SplitList(library)...)
		}
	}
	_ = in.readModule(m.Module) // TLC reports a module that it cannot read.
	return slices.Sorted(maps.Keys(in.read))
}
