package sany

import (
	"cmp"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc/property"
	"multipaxos/internal/system/toolcache"
	"multipaxos/internal/testutil/testenv"
)

// findWith calls Find with a shell script in place of Java.
func findWith(t *testing.T, script string) error {
	dir := t.TempDir()
	module, java := filepath.Join(dir, "Mine.tla"), filepath.Join(dir, "java")
	require.NoError(t, os.WriteFile(module, []byte("---- MODULE Mine ----\nFine == TRUE\n====\n"), 0o644))
	require.NoError(t, os.WriteFile(java, []byte("#!"+testenv.NeedProgram(t, "sh")+"\n"+script), 0o755))
	_, err := Find(t.Context(), testenv.Path("spec"), module, func() (string, string, error) { return java, "", nil })
	require.Error(t, err)
	return err
}

func TestModuleMayHaveCharactersThatXMLForbids(t *testing.T) {
	testenv.NeedTLC(t)
	module := filepath.Join(t.TempDir(), "Mine.tla")
	require.NoError(t, os.WriteFile(module, []byte("---- MODULE Mine ----\nEXTENDS MultiPaxos\n"+
		"\\* A page ends: \f \x01 ]]>\nFine == \"\\f\" # \"\"\nRises == crashes' >= crashes\n====\n"), 0o644))
	s, err := Find(t.Context(), testenv.Path("spec"), module, func() (string, string, error) {
		jar, err := toolcache.Path(toolcache.JarName)
		return "java", cmp.Or(os.Getenv(toolcache.JarVariable), jar), err
	})
	require.NoError(t, err)
	require.False(t, s.Rejected)
	require.Len(t, s.Properties, 2)
	require.True(t, s.Properties[1].Step)
}

func TestEmptyListIsAnError(t *testing.T) {
	require.Regexp(t, `Mine.tla: TLC cannot list the definitions.*; no memory$`, findWith(t, "echo no memory >&2"))
}

func TestErrorHasJavasReasonInOneLine(t *testing.T) {
	err := findWith(t, `printf 'Picked up options: %01000d\n\tat a.Frame\n' 0 >&2; echo Two collectors; exit 1`)
	require.Regexp(t, `^TLC .*Mine.tla, because Java has failed: .* 1; Picked up options: 0+; Two collectors$`, err)
	require.Less(t, len(err.Error()), 1000)
}

func TestJavasOwnOutputIsSkipped(t *testing.T) {
	list, err := definitions([]byte("[0.002s][warning][pagesize] UseLargePages disabled\ndefinition 3 1 Fine Mine\n"))
	require.NoError(t, err)
	require.Equal(t, []property.Definition{{Module: "Mine", Name: "Fine", Line: 3, Level: 1}}, list)
}

func TestListInAnotherFormatIsAnError(t *testing.T) {
	_, err := definitions([]byte("definition 3 1 Fine Mine\ndefinition Lost\n"))
	require.Error(t, err)
}
