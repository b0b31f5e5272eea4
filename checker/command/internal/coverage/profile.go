package coverage

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path"
	"regexp"
	"strconv"
	"strings"
)

// Block is a basic block of the role code.
type Block struct {
	File               string // File is the base name.
	Line, Column       int    // Line and Column are where the block starts.
	EndLine, EndColumn int
	Statements         int
}

// Profile holds the execution count of each block.
type Profile map[Block]int64

var profileLine = regexp.MustCompile(`^(\S+\.go):(\d+)\.(\d+),(\d+)\.(\d+) (\d+) (\d+)$`)

// readProfile reads one package's blocks from a Go coverage profile in text form. A block occurs
// once for each program that executed it.
func readProfile(r io.Reader, name, pkg string) (Profile, error) {
	p := Profile{}
	lines := bufio.NewScanner(r)
	for n := 1; lines.Scan(); n++ {
		text := lines.Text()
		if n == 1 {
			if !strings.HasPrefix(text, "mode: ") {
				return nil, fmt.Errorf("%s:1: coverage profile has no mode line", name)
			}
			continue
		}
		m := profileLine.FindStringSubmatch(text)
		if m == nil {
			return nil, fmt.Errorf("%s:%d: malformed coverage block %q", name, n, text)
		}
		var numbers [6]int
		for i := range numbers {
			numbers[i], _ = strconv.Atoi(m[2+i])
		}
		if path.Dir(m[1]) == pkg {
			p[Block{path.Base(m[1]), numbers[0], numbers[1], numbers[2], numbers[3], numbers[4]}] += int64(numbers[5])
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if len(p) == 0 {
		return nil, fmt.Errorf("%s: profile has no blocks of %s", name, pkg)
	}
	return p, nil
}

func readProfileFile(file string) (Profile, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("coverage: %w", err)
	}
	defer f.Close()
	return readProfile(f, file, paxosPackage)
}
