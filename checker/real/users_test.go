package real

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/freeport"
	"multipaxos/internal/testutil/testenv"
)

// There is no -update, because only the release itself may write the expected results.
var recordFrom = flag.String("record-from", "",
	"absolute path of a release's checkout, with .bin/cluster: record its results for the subtest that -run selects")

// releasesWithPrograms have a program.go, a cluster.toml and a commands.txt in testdata.
var releasesWithPrograms = []string{
	"cb8ad01", "d858aef", "ad86d73", "efd68b9", "5bd2f91", "325d321", "6034a82", "b89d4b1", "72260e1", "e0d972f",
	"cfda13b", "e62f436",
}

func requireReleasedResult(t *testing.T, path, got string) {
	if *recordFrom != "" {
		require.NoError(t, os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, string(want), got)
}

// TestLongReleasedPrograms runs programs that were written for a release's library.
func TestLongReleasedPrograms(t *testing.T) {
	testenv.Need(t, testenv.CI)
	for _, release := range releasesWithPrograms {
		t.Run(release, func(t *testing.T) {
			source, err := filepath.Abs(filepath.Join("testdata", release, "program.go"))
			require.NoError(t, err)
			dir := t.TempDir()
			build := exec.Command("go", "build", "-o", dir, source)
			build.Dir = cmp.Or(*recordFrom, ".")
			output, err := build.CombinedOutput()
			require.NoError(t, err, "%s", output)

			ports, err := freeport.Take(2)
			require.NoError(t, err)
			ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
			defer cancel()
			program := Cluster{Dir: dir, Program: filepath.Join(dir, "program")}
			got, err := program.Command(ctx, ports...)
			require.NoError(t, err, got)
			requireReleasedResult(t, filepath.Join("testdata", release, "program.txt"), got)
		})
	}
}

// TestLongReleasedConfigurations runs a release's commands on its cluster.toml. In commands.txt,
// each line with "$ " is followed by its standard output, and by its exit code unless that is 0.
func TestLongReleasedConfigurations(t *testing.T) {
	testenv.Need(t, testenv.CI)
	for _, release := range releasesWithPrograms {
		t.Run(release, func(t *testing.T) {
			s := &sample{t: t, Cluster: &Cluster{Dir: t.TempDir(), Program: binary(t, "cluster")}}
			if *recordFrom != "" {
				s.Program = filepath.Join(*recordFrom, ".bin", "cluster")
			}
			require.NoError(t, os.CopyFS(s.Dir, os.DirFS(filepath.Join("testdata", release))))
			s.moveToFreePorts()

			path := filepath.Join("testdata", release, "commands.txt")
			script, err := os.ReadFile(path)
			require.NoError(t, err)
			var got strings.Builder
			for line := range strings.Lines(string(script)) {
				if command, ok := strings.CutPrefix(line, "$ "); ok {
					got.WriteString(line + s.runLine(strings.TrimSpace(command)))
				}
			}
			requireReleasedResult(t, path, got.String())
		})
	}
}

// runLine runs a line of commands.txt, and returns its result. A line that ends in & starts a node.
func (s *sample) runLine(line string) string {
	command, args, _ := strings.Cut(line, " ")
	if args, background := strings.CutSuffix(args, "&"); background {
		s.start(command, strings.Fields(args)...)
		return ""
	}
	if command != "keys" {
		command += " --timeout " + await.Limit.String()
	}
	shell := exec.Command("sh", "-c", `"$0" `+command+" "+args, s.Program)
	shell.Dir, shell.Stderr = s.Dir, s.t.Output()
	output, err := shell.Output()
	if err != nil {
		return fmt.Sprintf("%s%v\n", output, err)
	}
	return string(output)
}
