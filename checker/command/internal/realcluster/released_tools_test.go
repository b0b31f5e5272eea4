package realcluster

import (
	"bytes"
	"compress/gzip"
	"compress/zlib"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// releasesWithTools have the samples store and tools in testdata.
var releasesWithTools = []string{"efd68b9", "5bd2f91", "325d321", "6034a82", "b89d4b1", "72260e1"}

// TestLongReleasedStore runs today's SQLite bank on the data directories and backups of earlier
// ones.
func TestLongReleasedStore(t *testing.T) {
	testenv.Need(t, testenv.CI)
	bank := filepath.Join(t.TempDir(), "bank")
	build := exec.Command("go", "-C", testenv.Path("impl/examples"), "build", "-o", bank, "./bank")
	output, err := build.CombinedOutput()
	require.NoError(t, err, "%s", output)
	for _, release := range releasesWithTools {
		t.Run(release, func(t *testing.T) { checkReleasedStore(t, bank, release+"/store") })
	}
}

func checkReleasedStore(t *testing.T, bank, name string) {
	// Two nodes are a majority only if both open their directories.
	for _, other := range []int{2, 3} {
		t.Run(fmt.Sprint("N1 and N", other), func(t *testing.T) {
			s := unpack(t, name)
			s.startBank(bank, []int{1, other}, "-dir=data")
			s.checkRetry()
			s.checkQueries(s.expected.Queries)
			s.awaitStatus(s.expected.ID)
			assert.Equal(t, 30002, len(s.accounts()))
		})
	}
	t.Run("backup", func(t *testing.T) {
		s := unpack(t, name)
		backup, err := gzip.NewReader(strings.NewReader(s.readFile("state.backup")))
		require.NoError(t, err)
		s.writeFile("plain.backup", backup)
		s.startBank(bank, []int{1, 2, 3}, "-dir=restored", "-init", "-restore=plain.backup")
		s.checkQueries(s.expected.Backup)
		assert.Equal(t, 30002, len(s.accounts()))
	})
}

// startBank runs nodes of the example at the addresses of the sample's configuration.
func (s *sample) startBank(program string, nodes []int, args ...string) {
	for flag, key := range map[string]string{"-peers=": "address", "-http=": "http"} {
		var addresses []string
		for _, match := range regexp.MustCompile(key+` = "(.*)"`).FindAllStringSubmatch(s.config(), -1) {
			addresses = append(addresses, match[1])
		}
		args = append(args, flag+strings.Join(addresses, ","))
	}
	for _, n := range nodes {
		node := exec.Command(program, append(args, fmt.Sprint("-node=", n))...)
		s.startProcess(node, func() error { return node.Process.Signal(syscall.SIGTERM) })
	}
}

// TestReleasedToolFiles reads what the playground and the fuzzer of earlier releases have saved.
func TestReleasedToolFiles(t *testing.T) {
	for _, release := range releasesWithTools {
		t.Run(release, func(t *testing.T) {
			s, runs := extract(t, release+"/tools"), []string{"lesson", "sandbox"}
			if release == "5bd2f91" {
				checkRefusedRun(t, s, "sandbox.txt")
				runs = runs[:1]
			}
			checkToolFiles(t, s, runs)
		})
	}
}

// checkRefusedRun plays a saved run that does not fit today's rules, with the option that dates it.
func checkRefusedRun(t *testing.T, s *sample, name string) {
	dated := strings.Replace(s.readFile(name), "cluster 3", "cluster 3 release=8", 1)
	s.writeFile("dated.txt", strings.NewReader(dated))
	code, output := s.check("play", "dated.txt")
	assert.Equal(t, 2, code, output)
	assert.Contains(t, output, "check of commit c3de2df7 can play it")
}

func checkToolFiles(t *testing.T, s *sample, runs []string) {
	effects := regexp.MustCompile(`(?m)^  (write|answer) .*`)
	for _, name := range runs {
		saved := s.readFile(name + ".txt")
		want := effects.FindAllString(saved, -1)
		require.NotEmpty(t, want)

		_, run, _ := strings.Cut(strings.TrimSpace(s.readFile(name+".link")), "run=")
		packed, err := base64.RawURLEncoding.DecodeString(run)
		require.NoError(t, err)
		moves, err := zlib.NewReader(bytes.NewReader(packed))
		require.NoError(t, err)
		end := "\n----\n"
		if strings.Contains(saved, "leave all") {
			end = "\nleave all" + end
		}
		s.writeFile("link.txt", io.MultiReader(strings.NewReader("# A link.\n\n"), moves, strings.NewReader(end)))

		for _, file := range []string{name + ".txt", "link.txt"} {
			code, output := s.check("play", file)
			assert.Zero(t, code, output)
			assert.Equal(t, want, effects.FindAllString(output, -1), "%s of %s", file, name)
		}
	}

	code, output := s.check("history", "S1.txtar")
	assert.Equal(t, 1, code, output)
	code, output = s.check("replay", "walk.schedule")
	assert.Zero(t, code, output)
}

func (s *sample) writeFile(name string, r io.Reader) {
	data, err := io.ReadAll(r)
	require.NoError(s.t, err)
	require.NoError(s.t, os.WriteFile(filepath.Join(s.Dir, name), data, 0o600))
}
