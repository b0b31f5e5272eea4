package command

import (
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v3"

	"multipaxos/internal/version"
)

// The simulator's final probes may start before the last output arrives.
func TestCallPrintsEachOperationWithItsOwnOutput(t *testing.T) {
	t.Parallel()
	operations := []string{"transfer alice bob 5", "get-balance bob", "get-balance carol", "get-balance heidi"}
	outputs := []string{"ok 95 105", "ok 105", "ok 100", "ok 100"}
	line := regexp.MustCompile(`^ *[0-9.]+ s  (?:N\d  slot \d+ +|given up        )(.*)  →  (.*)$`)
	unknown := 0
	for seed := range 400 {
		for _, faults := range []string{"none", "crash,abandon"} {
			code, stdout, stderr := cluster(t,
				append([]string{"call", "--seed", strconv.Itoa(seed), "--faults", faults}, operations...)...)
			require.Equal(t, 0, code, stderr)
			lines := strings.Split(strings.TrimSuffix(stdout, "\n"), "\n")
			require.Len(t, lines, len(operations), stdout)
			for i, text := range lines {
				found := line.FindStringSubmatch(text)
				require.NotNil(t, found, text)
				assert.Equal(t, operations[i], found[1], stdout)
				if strings.Contains(stdout, "unknown") {
					unknown++ // the cluster may execute an operation that the client gave up
				} else {
					assert.Equal(t, outputs[i], found[2], stdout)
				}
			}
		}
	}
	assert.Positive(t, unknown, "sometimes a client gives up")
}

func TestCallReportsOperationsThatNeverStarted(t *testing.T) {
	code, stdout, stderr := cluster(t, "call", "--faults", "loss=1", "get-balance bob", "get-balance carol")
	assert.Equal(t, 2, code)
	assert.Regexp(t, `^[^\n]*get-balance bob  →  ok 100\n$`, stdout)
	assert.Regexp(t, `^cluster: call: with faults .*"loss=1".* only 1 of 2 operations started .*\n$`, stderr)
}

func TestFailureToWriteOutputIsAnError(t *testing.T) {
	closed, err := os.Open(os.DevNull) // for reading
	require.NoError(t, err)
	defer closed.Close()
	for _, args := range [][]string{{"call", "get-balance bob"}, {"sign", "alice", "5"}, {"simulate"}, {"--help"}} {
		code, _, stderr := cluster(t, args...)
		assert.Equal(t, 0, code, stderr)
		var message strings.Builder
		assert.Equal(t, 2, run(t.Context(), append([]string{"cluster"}, args...), closed, &message), args)
		assert.Regexp(t, `^cluster: [^\n]*write [^\n]*\n$`, message.String(), args)
	}
}

func TestSloppyOperationsAreNormalizedOrExplained(t *testing.T) {
	for _, typed := range []string{"transfer  alice   bob  5", " transfer alice bob 5 ",
		"transfer\talice\tbob\t5\r\n"} {
		code, stdout, stderr := cluster(t, "call", typed)
		assert.Equal(t, 0, code, stderr)
		assert.Contains(t, stdout, "transfer alice bob 5  →  ok 95 105")
	}
	_, deposit, _ := cluster(t, "sign", "alice ", "5")
	assert.Regexp(t, `^deposit alice 5 \S+\n$`, deposit)
	for want, args := range map[string][]string{
		"put the operation in quotes: 'transfer alice bob 5'": {"call", "transfer", "alice", "bob", "5"},
		"(bad-amount): an amount is a positive integer":       {"call", "transfer alice bob 1,000"},
		"(unknown-verb): the bank knows deposit":              {"call", "Transfer alice bob 5"},
		"an account name has up to 64 characters":             {"sign", "jos\u00e9", "5"},
		`invalid account "alice bob"`:                         {"sign", "alice bob", "5"},
		"a deposit needs a signature":                         {"call", "deposit alice 10"},
		"(did you mean 'cluster status'?)":                    {"stauts"},
		"transfer: invalid account":                           {"transfer", "alice", "b,b", "5"},
		"invalid amount \"5.00\"":                             {"sign", "alice", "5.00"},
		"invalid value \"1,000\" for flag -seed: ":            {"call", "--seed", "1,000", "get-balance bob"},
	} {
		code, _, stderr := cluster(t, args...)
		assert.Equal(t, 2, code, args)
		assert.Contains(t, stderr, want)
		assert.Equal(t, 1, strings.Count(stderr, "\n"), stderr)
	}
}

func TestVersionFlag(t *testing.T) {
	code, stdout, _ := cluster(t, "--version")
	assert.Zero(t, code)
	assert.Equal(t, "cluster version "+version.String()+" (release "+strconv.Itoa(version.Release)+")\n", stdout)
}

func TestArgumentNamedLikeHelp(t *testing.T) {
	code, stdout, stderr := cluster(t, "sign", "h", "5")
	require.Equal(t, 0, code, stderr)
	require.Contains(t, stdout, "deposit h 5 ")

	_, help, _ := cluster(t, "transfer", "--help")
	_, stdout, _ = cluster(t, "transfer", "help")
	require.Equal(t, help, stdout)

	code, _, stderr = cluster(t, "balance", "help")
	require.Equal(t, 2, code)
	require.Contains(t, stderr, defaultConfig, "the command must look for the cluster")
}

// An unset variable, as in --bootstrap=$FIRST, must not turn a switch on.
func TestSwitchWithEmptyValueIsRefused(t *testing.T) {
	switches := 0
	for _, c := range program(io.Discard).Commands {
		for _, flag := range c.Flags {
			if _, isSwitch := flag.(*cli.BoolFlag); isSwitch {
				switches++
				code, _, stderr := cluster(t, c.Name, "--"+flag.Names()[0]+"=")
				assert.Equal(t, 2, code)
				assert.Contains(t, stderr, `invalid value "" for flag -`+flag.Names()[0])
			}
		}
	}
	assert.Positive(t, switches)
}
