package coverage

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/internal/system/listing"
)

// This file finds the taken branches with an instrumented copy of the specification. That takes
// extra runs, but misses nothing. TLC's own -coverage misses lazily evaluated expressions, such as
// the arguments of operators.

// WriteInstrumented copies the specification's directory, and makes each required branch of the
// copy print its number when it is first taken. Pass the output of a run to [Tally.TakePrinted].
func (t *Tally) WriteInstrumented(to string) error {
	err := listing.Walk(t.dir, func(d *listing.Dir) error {
		below, err := filepath.Rel(t.dir, d.Path)
		if err != nil {
			return err
		}
		if err := os.MkdirAll(filepath.Join(to, below), 0o755); err != nil {
			return err
		}
		for _, file := range slices.Concat(d.Files, d.Unreadable) {
			name := filepath.Join(below, file)
			text, err := os.ReadFile(d.Join(file))
			if err != nil {
				return err
			}
			if i := slices.IndexFunc(t.modules, func(m tlamodule.Module) bool { return m.File == name }); i >= 0 {
				text = []byte(t.instrument(t.modules[i]))
			}
			if err := os.WriteFile(filepath.Join(to, name), text, 0o644); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return t.writeTakenModule(to)
}

// instrument inserts "IF NotTaken(17) THEN 0 ELSE" before each branch. It goes on a separate line,
// because TLA+ lists are aligned by column.
func (t *Tally) instrument(m tlamodule.Module) string {
	var b strings.Builder
	text, at := m.Text, 0
	if i := strings.Index(text, "\nEXTENDS "); i >= 0 {
		at = i + len("\nEXTENDS ")
		b.WriteString(text[:at] + "Taken, ")
	} else {
		at = strings.Index(text, "\n") + 1
		b.WriteString(text[:at] + "EXTENDS Taken\n")
	}
	for i, branch := range t.branches {
		if branch.file != m.File {
			continue
		}
		indent := "\n" + strings.Repeat(" ", branch.Token.Column-1)
		fmt.Fprintf(&b, "%s%sIF NotTaken(%d) THEN 0 ELSE%s", text[at:branch.Token.Offset], indent, i+1, indent)
		at = branch.Token.Offset
	}
	return b.String() + text[at:]
}

// writeTakenModule writes the module that defines NotTaken, using TLC's per-worker registers.
func (t *Tally) writeTakenModule(dir string) error {
	text := fmt.Sprintf(`---- MODULE Taken ----
LOCAL INSTANCE TLC
LOCAL INSTANCE Integers
ASSUME \A i \in 1 .. %d : TLCSet(i, FALSE)
NotTaken(i) == IF TLCGet(i) THEN FALSE ELSE TLCSet(i, TRUE) /\ PrintT(<<"taken", i>>) /\ FALSE
====
`, len(t.branches))
	return os.WriteFile(filepath.Join(dir, "Taken.tla"), []byte(text), 0o644)
}

// TakePrinted reads a line that a model of the instrumented copy has printed. It reports whether
// the line names a branch that no model had taken.
func (t *Tally) TakePrinted(line, model string) bool {
	var i int
	if _, err := fmt.Sscanf(line, `<<"taken", %d>>`, &i); err != nil || i < 1 || i > len(t.branches) {
		return false
	}
	return t.take(t.branches[i-1].Name, model)
}
