package tlc

import (
	"bytes"
	"errors"
	"fmt"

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
