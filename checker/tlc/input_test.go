package tlc

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/saveas"
	"multipaxos/internal/testutil/testenv"
	"multipaxos/internal/text/textfile"
)

func TestModelsAreReadInEverySavedForm(t *testing.T) {
	path := filepath.Join(specs, ModelsFile)
	want, err := ReadModels(path)
	require.NoError(t, err)
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	path = filepath.Join(t.TempDir(), ModelsFile)
	for name, saved := range saveas.Variants(string(text)) {
		require.NoError(t, textfile.Write(path, saved))
		got, err := ReadModels(path)
		assert.NoError(t, err, name)
		assert.Equal(t, want, got, name)
	}
}

func TestLongModuleThatTLCCannotDecodeIsNamed(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedTLC(t)
	m, dir := spec("Counter", "Spec"), t.TempDir()
	m.Module = filepath.Join(dir, "M.tla")
	base := filepath.Join(dir, "Base.tla")
	require.NoError(t, textfile.Write(m.Module, "---- MODULE M ----\nEXTENDS Base\n====\n"))
	require.NoError(t, textfile.Write(base, saveas.Variants("---- MODULE Base ----\n====\n")["UTF-16LE"]))
	_, err := Run(t.Context(), m)
	assert.ErrorContains(t, err, base+":1: TLC finds no module here: save the file as UTF-8")
}

func TestConfigurationThatTLCCannotDecodeIsRefused(t *testing.T) {
	for name, saved := range saveas.Variants("INIT Init\nNEXT Next\n") {
		err := checkCharacters(writeConfig(t, saved))
		if strings.Contains(name, "UTF-16") || name == "byte-order mark" {
			assert.Regexp(t, "M.cfg:1: TLC would ignore .*save the file as UTF-8", err, name)
		} else {
			assert.NoError(t, err, name)
		}
	}
}

func TestConfigurationWithCarriageReturnsAloneIsRefused(t *testing.T) {
	m := spec("Counter", "Counter")
	m.Config = writeConfig(t, saveas.CR("\\* mine\nINIT Init\nNEXT Next\n"))
	_, err := Run(t.Context(), m)
	assert.ErrorContains(t, err, "M.cfg:1: lines end in a carriage return alone")
}
