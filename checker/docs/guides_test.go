package docs

// The guides are transcripts. A block marked sh holds commands, and a block marked text that follows
// it holds all that they print, with … for any part that is left out. A block marked diff is an edit
// that the reader makes, and a block after "as `NAME`:" a file to save. These tests follow each
// guide from top to bottom, in one shell.

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/freeport"
)

func TestLongOperatorGuide(t *testing.T) {
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	r := newReader(t, root)
	r.follow("running-a-cluster.md")
	r.follow("security.md")
}

func TestLongLearnerGuide(t *testing.T) {
	newReader(t, root).follow("learning.md")
}

func TestLongEmbedderGuide(t *testing.T) {
	newReader(t, root).follow("library.md")
}

// The contributor edits files, and so gets a copy of the repository.
func TestLongContributorGuide(t *testing.T) {
	clone := t.TempDir()
	for _, path := range files(t, "") {
		target := filepath.Join(clone, strings.TrimPrefix(path, root))
		require.NoError(t, os.MkdirAll(filepath.Dir(target), 0o755))
		require.NoError(t, os.WriteFile(target, []byte(read(t, path)), 0o644))
	}
	newReader(t, clone).follow("contributing.md")
}

func TestOutputMustMatchTranscript(t *testing.T) {
	assert.True(t, matches("a  b\nc\n", "a b c"))
	assert.True(t, matches("a\n…\nd\n", "a\nb\nc\nd\n"))
	assert.True(t, matches("a\n…\nd\n", "a\nd\n"))
	assert.True(t, matches("cluster ID: 362dadf6f1655161\n", "cluster ID: 9e0122963da77481\n"))
	assert.False(t, matches("bob 105\n", "bob 155\n"))
	assert.False(t, matches("members: N1\n", "members: N1\nN1 is not ready\n"))
	assert.False(t, matches("N1 leader (1,N1)\n", "N1 unreachable -\n"))
}

// A reader follows guides in a shell.
type reader struct {
	t       *testing.T
	clone   string
	home    string // stands for ~
	scripts io.Writer
	codes   *bufio.Scanner // the exit code of each script

	toFreePorts, toGuidePorts *strings.Replacer
}

// readerShell runs the script $1 for each line of its input, and prints the last exit code that was
// not 0. When the input ends, also because the test has died, it stops the servers that it started.
const readerShell = `
trap 'kill $(jobs -pr) 2> /dev/null; wait' EXIT
trap 'code=$?' ERR
while read -r; do
	code=0
	source "$1" < /dev/null > "$1.out" 2>&1
	echo $code
done`

func newReader(t *testing.T, clone string) *reader {
	if testing.Short() {
		t.Skip("the guides compile programs")
	}
	r := &reader{t: t, clone: clone, home: t.TempDir()}
	var toFree, toGuide []string
	example := "cluster example | sed"
	for _, port := range strings.Fields("7001 7002 7003 7004 8001 8002 8003 8004") {
		free, err := freeport.Take(1)
		require.NoError(t, err)
		toFree = append(toFree, ":"+port, ":"+free[0], "localhost:"+port, "127.0.0.1:"+free[0])
		toGuide = append(toGuide, ":"+free[0], ":"+port)
		example += fmt.Sprintf(" -e s/:%s/:%s/", port, free[0])
	}
	toFree = append(toFree, "cluster example", example)
	r.toFreePorts, r.toGuidePorts = strings.NewReplacer(toFree...), strings.NewReplacer(toGuide...)

	shell := exec.Command("bash", "-c", readerShell, "bash", filepath.Join(r.home, "script"))
	shell.Dir, shell.Stderr = clone, t.Output()
	shell.Env = append(os.Environ(), "MAKEFLAGS=", "MAKELEVEL=", "GOWORK=off", "GOSUMDB=off", "no_proxy=127.0.0.1")
	scripts, err := shell.StdinPipe()
	require.NoError(t, err)
	codes, err := shell.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, shell.Start())
	t.Cleanup(func() {
		assert.NoError(t, scripts.Close())
		assert.NoError(t, shell.Wait())
	})
	r.scripts, r.codes = scripts, bufio.NewScanner(codes)
	return r
}

var (
	guideStep = regexp.MustCompile("(?ms)(?:^```(sh|diff)| as `(\\S+)`:\n\n```go)\n(.*?)^```\n" +
		"(?:\n```text\n(.*?)^```\n)?")
	// The reader repeats these commands until the cluster has settled.
	observation = regexp.MustCompile(`^(cluster status|curl .*/(metrics|accounts).*)\n$`)
	// These commands wait for the cluster, which takes longer on a busy machine.
	clientCommand = regexp.MustCompile(`(?m)^cluster (init|transfer|balance|backup|remove|lead)\b`)
)

func (r *reader) follow(page string) {
	steps := guideStep.FindAllStringSubmatch(read(r.t, filepath.Join(root, "docs", page)), -1)
	require.NotEmpty(r.t, steps)
	for _, step := range steps {
		kind, file, code, want := step[1], step[2], step[3], step[4]
		if kind == "diff" {
			r.edit(code)
			continue
		}
		if file != "" {
			code = fmt.Sprintf("cat > %s <<'EOF'\n%sEOF\n", file, code)
		}

		output, ok := r.run(code)
		deadline := time.Now().Add(await.Limit)
		for observation.MatchString(code) && !matches(want, output) && time.Now().Before(deadline) {
			time.Sleep(50 * time.Millisecond)
			output, ok = r.run(code)
		}
		if want != "" {
			ok = matches(want, output)
		}
		require.True(r.t, ok, "%s:\n%s\nprints:\n%s\nbut the guide has:\n%s", page, code, output, want)
	}
}

// run runs commands on free ports, and reports whether all succeeded.
func (r *reader) run(commands string) (output string, ok bool) {
	commands = strings.ReplaceAll(r.toFreePorts.Replace(commands), "~/", r.home+"/")
	commands = clientCommand.ReplaceAllString(commands, "$0 --timeout "+await.Limit.String())
	script := filepath.Join(r.home, "script")
	require.NoError(r.t, os.WriteFile(script, []byte(commands), 0o644))
	_, err := fmt.Fprintln(r.scripts)
	require.NoError(r.t, err)
	require.True(r.t, r.codes.Scan(), "the shell has ended in:\n%s", commands)

	return r.toGuidePorts.Replace(read(r.t, script+".out")), r.codes.Text() == "0"
}

// edit applies a diff of the form "--- FILE", then lines to remove, then lines to put in their place.
func (r *reader) edit(diff string) {
	header, changes, _ := strings.Cut(diff, "\n")
	path := filepath.Join(r.clone, strings.TrimPrefix(header, "--- "))
	lines := map[byte]string{}
	for line := range strings.Lines(changes) {
		lines[line[0]] += line[1:]
	}
	text := read(r.t, path)
	require.Equal(r.t, 1, strings.Count(text, lines['-']), diff)
	require.NoError(r.t, os.WriteFile(path, []byte(strings.Replace(text, lines['-'], lines['+'], 1)), 0o644))
}

// varying lists what differs between two correct runs, and what stands for it in a comparison.
var varying = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(`(?m)^.*line \d+: +\d+ (Killed|Terminated).*\n`), ""}, // the shell's notice
	{regexp.MustCompile(`(?m)^(N\d) +(leader|follows N\d) +\(.*`), "$1 votes"},
	{regexp.MustCompile(`N\d does not hear`), "the leader does not hear"},
	{regexp.MustCompile(`\b[0-9a-f]{8,16}\b`), "ID"},
	{regexp.MustCompile(`(log-|up to slot |after slot )\d+`), "$1"},
	{regexp.MustCompile(`(\.go):\d+`), "$1"},
	{regexp.MustCompile(`\s+`), " "},
}

// matches reports whether output is what a guide shows.
func matches(shown, output string) bool {
	for _, v := range varying {
		shown, output = v.pattern.ReplaceAllString(shown, v.with), v.pattern.ReplaceAllString(output, v.with)
	}
	parts := strings.Split(shown, "…")
	for i, part := range parts {
		parts[i] = regexp.QuoteMeta(strings.TrimSpace(part))
	}
	return regexp.MustCompile("^" + strings.Join(parts, ".*") + "$").MatchString(strings.TrimSpace(output))
}
