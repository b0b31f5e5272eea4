package command

// This file checks that a pass covers the whole input. A reader that drops a part of a right input
// still passes, so the test damages failing inputs: none of them may pass afterwards.

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"flag"
	"fmt"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/filekind"
	"multipaxos/checker/internal/historyformat"
	"multipaxos/internal/testutil/testenv"
)

var damageSeed = flag.Uint64("damage-seed", 1, "the seed of TestDamagedFailingInputDoesNotPass")

// byteDamage changes a file from some byte on. The rest is not empty.
var byteDamage = map[string]func(rest []byte, random *rand.Rand) []byte{
	"flipped bit": func(rest []byte, random *rand.Rand) []byte {
		return append([]byte{rest[0] ^ 1<<random.IntN(8)}, rest[1:]...)
	},
	"dropped byte":     func(rest []byte, _ *rand.Rand) []byte { return rest[1:] },
	"cut":              func([]byte, *rand.Rand) []byte { return nil },
	"zeros to the end": func(rest []byte, _ *rand.Rand) []byte { return make([]byte, len(rest)) },
}

// lineDamage changes some consecutive lines of a text, as if another program had written them.
var lineDamage = map[string]func(head, lines, tail string) string{
	"lines in UTF-16":  inLines(inUTF16),
	"lines in UTF-8":   func(head, lines, tail string) string { return inUTF16("\ufeff"+head) + lines + inUTF16(tail) },
	"byte-order mark":  inLines(func(lines string) string { return "\ufeff" + lines }),
	"lines with CR":    inLines(strings.NewReplacer("\n", "\r").Replace),
	"lines with CRLF":  inLines(strings.NewReplacer("\n", "\r\n").Replace),
	"escaped tabs":     inLines(strings.NewReplacer("\t", "#011").Replace),
	"compressed lines": inLines(compressed),
	"lines in JSON": inLines(func(lines string) (wrapped string) {
		for line := range strings.Lines(lines) {
			wrapped += fmt.Sprintf("{\"log\": %q}\n", line)
		}
		return wrapped
	}),
	"wrapped lines":          inLines(strings.NewReplacer("\t:invoke", "\n:invoke", "\t:ok", "\t:o\nk").Replace),
	"lines in color":         inLines(colored("\t")),
	"lines from a color tty": inLines(colored(" ")),
}

func inLines(change func(string) string) func(head, lines, tail string) string {
	return func(head, lines, tail string) string { return head + change(lines) + tail }
}

func inUTF16(text string) string {
	encoded, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(text)))
	return string(encoded)
}

func compressed(text string) string {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write([]byte(text)) // A buffer accepts everything.
	_ = w.Close()
	return packed.String()
}

// colored gives each field of a line its own color, and puts the separator between the fields.
func colored(separator string) func(string) string {
	return func(lines string) (text string) {
		for line := range strings.Lines(lines) {
			text += "\x1b[32m" + strings.ReplaceAll(line, "\t", "\x1b[0m"+separator+"\x1b[38;5;208m")
		}
		return text
	}
}

// treeDamage changes how a file or a directory is stored.
var treeDamage = map[string]func(t *testing.T, path string){
	"link": func(t *testing.T, path string) { moveAndLink(t, path, "away", "away") },
	"link to a hidden name": func(t *testing.T, path string) {
		hidden := filepath.Join(filepath.Dir(path), ".hidden")
		moveAndLink(t, path, hidden, hidden)
	},
	"broken link": func(t *testing.T, path string) { moveAndLink(t, path, "away", "unmounted") },
	"compressed": func(t *testing.T, path string) {
		if filekind.IsFile(path) {
			compressAs(t, path, path+".gz")
		} else {
			compressAs(t, path, path+".tar.gz")
		}
	},
	"zipped on Windows": func(t *testing.T, path string) { compressAs(t, path, withoutExtension(path)+".zip") },
	"no extension": func(t *testing.T, path string) {
		if extension := filepath.Ext(path); extension == ".journal" || extension == ".ndjson" {
			require.NoError(t, os.Rename(path, withoutExtension(path))) // Their content names their format.
		}
	},
	"name of a download": func(t *testing.T, path string) {
		if name := filepath.Base(path); name == "verdict.json" || filepath.Ext(name) == ".ndjson" {
			require.NoError(t, os.Rename(path, withoutExtension(path)+" (1)"+filepath.Ext(path)))
		}
	},
	"rotated": func(t *testing.T, path string) {
		if strings.HasPrefix(filepath.Base(path), "client-") && filekind.IsFile(path) {
			compressAs(t, path, path+".1.gz")
			putFile(t, path, "")
		}
	},
	"longer name": func(t *testing.T, path string) { require.NoError(t, os.Rename(path, path+".old")) },
	"below a directory named later": func(t *testing.T, path string) {
		if strings.HasSuffix(path, ".journal") { // Only journals may be in any subdirectory.
			putBelow(t, "in/later/"+filepath.Base(path), textOf(t, path))
			require.NoError(t, os.Remove(path))
		}
	},
}

func withoutExtension(path string) string { return strings.TrimSuffix(path, filepath.Ext(path)) }

// compressAs replaces a file or a directory with an archive. No check opens that of a directory.
func compressAs(t *testing.T, path, archive string) {
	content, _ := os.ReadFile(path)
	putFile(t, archive, compressed(string(content)))
	require.NoError(t, os.RemoveAll(path))
}

// moveAndLink moves a file or a directory, and leaves a link to the target in its place.
func moveAndLink(t *testing.T, path, to, target string) {
	target, err := filepath.Abs(target)
	require.NoError(t, err)
	require.NoError(t, os.Rename(path, to))
	require.NoError(t, os.Symlink(target, path))
}

func TestEachKindOfInputHasAFailingOne(t *testing.T) {
	inputs := failingInputs(t)
	for _, kind := range filekind.KindsWithCommand() {
		assert.True(t, slices.ContainsFunc(inputs, func(in failingInput) bool { return in.kind == kind }),
			"add %s to failingInputs", kind)
	}

	t.Chdir(t.TempDir())
	formats := map[historyformat.Format]bool{}
	for _, in := range inputs {
		if in.kind == filekind.OtherHistory {
			text := textOf(t, in.write(t)[0])
			formats[historyformat.Detect(text)] = true
			assert.True(t, historyformat.HasMark(text), "add a mark of %s to historyformat.HasMark", in.name)
		}
	}
	for format := historyformat.Unknown + 1; format < historyformat.Binary; format++ {
		assert.True(t, formats[format], "add a history in format %d to failingInputs", format)
	}
}

func TestDamagedFailingInputDoesNotPass(t *testing.T) {
	tries := 2
	if testenv.AtLeast(testenv.Release) {
		tries = 16
	}
	for _, in := range failingInputs(t) {
		t.Run(in.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			t.Setenv("TMPDIR", t.TempDir()) // The report of a violation keeps its temporary files.
			files := in.write(t)
			require.NoError(t, os.CopyFS("whole", os.DirFS("in")))
			d := damager{failingInput: in, path: files[0]}
			if strings.Contains(string(in.kind), "directory") {
				d.path = "in"
			}
			found, err := filekind.Identify(d.path)
			require.NoError(t, err)
			require.Equal(t, in.kind, found.Kind)
			expect(t, 1, "verify "+d.path)

			for _, file := range files {
				d.damageContent(t, file, tries)
			}
			if d.path == "in" {
				d.damageTree(t, files)
			}
		})
	}
}

// A damager damages the directory "in", of which "whole" is a copy.
type damager struct {
	failingInput
	path string // the argument of check verify
}

func (d damager) restore(t *testing.T) {
	for _, path := range []string{"in", "away"} {
		require.NoError(t, os.RemoveAll(path))
	}
	require.NoError(t, os.CopyFS("in", os.DirFS("whole")))
}

func (d damager) damageContent(t *testing.T, file string, tries int) {
	d.restore(t)
	before := []byte(textOf(t, file))
	defer putFile(t, file, string(before))
	try := func(damage string, after []byte, where string) {
		if bytes.Equal(before, after) || d.isWhole != nil && d.isWhole(damage, before, after) {
			return
		}
		putFile(t, file, string(after))
		code, _, _ := check(t, "verify", d.path)
		assert.NotZero(t, code, "%s passes with the damage %q at %s", file, damage, where)
	}

	for _, damage := range slices.Sorted(maps.Keys(byteDamage)) {
		random := d.random(damage)
		for range 2 * tries {
			at := random.IntN(len(before))
			try(damage, slices.Concat(before[:at], byteDamage[damage](before[at:], random)), fmt.Sprint("byte ", at))
		}
	}
	if d.kind == filekind.Journals {
		return
	}
	lines := slices.Collect(strings.Lines(string(before)))
	for _, damage := range slices.Sorted(maps.Keys(lineDamage)) {
		random := d.random(damage)
		for i := range tries {
			from, to := random.IntN(len(lines)), len(lines)
			if i%2 == 1 {
				to -= random.IntN(to - from)
			}
			after := lineDamage[damage](strings.Join(lines[:from], ""), strings.Join(lines[from:to], ""),
				strings.Join(lines[to:], ""))
			try(damage, []byte(after), fmt.Sprintf("lines %d to %d", from+1, to))
		}
	}
}

// random returns a source for each input and damage, so that further tries change no earlier one.
func (d damager) random(damage string) *rand.Rand {
	stream := fnv.New64()
	stream.Write([]byte(d.name + damage))
	return rand.New(rand.NewPCG(*damageSeed, stream.Sum64()))
}

// damageTree damages each file, and each directory that holds such a file.
func (d damager) damageTree(t *testing.T, files []string) {
	d.restore(t)
	require.NoError(t, os.Symlink("in", "latest"))
	expect(t, 1, "verify latest")

	for _, file := range files {
		for _, path := range []string{file, filepath.Dir(file)} {
			for _, damage := range slices.Sorted(maps.Keys(treeDamage)) {
				if path == "in" {
					continue
				}
				d.restore(t)
				treeDamage[damage](t, path)
				code, _, _ := check(t, "verify", "in")
				assert.NotZero(t, code, "%s passes with the damage %q", path, damage)
			}
		}
	}
}
