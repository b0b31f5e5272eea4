package blame

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/tracepage/suspect"
	"multipaxos/internal/testutil/testenv"
)

// A clone is a copy of the protocol and its specification, in a subdirectory of a repository.
type clone struct {
	*testing.T
	root string
}

func newClone(t *testing.T) clone {
	c := clone{t, filepath.Join(testenv.NewRepository(t), "module")}
	for _, dir := range []string{protocolDir, filepath.Dir(specFile)} {
		require.NoError(t, os.CopyFS(filepath.Join(c.root, dir), os.DirFS(testenv.Path(dir))))
	}
	return c
}

func (c clone) git(args ...string) {
	output, err := exec.CommandContext(c.Context(), "git", append([]string{"-C", c.root}, args...)...).CombinedOutput()
	require.NoError(c, err, "%s", output)
}

func (c clone) commit() {
	c.git("add", protocolDir+"/*.go")
	c.git("commit", "-m", "test")
}

// edit adds a line to the function that begins with the given text, and returns the undoing.
func (c clone) edit(file, function, line string) (undo func()) {
	path := filepath.Join(c.root, protocolDir, file)
	text, err := os.ReadFile(path)
	require.NoError(c, err)
	before, rest, found := strings.Cut(string(text), function)
	require.True(c, found, function)
	rest = strings.Replace(rest, " {", " {\n"+line+"\n", 1)
	require.NoError(c, os.WriteFile(path, []byte(before+function+rest), 0o644))
	return func() { require.NoError(c, os.WriteFile(path, text, 0o644)) }
}

func (c clone) source() *Source {
	s, err := Read(c.root, "")
	require.NoError(c, err)
	s.markEdits(c.root)
	return s
}

var wrongPromise = suspect.Step{Action: "ReceivePrepare", Conjunct: "msgs", Expected: "N1->N2 Promise"}

func TestEditedCandidatesComeFirst(t *testing.T) {
	c := newClone(t)
	c.commit()
	usual := codeOf(c.source(), wrongPromise)
	require.Equal(t, "Acceptor.HandlePrepare", usual[0])

	for _, edit := range []struct{ what, file, function, line, first string }{
		{"a helper", "types.go", "Ballot) Less(", "_ = 1", "Ballot.Less"},
		{"a container", "slots.go", ") From(", "_ = 1", "Slots.From"},
		{"a comment", "types.go", "Ballot) Less(", "// a comment", ""},
		{"another step's handler", "acceptor.go", ") HandleAccept(", "_ = 1", ""},
		{"a handler that sends no Promise", "catchup.go", ") HandlePrepare(", "_ = 1", ""},
	} {
		undo := c.edit(edit.file, edit.function, edit.line)
		want := append(strings.Fields(edit.first), usual...)
		assert.Equal(t, want, codeOf(c.source(), wrongPromise), edit.what)
		undo()
	}

	c.edit("timers.go", "Replica) Fire(", "_ = 1")
	lost := suspect.Stuck{LostTimers: []suspect.Timer{{Role: "Replica", Kind: "Retransmit", Flag: "readTimerSet"}}}
	assert.Contains(t, suspect.Code(c.source().suspectsOfStuck(lost))[0], "(*Replica).Fire")
}

func TestNothingIsEditedWithoutACommit(t *testing.T) {
	c := newClone(t)
	c.edit("types.go", "Ballot) Less(", "_ = 1")
	isEdited := func(f *function) bool { return f.IsEdited }
	assert.Empty(t, c.source().filter(isEdited), "no commit")

	c.commit()
	c.edit("types.go", "Ballot) Less(", "_ = 2")
	added := filepath.Join(c.root, protocolDir, "a.go")
	require.NoError(t, os.WriteFile(added, []byte("package paxos\nfunc f() {}"), 0o644))
	assert.Len(t, c.source().filter(isEdited), 2, "an edit and a new file")

	t.Setenv("PATH", "")
	assert.Empty(t, c.source().filter(isEdited), "no git")
}
