package tlc

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/saveas"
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

func TestFilesThatTLCCannotDecodeAreNamed(t *testing.T) {
	dir, library := t.TempDir(), t.TempDir()
	m := Model{Module: filepath.Join(dir, "M.tla"), Config: filepath.Join(dir, "M.cfg"),
		Defines: []string{"TLA-Library=" + library}}
	unused := filepath.Join(dir, "Unused.tla")
	files := map[string]string{
		m.Config:                           "INIT Init\nNEXT Next\n",
		m.Module:                           "---- MODULE M ----\nEXTENDS Base\n====\n",
		filepath.Join(library, "Base.tla"): "---- MODULE Base ----\n====\n",
		unused:                             "---- MODULE Unused ----\n====\n",
	}
	for path, text := range files {
		require.NoError(t, textfile.Write(path, text))
	}

	for path, text := range files {
		for name, saved := range saveas.Variants(text) {
			require.NoError(t, textfile.Write(path, saved))
			if path != unused && strings.Contains(name, "UTF-16") || path == m.Config && name == "byte-order mark" {
				_, err := Run(t.Context(), m)
				assert.ErrorContains(t, err, path+":1: TLC ", name)
				assert.ErrorContains(t, err, "save the file as UTF-8", name)
			} else {
				assert.NoError(t, m.checkEncoding(), "%s: %s", path, name)
			}
		}
		require.NoError(t, textfile.Write(path, text))
	}
}

func TestConfigurationWithCarriageReturnsAloneIsRefused(t *testing.T) {
	m := spec("Counter", "Counter")
	m.Config = writeConfig(t, saveas.CR("\\* mine\nINIT Init\nNEXT Next\n"))
	_, err := Run(t.Context(), m)
	assert.ErrorContains(t, err, "M.cfg:1: lines end in a carriage return alone")
}
