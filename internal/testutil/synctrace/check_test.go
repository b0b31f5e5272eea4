package synctrace

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestCheck(t *testing.T) {
	const (
		create    = "1 openat(AT_FDCWD</>, \"/d/f\", O_RDWR|O_CREAT, 0600) = 3</d/f>\n"
		write     = "1 pwrite64(3</d/f>, \"vote\", 4, 0) = 4\n"
		syncDir   = "1 fsync(4</d>)    = 0\n"
		beginSync = "2 fdatasync(3</d/f> <unfinished ...>\n"
		endSync   = "2 <... fdatasync resumed>) = 0\n"
		failSync  = "2 <... fdatasync resumed>) = -1 EIO (Input/output error)\n"
		rename    = "1 renameat(AT_FDCWD</>, \"/d/f\", AT_FDCWD</>, \"/d/g\") = 0\n"
		sync      = beginSync + endSync
	)
	assert.ErrorContains(t, check("/d", create+write+sync+syncDir), "no claim")
	for _, claim := range []string{"0 ", "1 vote"} {
		claim = "1 readlinkat(AT_FDCWD</>, \"/d/claim " + claim + "\",  <unfinished ...>\n"
		assert.NoError(t, check("/d", create+write+sync+rename+syncDir+claim))
		escaped := strings.ReplaceAll(create+write+sync+rename+syncDir+claim, "/d", `/caf\303\251 \"\\\t\76`)
		assert.NoError(t, check("/café \"\\\t>", escaped))
		for name, trace := range map[string]string{
			"no file":         claim,
			"unsynced name":   create + write + sync + claim,
			"unsynced write":  create + write + syncDir + claim,
			"unsynced rename": create + write + sync + syncDir + rename + claim,
			"early rename":    create + write + rename + "1 fsync(3</d/g>) = 0\n" + syncDir + claim,
			"early sync":      create + syncDir + beginSync + write + endSync + claim,
			"early claim":     create + syncDir + write + beginSync + claim + endSync,
			"failed sync":     create + syncDir + write + beginSync + failSync + claim,
		} {
			assert.Error(t, check("/d", trace), name)
		}
	}
}
