package manual

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

var (
	// listedCommand matches a command in the help of a program, or the program's name in an example.
	listedCommand = regexp.MustCompile(`(?m)^(?: {2}| {5})([a-z]+) +[a-z]`)
	// bareFlag matches the help of a flag that has no description.
	bareFlag = regexp.MustCompile(`(?m)^ +--[a-z][a-z-]*( \S+)? *(\(default: .*\))?$`)
)

// Users' scripts rely on the commands in testdata/commands.txt. Each line has a program, a command,
// and the command's flags. To promise a new command or flag, add it there.
func TestLongPromisedCommandsKeepTheirFlags(t *testing.T) {
	testenv.Need(t, testenv.CI)
	build(t)
	for line := range strings.Lines(read(t, "testdata/commands.txt")) {
		words := strings.Fields(line)
		text := help(t, words[0], words[1])
		for _, flag := range words[2:] {
			assert.Regexp(t, `(?m)^ +(--\S+( \S+)?, )?`+flag+`[ ,]`, text, "%s %s has lost a flag", words[0], words[1])
		}
	}
}

// The manual only names each command, so the command's help must describe every flag.
func TestLongEveryCommandIsDocumented(t *testing.T) {
	testenv.Need(t, testenv.CI)
	build(t)
	for _, program := range []string{"cluster", "check"} {
		_, section := cutAt(t, guide(t, "reference/cli.md"), "## The "+program+" command")
		section, _, _ = strings.Cut(section, "\n## ")
		commands := listedCommand.FindAllStringSubmatch(help(t, program), -1)
		require.Greater(t, len(commands), 10)
		for _, m := range commands {
			if m[1] == program {
				continue
			}
			assert.Contains(t, section, "`"+m[1]+"`", "add %s %s to docs/reference/cli.md", program, m[1])
			assert.Empty(t, bareFlag.FindString(help(t, program, m[1])), "describe this flag of %s %s", program, m[1])
		}
	}
}

func build(t *testing.T) {
	output, err := exec.Command("make", "-C", root, "build").CombinedOutput()
	require.NoError(t, err, "%s", output)
}

// help returns the help text of a program that [build] has built, or of one of its commands.
func help(t *testing.T, program string, command ...string) string {
	output, err := exec.Command(filepath.Join(root, ".bin", program), append(command, "--help")...).CombinedOutput()
	assert.NoError(t, err, "%s %v: %s", program, command, output)
	return string(output)
}
