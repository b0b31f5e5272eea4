package tlc

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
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

// checkEncoding rejects the files of a model that TLC cannot decode. It reads no UTF-16, and takes
// a byte-order mark for the end of a configuration. In a module it skips the mark, like all text
// before the header.
func (m Model) checkEncoding() error {
	if raw, text := startOf(m.Config); !bytes.Equal(raw, text) {
		return &InputError{File: m.Config, Line: 1,
			Msg: "TLC cannot read a byte-order mark or UTF-16: save the file as UTF-8 without the mark"}
	}
	config, _ := os.ReadFile(m.Config)
	if err := textfile.CheckLineEnds(string(config)); err != nil { // Its settings would be misread here.
		return &InputError{File: m.Config, Line: 1, Msg: err.Error()}
	}
	for _, path := range m.modules() {
		if raw, text := startOf(path); !bytes.HasSuffix(raw, text) {
			return &InputError{File: path, Line: 1, Msg: "TLC cannot read UTF-16: save the file as UTF-8"}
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

// startOf returns the first bytes of a file, and their decoded text. TLC reports unreadable files.
func startOf(path string) (raw, text []byte) {
	raw, _ = bounded.ReadFile(path, 15)
	return raw, textfile.Decode(raw)
}
