package manual

// The guides are transcripts. A block marked sh holds commands, and a block marked text that follows
// it holds all that they print, with … for any part that is left out. A block marked diff is an edit
// that the reader makes, and a block after "as `NAME`:" a file to save. These tests follow each
// guide from top to bottom, in one shell.

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/freeport"
	"multipaxos/internal/testutil/testenv"
)

func TestLongOperatorGuide(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedProgram(t, "curl")
	r := newReader(t, root)
	r.follow(guide(t, "operate/guide.md"))
	r.follow(guide(t, "operate/security.md"))
}

func TestLongOperatorRepairs(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedProgram(t, "curl")
	newReader(t, root).follow(guide(t, "operate/repairs.md"))
}

func TestLongLearnerGuide(t *testing.T) {
	testenv.Need(t, testenv.CI)
	newReader(t, root).follow(guide(t, "learn/tour.md"))
}

func TestLongEmbedderGuide(t *testing.T) {
	testenv.Need(t, testenv.CI)
	r := newReader(t, root)
	programs, publishing := cutAt(t, guide(t, "library/guide.md"), "## Depend on the module")
	r.follow(programs)
	r.follow(guide(t, "library/state-machines.md"))
	r.follow(guide(t, "library/testing.md"))
	for _, reference := range regexp.MustCompile("`(go doc [^`]+)`").FindAllStringSubmatch(programs, -1) {
		assert.Regexp(t, `^package \w+ // import`, r.mustRun(reference[1]))
	}

	// A copy stands in for the git server. Each run fetches another commit from it, which must not
	// stay in the user's module cache.
	server := "file://" + newReaderOfCopy(t).clone
	r.mustRun(`git config --file "$GIT_CONFIG_GLOBAL" 'url.` + server + `.insteadOf' https://example.org/clone
		export GOPRIVATE=example.org GOPROXY="file://$(go env GOMODCACHE)/cache/download,$(go env GOPROXY)"
		export GOMODCACHE=~/modules GOFLAGS="$(go env GOFLAGS) -modcacherw"`)
	r.follow(strings.NewReplacer("HOST/PATH", "example.org/clone", "BRANCH", "main").Replace(publishing))

	assert.Regexp(t, `=> example.org/clone.git v0.0.0-\d+-`, r.mustRun("cat ~/counter/go.mod"))
	assert.Regexp(t, `/cmd/check\b.*\n.*/cmd/cluster\b`, r.mustRun("go -C ~/counter tool"))
	assert.Contains(t, r.mustRun("git show v1.0.0:go.mod"), "module example.org/team/paxos\n")
}

func TestLongEmbedderFencesAndJoins(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedProgram(t, "curl")
	newReader(t, root).follow(guide(t, "library/fence-and-names.md"))
}

// The command that starts the example service is not in a block, because it runs until Ctrl-C.
func TestLongEmbedderRunsService(t *testing.T) {
	testenv.Need(t, testenv.CI)
	command := regexp.MustCompile("`go (run ./impl/cmd/kvstore[^`]*)`").FindStringSubmatch(guide(t, "library/guide.md"))
	require.NotNil(t, command)
	ports, err := freeport.Take(6)
	require.NoError(t, err)
	addresses := func(ports []string) string { return "127.0.0.1:" + strings.Join(ports, ",127.0.0.1:") }
	flags := []string{"-dir", t.TempDir(), "-peers", addresses(ports[:3]), "-http", addresses(ports[3:])}

	service := exec.Command("go", append(strings.Fields(command[1]), flags...)...)
	service.Dir, service.Stderr = root, t.Output()
	service.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	stdout, err := service.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, service.Start())
	defer func() {
		// Ctrl-C signals the whole group. Wait outlasts all of its processes, because they share
		// Stderr. Whether go run reports the signal as a failure varies.
		assert.NoError(t, syscall.Kill(-service.Process.Pid, syscall.SIGINT))
		_ = service.Wait()
	}()

	lines := bufio.NewReader(stdout)
	var url string
	for range 3 {
		_, err := fmt.Fscanf(lines, "N%d is process %d, at %s\n", new(int), new(int), &url)
		require.NoError(t, err)
	}
	await.Until(t, "the service to accept a write", func() bool {
		request, err := http.NewRequestWithContext(await.Context(t), http.MethodPut, url+"/keys/color", nil)
		require.NoError(t, err)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return false
		}
		defer response.Body.Close()
		return response.StatusCode == http.StatusNoContent
	})
}

func TestLongPorterGuide(t *testing.T) {
	testenv.Need(t, testenv.CI)
	testenv.NeedPython(t)
	newReader(t, root).follow(guide(t, "verify/port.md"))
}

func TestLongContributorGuide(t *testing.T) {
	testenv.Need(t, testenv.Release)
	r := newReaderOfCopy(t)
	r.follow(guide(t, "contribute/README.md"))
	assert.Empty(t, r.mustRun("git status --porcelain"))
}

// Each example must catch its planted bug even while the comparisons with stored runs are skipped.
func TestLongExtenderGuide(t *testing.T) {
	testenv.Need(t, testenv.Release)
	testenv.NeedTLC(t)
	r := newReaderOfCopy(t)
	r.mustRun("export " + testenv.SkipCompatibilityVariable + "=1")
	r.follow(guide(t, "verify/extend.md"))
	assert.Empty(t, r.mustRun("git status --porcelain"))
}

// This applies, tries and proves Flexible Paxos and the commit index.
func TestLongProtocolChangesAreTriedAndProved(t *testing.T) {
	testenv.Need(t, testenv.Release)
	testenv.NeedZ3(t)
	r := newReaderOfCopy(t)
	r.mustRun("export SEED=1 LIMIT=0 RUNS=4000") // so that the search does not depend on the machine's speed
	examples, _ := cutAt(t, guide(t, "verify/changing-the-protocol.md"), "## Merge")
	r.follow(examples)
	assert.Empty(t, r.mustRun("git status --porcelain"))
}

// An edit of the protocol compiles much of the module again, so CI follows no guide that has one.
// The edits of every guide must at least apply.
func TestLongEditsOfGuidesApply(t *testing.T) {
	testenv.Need(t, testenv.CI)
	r := newReaderOfCopy(t)
	editing := regexp.MustCompile(`(?m)^(git apply|git restore|go generate) [^&\n]+`)
	pages := []string{"contribute/README.md", "verify/changing-the-protocol.md", "verify/extend.md"}
	for _, page := range pages {
		var changed string
		for _, step := range guideStep.FindAllStringSubmatch(guide(t, page), -1) {
			kind, code := step[1], step[3]
			if kind == "diff" {
				r.edit(code)
			}
			for _, command := range editing.FindAllString(code, -1) {
				if strings.HasPrefix(command, "git restore") {
					changed += r.mustRun("git diff --name-only '*.go'")
				}
				r.mustRun(command)
				if strings.HasPrefix(command, "git restore") {
					// A later example must not have to undo what this one has left.
					require.Empty(t, r.mustRun("git diff --name-only"), "%s: %s", page, command)
				}
			}
		}
		assert.Contains(t, changed, "impl/paxos/", page)
		require.Empty(t, r.mustRun("git status --porcelain"), page)
	}
}

func guide(t *testing.T, page string) string { return read(t, filepath.Join(root, "docs", page)) }

func cutAt(t *testing.T, text, heading string) (before, after string) {
	before, after, found := strings.Cut(text, "\n"+heading+"\n")
	require.True(t, found, heading)
	return before, after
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
	testenv.IsolateGit(t)
	r := &reader{t: t, clone: clone, home: t.TempDir()}
	var toFree, toGuide []string
	rewritePorts := " | sed"
	for port := range strings.FieldsSeq("7001 7002 7003 7004 8001 8002 8003 8004") {
		free, err := freeport.Take(1)
		require.NoError(t, err)
		toFree = append(toFree, ":"+port, ":"+free[0], "localhost:"+port, "127.0.0.1:"+free[0])
		toGuide = append(toGuide, ":"+free[0], ":"+port)
		rewritePorts += fmt.Sprintf(" -e s/:%s/:%s/", port, free[0])
	}
	toFree = append(toFree, " > cluster.toml", rewritePorts+" > cluster.toml")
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

// newReaderOfCopy returns a reader who may edit files. Its clone is a new git repository, with all
// files committed to the branch main.
func newReaderOfCopy(t *testing.T) *reader {
	r := newReader(t, testenv.NewRepository(t))

	// Ignored files stay out, because other checks may be writing them.
	names := newReader(t, root).mustRun("git ls-files -z --cached --others --exclude-standard")
	for name := range strings.SplitSeq(strings.TrimSuffix(names, "\x00"), "\x00") {
		content, err := os.ReadFile(filepath.Join(root, name))
		if os.IsNotExist(err) { // The file is tracked, but deleted.
			continue
		}
		require.NoError(t, err)
		target := filepath.Join(r.clone, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(target), 0o755))
		require.NoError(t, os.WriteFile(target, content, 0o644))
	}

	r.mustRun("git add --force . && git commit -m Copy")
	return r
}

var (
	guideStep = regexp.MustCompile("(?ms)(?:^```(sh|diff)| as `(\\S+)`:\n\n```go)\n(.*?)^```\n" +
		"(?:\n```text\n(.*?)^```\n)?")
	// The reader repeats these commands until the cluster has settled.
	observation = regexp.MustCompile(`^(cluster status|curl .*/(metrics|accounts).*)\n$`)
	// These commands wait for the cluster, which takes longer on a busy machine.
	clientCommand = regexp.MustCompile(`(?m)^cluster (init|transfer|deposit|balance|execute|backup|remove|lead)\b`)
)

func (r *reader) follow(guide string) {
	steps := guideStep.FindAllStringSubmatch(guide, -1)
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
		require.True(r.t, ok, "%s\nprints:\n%s\nbut the guide has:\n%s", code, output, want)
	}
}

// run runs commands on free ports, and reports whether all succeeded.
func (r *reader) run(commands string) (output string, ok bool) {
	commands = strings.NewReplacer("~/", r.home+"/", "$HOME/", r.home+"/").Replace(r.toFreePorts.Replace(commands))
	commands = clientCommand.ReplaceAllString(commands, "$0 --timeout "+await.Limit.String())
	script := filepath.Join(r.home, "script")
	require.NoError(r.t, os.WriteFile(script, []byte(commands), 0o644))
	_, err := fmt.Fprintln(r.scripts)
	require.NoError(r.t, err)
	require.True(r.t, r.codes.Scan(), "the shell has ended in:\n%s", commands)

	return r.toGuidePorts.Replace(read(r.t, script+".out")), r.codes.Text() == "0"
}

func (r *reader) mustRun(commands string) (output string) {
	output, ok := r.run(commands)
	require.True(r.t, ok, "%s\nprints:\n%s", commands, output)
	return output
}

// edit applies a diff. Each of its parts is a line "--- FILE", and then lines that begin with "-",
// "+", or a space for context. The old lines must occur once in the file.
func (r *reader) edit(diff string) {
	parts := regexp.MustCompile(`(?m)^--- `).Split(diff, -1)
	require.Empty(r.t, parts[0], "a diff must begin with its file")
	for _, part := range parts[1:] {
		file, changes, _ := strings.Cut(part, "\n")
		var before, after string
		for line := range strings.Lines(changes) {
			if line[0] != '+' {
				before += line[1:]
			}
			if line[0] != '-' {
				after += line[1:]
			}
		}
		path := filepath.Join(r.clone, file)
		text := read(r.t, path)
		require.Equal(r.t, 1, strings.Count(text, before), part)
		require.NoError(r.t, os.WriteFile(path, []byte(strings.Replace(text, before, after, 1)), 0o644))
	}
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
