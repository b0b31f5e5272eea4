package tlamodule

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadListsEachModuleOnceAfterThoseItExtends(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"Top":    "(* This\nEXTENDS Unused *)\nEXTENDS Left, \\* and\n        Right, TLC\nUnused == 1",
		"Left":   "EXTENDS Base",
		"Right":  "EXTENDS Integers, Base, Top",
		"Base":   "B == 1",
		"Unused": "",
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name+".tla"), []byte(text), 0o644))
	}
	modules, err := Read(filepath.Join(dir, "Top.tla"))
	require.NoError(t, err)
	var files []string
	for _, m := range modules {
		files = append(files, m.File)
	}
	require.Equal(t, []string{"Base.tla", "Left.tla", "Right.tla", "Top.tla"}, files)

	text, err := Text(filepath.Join(dir, "Left.tla"))
	require.NoError(t, err)
	require.Equal(t, "B == 1\nEXTENDS Base\n", text)

	_, err = Text(filepath.Join(dir, "Missing.tla"))
	require.ErrorIs(t, err, os.ErrNotExist)
}
