package hunt

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProtocolTestsThatCompileMutantsAreSkipped(t *testing.T) {
	require.Contains(t, protocolTestFlags, "-test.skip")
	skipped := protocolTestFlags[slices.Index(protocolTestFlags, "-test.skip")+1]
	test := regexp.MustCompile(`(?ms)^func (Test\w+)\(.*?^}`)

	paths, err := filepath.Glob("../../impl/paxos/[^.]*_test.go")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		source, err := os.ReadFile(path)
		require.NoError(t, err)
		for _, m := range test.FindAllStringSubmatch(string(source), -1) {
			if strings.Contains(m[0], "mutant.Target") {
				require.Regexp(t, skipped, m[1])
			} else {
				require.NotRegexp(t, skipped, m[1])
			}
		}
	}
}
