package version

import (
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestFromBuildInfo(t *testing.T) {
	const commit = "0123456789abcdef0123"
	for _, test := range []struct{ module, commit, modified, want string }{
		{"", "", "", "devel"},
		{"(devel)", "", "", "devel"},
		{"(devel)", commit, "false", "0123456"},
		{"v0.0.0-20260101000000-0123456789ab+dirty", commit, "true", "0123456+dirty"},
		{"v1.2.3", commit, "false", "v1.2.3"},
		{"v1.2.3", "", "", "v1.2.3"},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Version: test.module}, Settings: []debug.BuildSetting{
			{Key: "vcs.revision", Value: test.commit}, {Key: "vcs.modified", Value: test.modified}}}
		assert.Equal(t, test.want, fromBuildInfo(info), test)
	}
}
