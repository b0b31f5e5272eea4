package command

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestKeysNotesFlagsThatNeedTLS(t *testing.T) {
	for settings, want := range map[string]string{
		"tls = true\n": "",
		"": "cluster keys: note: --renew has no effect without tls = true\n" +
			"cluster keys: note: --days has no effect without tls = true\n",
	} {
		code, _, stderr := cluster(t, "keys", "--config", configure(t, 1, settings), "--renew", "--days", "90")
		assert.Zero(t, code)
		assert.Equal(t, want, stderr)
	}
}

func TestSignNamesTheKeyOfARealBank(t *testing.T) {
	_, _, stderr := cluster(t, "sign", "alice", "5")
	assert.Empty(t, stderr)

	t.Chdir(filepath.Dir(localCluster(t)))
	code, stdout, stderr := cluster(t, "sign", "alice", "5")
	assert.Zero(t, code)
	_, paid, _ := cluster(t, "call", stdout)
	assert.Contains(t, paid, "ok 105", "the deposit is for the simulated bank")
	assert.Regexp(t, `note: .* pass --key \S*keys/teller.key\n$`, stderr)

	_, _, stderr = cluster(t, "sign", "--key", "keys/teller.key", "alice", "5")
	assert.Empty(t, stderr)
}
