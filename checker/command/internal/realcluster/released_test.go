package realcluster

import (
	"archive/tar"
	"compress/bzip2"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/freeport"
	"multipaxos/internal/testutil/testenv"
)

// binary returns the path of a link through which the test binary acts as the named program.
func binary(t *testing.T, name string) string {
	t.Helper()
	self, err := os.Executable()
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), name)
	require.NoError(t, os.Symlink(self, path))
	return path
}

// A sample is an unpacked archive of testdata.
type sample struct {
	*Cluster
	t        *testing.T
	expected struct {
		Nodes map[string]struct {
			Slot, Checkpoint paxos.Slot
			Disk             paxos.DiskID
		}
		Accounts map[string]int64
		Total    int   `json:"accounts_total"`
		Sum      int64 `json:"accounts_sum"`
		Queries  map[string]string
		Backup   map[string]string // like Queries, if the backup is older than the data
		Judge    []string
		ID       string // the line of cluster status
		Retry    struct {
			Key, Output string
			Body        map[string]string
		}
	}
}

// TestReleasedData opens the data directories, sessions, backups and recordings of earlier
// releases.
func TestReleasedData(t *testing.T) {
	banks := []string{"02fc80b/small"}
	samples := []string{"ec2802d/bank", "72260e1/bank"}
	if testenv.AtLeast(testenv.CI) {
		banks = append(banks, "02fc80b/large")
		samples = append(samples, "ec2802d/kv", "cb8ad01/bank", "cb8ad01/kv", "d858aef/bank", "d858aef/kv",
			"ad86d73/bank", "ad86d73/kv", "efd68b9/bank", "efd68b9/kv", "5bd2f91/bank", "5bd2f91/kv",
			"325d321/bank", "325d321/kv", "6034a82/bank", "6034a82/kv", "b89d4b1/bank", "b89d4b1/kv", "72260e1/kv",
			"e62f436/kv")
	}
	for _, name := range banks {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := unpack(t, name)
			s.checkRecordings(name == "02fc80b/small")
			for node := range s.expected.Nodes {
				s.start("serve", "--node", node)
			}
			accounts := s.accounts()
			assert.Subset(t, accounts, s.expected.Accounts)
			if s.expected.Total > 0 {
				var sum int64
				for _, balance := range accounts {
					sum += balance
				}
				assert.Equal(t, s.expected.Total, len(accounts))
				assert.Equal(t, s.expected.Sum, sum)
			}
			s.checkStatus()
			s.run("transfer", "account-1", "account-2", "1")
		})
	}
	for _, name := range samples {
		check := func(s *sample) {
			s.checkQueries(s.expected.Queries)
			if strings.HasSuffix(name, "/bank") {
				assert.Equal(s.t, 30002, len(s.accounts()))
			}
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := unpack(t, name)
			s.checkRecordings(strings.HasSuffix(name, "/kv"))
			s.start("serve", "--node", "N1")
			s.start("serve", "--node", "N3")
			if _, err := os.Stat(filepath.Join(s.Dir, "moved.toml")); err == nil { // N2 has moved, and N4 is a learner.
				s.start("serve", "--node", "N2", "--config", "moved.toml")
				s.start("serve", "--node", "N4")
				s.awaitStatus(`(?m)^learners:.*N4`)
			} else {
				s.start("serve", "--node", "N2")
			}
			check(s)
			if s.expected.ID != "" {
				s.awaitStatus(s.expected.ID)
			}
			if strings.Contains(s.config(), "priority") {
				s.awaitStatus("priorities: N2=1 N3=2")
			}
			s.checkRetry()
			check(s) // The retry must not have been executed again.
		})
		t.Run(name+"/backup", func(t *testing.T) {
			t.Parallel()
			s := unpack(t, name)
			s.editConfig(`(?m)^cluster = .*`, func(string) string { return "cluster = 'restored'\ndata = 'restored'" })
			s.start("restore", "--node", "N1", "state.backup")
			s.start("serve", "--node", "N2", "--join")
			s.start("serve", "--node", "N3", "--join")
			check(s)
		})
	}
}

// TestStoredDataInOldForms opens directories that have log format 4, session protocol 1 or a guard
// file. Nodes of c3de2df7 write these, although that release has newer forms.
func TestStoredDataInOldForms(t *testing.T) {
	for name, test := range map[string]struct {
		nodes   []string // the arguments of each node that runs
		queries map[string]string
	}{
		"protocol-1": {[]string{"N1", "N2", "N3 --join"}, map[string]string{"get y": "ok 2"}},
		"guard":      {[]string{"N1", "N3"}, map[string]string{"get y": "ok 2"}}, // The majority needs the vote of N3.
		"waiting":    {nodes: []string{"N1 --bootstrap", "N2 --join", "N3 --join"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := extract(t, "c3de2df7/"+name)
			s.moveToFreePorts()
			for _, args := range test.nodes {
				s.start("serve", strings.Fields("--node "+args)...)
			}
			s.run("execute", "put new 1")
			assert.Equal(t, "ok 1\n", s.run("execute", "get new"))
			for query, output := range test.queries {
				assert.Equal(t, output+"\n", s.run("execute", query), query)
			}
			await.Until(t, "session protocol 2 and a cluster ID at all nodes", func() bool {
				output, _ := s.Command(t.Context(), "status", "--json") // It fails until a node responds.
				return len(regexp.MustCompile(`"session_protocol": ?2`).FindAllString(output, -1)) == len(test.nodes) &&
					len(regexp.MustCompile(`"cluster_id": ?"\w`).FindAllString(output, -1)) >= len(test.nodes)
			})
		})
	}
}

// A configuration is stored data too.
func TestReleasedConfigurations(t *testing.T) {
	paths, err := filepath.Glob("testdata/*/[^.]*.toml")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			s := &sample{t: t, Cluster: &Cluster{Dir: t.TempDir(), Program: binary(t, "cluster")}}
			config, err := os.ReadFile(path)
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(s.configPath(), config, 0o600))
			s.moveToFreePorts()
			_, _ = s.Command(t.Context(), "keys") // It fails if the configuration needs none.
			_, err = s.Command(t.Context(), "serve", "--node", "N1", "--join", "--until-eof")
			require.NoError(t, err)
		})
	}
}

// extract extracts a sample into a temporary directory.
func extract(t *testing.T, name string) *sample {
	file, err := os.Open(filepath.Join("testdata", name+".tar.bz2"))
	require.NoError(t, err)
	defer file.Close()
	root := t.TempDir()
	for archive := tar.NewReader(bzip2.NewReader(file)); ; {
		header, err := archive.Next()
		if err == io.EOF {
			break
		}
		require.NoError(t, err)
		path := filepath.Join(root, header.Name)
		if header.Typeflag == tar.TypeDir {
			require.NoError(t, os.Mkdir(path, 0o700))
			continue
		}
		data, err := io.ReadAll(archive)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path, data, 0o600))
	}
	return &sample{t: t, Cluster: &Cluster{Dir: filepath.Join(root, filepath.Base(name)),
		Program: binary(t, "cluster")}}
}

// unpack extracts the sample of a cluster, and moves its nodes to free ports.
func unpack(t *testing.T, name string) *sample {
	s := extract(t, name)
	require.NoError(t, json.Unmarshal([]byte(s.readFile("expected.json")), &s.expected))
	require.NotZero(t, len(s.expected.Accounts)+len(s.expected.Queries))
	s.moveToFreePorts()
	return s
}

// moveToFreePorts replaces the ports in the configurations and in the nodes' learned addresses.
func (s *sample) moveToFreePorts() {
	ports, err := freeport.Take(9)
	require.NoError(s.t, err)
	moved := map[string]string{}
	move := func(address string) string {
		if moved[address] == "" {
			moved[address] = "127.0.0.1:" + ports[len(moved)]
		}
		return moved[address]
	}

	configs, _ := filepath.Glob(filepath.Join(s.Dir, "*.toml"))
	learned, _ := filepath.Glob(filepath.Join(s.Dir, "data", "*", "addresses"))
	for _, path := range append(configs, learned...) {
		data, err := os.ReadFile(path)
		require.NoError(s.t, err)
		text := regexp.MustCompile(`127\.0\.0\.1:\d+`).ReplaceAllStringFunc(string(data), move)
		if lines, _, found := strings.Cut(text, "crc "); found {
			text = fmt.Sprintf("%scrc %08x\n", lines, crc32.Checksum([]byte(lines), crc32.MakeTable(crc32.Castagnoli)))
		}
		require.NoError(s.t, os.WriteFile(path, []byte(text), 0o600))
	}
}

func (s *sample) config() string { return s.readFile("cluster.toml") }

func (s *sample) readFile(name string) string {
	data, err := os.ReadFile(filepath.Join(s.Dir, name))
	require.NoError(s.t, err)
	return string(data)
}

func (s *sample) editConfig(pattern string, replace func(string) string) {
	edited := regexp.MustCompile(pattern).ReplaceAllStringFunc(s.config(), replace)
	require.NoError(s.t, os.WriteFile(filepath.Join(s.Dir, "cluster.toml"), []byte(edited), 0o600))
}

// start runs a node until the test ends, and then requires a clean exit. The node is stopped by
// closing its standard input: SIGTERM would kill a node that has not installed its handler yet.
func (s *sample) start(command string, args ...string) {
	node := exec.Command(s.Program, append([]string{command, "--until-eof"}, args...)...)
	input, err := node.StdinPipe()
	require.NoError(s.t, err)
	s.startProcess(node, input.Close)
}

func (s *sample) startProcess(node *exec.Cmd, stop func() error) {
	var log strings.Builder
	node.Dir, node.Stderr = s.Dir, &log
	require.NoError(s.t, node.Start())
	s.t.Cleanup(func() {
		assert.NoError(s.t, stop())
		if assert.NoError(s.t, node.Wait()); s.t.Failed() {
			s.t.Logf("log of %v:\n%s", node.Args[1:], &log)
		}
	})
}

// run runs a client command, which waits for the cluster to come up.
func (s *sample) run(command string, args ...string) string {
	s.t.Helper()
	output, err := s.Command(s.t.Context(), append([]string{command, "--timeout", await.Limit.String()}, args...)...)
	require.NoError(s.t, err)
	return output
}

// check runs a command of the checker.
func (s *sample) check(args ...string) (exitCode int, output string) {
	command := exec.Command(binary(s.t, "check"), args...)
	command.Dir = s.Dir
	text, _ := command.CombinedOutput()
	return command.ProcessState.ExitCode(), string(text)
}

func (s *sample) checkQueries(outputs map[string]string) {
	require.NotEmpty(s.t, outputs)
	for query, output := range outputs {
		assert.Equal(s.t, output, s.run("execute", query), query)
	}
}

func (s *sample) accounts() map[string]int64 {
	accounts := map[string]int64{}
	for line := range strings.Lines(s.run("backup")) { // The TOML decoder is quadratic in a table's size.
		if strings.Contains(line, "=") && !strings.HasPrefix(line, "#") {
			require.NoError(s.t, toml.Unmarshal([]byte(line), &accounts))
		}
	}
	return accounts
}

// checkStatus waits until each node is back at the slot and checkpoint that it had reached.
func (s *sample) checkStatus() {
	await.Until(s.t, "the recorded slots", func() bool {
		var reports []struct {
			Node   string
			Status *member.Status
		}
		output, _ := s.Command(s.t.Context(), "status", "--json") // It fails until a node responds.
		require.NoError(s.t, json.Unmarshal([]byte(output), &reports))
		reached := 0
		for _, r := range reports {
			if want, ok := s.expected.Nodes[r.Node]; ok && r.Status != nil && r.Status.Slot >= want.Slot {
				require.Equal(s.t, want.Disk, r.Status.Disk)
				require.GreaterOrEqual(s.t, r.Status.Checkpoint, want.Checkpoint)
				reached++
			}
		}
		return reached == len(s.expected.Nodes)
	})
}

// awaitStatus waits until the output of cluster status matches a pattern.
func (s *sample) awaitStatus(pattern string) {
	await.Until(s.t, "a status with "+pattern, func() bool {
		output, _ := s.Command(s.t.Context(), "status") // It fails until a node responds.
		return regexp.MustCompile(pattern).MatchString(output)
	})
}

// checkRetry repeats the last request of a stored session, which must return the cached response.
func (s *sample) checkRetry() {
	url := "http://" + regexp.MustCompile(`http = "(.*)"`).FindStringSubmatch(s.config())[1]
	retry := s.expected.Retry
	var response struct{ Output string }
	await.Until(s.t, "a response to the retry", func() bool {
		err := new(httpapi.Client).Send(s.t.Context(), url, http.MethodPost, "/execute", retry.Key, retry.Body,
			&response)
		if refusal, ok := err.(*httpapi.Refusal); ok {
			require.GreaterOrEqual(s.t, refusal.Code, 500, refusal.Text)
		}
		return err == nil
	})
	assert.Equal(s.t, retry.Output, response.Output)
}

// checkRecordings verifies the sample's trace, history and journals.
func (s *sample) checkRecordings(present bool) {
	if !present {
		require.NoDirExists(s.t, filepath.Join(s.Dir, "run"))
		return
	}
	code, output := s.check("trace", "run/trace.ndjson")
	assert.Zero(s.t, code, output)
	if len(s.expected.Judge) > 0 {
		code, output = s.check("history", "run/history.ndjson")
		assert.Zero(s.t, code, output)
	}
	// Journals hold inputs, which today's roles replay. If the roles have changed, the checker must
	// say so and must not report a violation.
	if code, output = s.check("verify", "run"); code != 0 {
		assert.Equal(s.t, 2, code, output)
		assert.Contains(s.t, output, "version")
	}
}
