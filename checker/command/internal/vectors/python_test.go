package vectors

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// findNewerPython prints where its files use a later syntax than that of Python 3.9, or evaluate a
// union of types such as "int | None". It runs with any Python from 3.9 on. It does not notice
// calls of newer library functions.
const findNewerPython = `
import ast, builtins, pathlib, sys

def is_type(node: ast.AST) -> bool:
    name = ast.unparse(node).partition("[")[0]
    return name.istitle() or isinstance(getattr(builtins, name, None), type)

for path in sys.argv[1:]:
    text = pathlib.Path(path).read_bytes()
    try:
        nodes = list(ast.walk(ast.parse(text, feature_version=(3, 9))))
    except SyntaxError as error:
        print(f"{path}:{error.lineno}: {error.msg}")
        continue
    annotations = [getattr(n, field, None) for n in nodes for field in ("annotation", "returns")]
    annotating = {n for a in annotations if a for n in ast.walk(a)}
    is_eager = b"from __future__ import annotations" not in text
    for n in nodes:
        if isinstance(n, ast.BinOp) and isinstance(n.op, ast.BitOr):
            if is_eager if n in annotating else is_type(n.left) or is_type(n.right):
                print(f"{path}:{n.lineno}: Python 3.9 cannot evaluate {ast.unparse(n)}")
`

// The examples run with the user's python3, which is 3.9 on macOS. This test covers all examples in
// checker/, and not only the port.
func TestExamplesAreWrittenInPython39(t *testing.T) {
	python := testenv.NeedProgram(t, "python3")
	problems := func(files []string) string {
		arguments := append([]string{"-c", findNewerPython}, files...)
		output, err := exec.CommandContext(t.Context(), python, arguments...).CombinedOutput()
		require.NoError(t, err, "%s", output)
		return string(output)
	}

	var examples []string
	require.NoError(t, testenv.WalkProject(testenv.Root(), func(path string, _ fs.DirEntry, err error) error {
		path, isChecker := strings.CutPrefix(path, "checker/")
		if isChecker && strings.Contains(path, "examples") && filepath.Ext(path) == ".py" {
			examples = append(examples, filepath.Join(testenv.Path("checker"), path))
		}
		return err
	}))
	require.Contains(t, examples, filepath.FromSlash(testenv.Path("checker/examples/port/run.py")))
	assert.Empty(t, problems(examples))

	var planted []string
	for _, text := range []string{
		"def f() -> dict[str | int, int]: ...",
		"from __future__ import annotations\nisinstance(1, int | str)",
		"match 1:\n case _: pass",
	} {
		path := filepath.Join(t.TempDir(), "planted.py")
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
		planted = append(planted, path)
	}
	found := problems(planted)
	for _, path := range planted {
		assert.Contains(t, found, path)
	}
}
