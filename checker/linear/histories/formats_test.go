package histories

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestCopyIsTheBeginningOfTheHistory(t *testing.T) {
	path := filepath.Join(t.TempDir(), "history.edn")
	require.NoError(t, os.WriteFile(path, []byte(`
		{:process 0 :type :invoke :f :write :value [:x 1]}
		{:process :nemesis :type :info :f :start :value nil}
		{:process 0 :type :ok :f :write :value [:x 1]}
		{:process 1 :type :invoke :f :read :value [:x nil]}
		{:process 1 :type :info :f :read :value [:x nil] :error :timeout}`), 0o644))
	const (
		write, wrote = "0\t:invoke\t:write\t[:x 1]\n", "0\t:ok\t:write\t[:x 1]\n"
		read, lost   = "1\t:invoke\t:read\t[:x nil]\n", "1\t:info\t:read\t[:x nil]\t:timeout\n"
		log          = "INFO jepsen.util - "
	)
	isCopy := matchCopies(path)
	for text, want := range map[string]bool{
		write + ":nemesis\t:info\t:start\t\"cut\"\n" + wrote + read + lost:  true,
		`{"process": 0, "type": "invoke", "f": "write", "value": ["x", 1]}`: true,
		"{:process 0 :type :invoke :f :write :value 1}":                     true, // the history of one key
		log + write + log + read + log + wrote + log + "1\t:in":             true,

		write + read: false, // Leaving out events can turn a long history into any short one.
		read + lost:  false,
		log + wrote:  false,
		"0\t:invoke\t:write\t1\n1\t:invoke\t:read\tnil\n": false,
		write + read + wrote:                              false,
		write + wrote + write:                             false,
		log + wrote + log + write:                         false,
		write + "0\t:ok\t:write\t[:x 2]\n":                false,
		write + "0\t:ok\t:write\t[:x":                     false,
		"the type :invoke":                                false,
	} {
		assert.Equal(t, want, isCopy([]byte(text)), text)
	}
	assert.False(t, matchCopies(path+".missing")([]byte(write)))
}
