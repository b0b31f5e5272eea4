package runs

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
)

// Go's fuzzer saves each failing input in a corpus file, and has no API to read one. This file
// reads them, so that a command can replay the input. Such a file has two lines:
//
//	go test fuzz v1
//	[]byte("WALK\x01")

// ReadInput reads a corpus file of a fuzz target whose only argument is a []byte.
func ReadInput(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if m := corpusFile.FindSubmatch(text); m != nil {
		if input, err := strconv.Unquote(string(m[1])); err == nil {
			return []byte(input), nil
		}
	}
	return nil, fmt.Errorf("%s: not a corpus file with one []byte value: %.60q", path, text)
}

// corpusFile matches a corpus file, and its string literal. Go's fuzzer skips empty lines, and
// parses the value as an expression, so the value may have spaces and a comment.
var corpusFile = regexp.MustCompile(`^\s*go test fuzz v1\r?\n[\s\pZ]*\[\s*\]\s*byte\s*\(\s*` +
	`("(?:[^"\\]|\\.)*"|` + "`[^`]*`" + `)\s*,?\s*\)[ \t]*(?://.*|/\*.*\*/)?[\s\pZ]*$`)
