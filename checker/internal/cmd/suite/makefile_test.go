package main

import (
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// checkout is the directory of the Makefile.
var checkout = testenv.Root()

func TestMakePassesItsVariablesOn(t *testing.T) {
	testenv.NeedProgram(t, "make")
	for args, want := range map[string]string{
		`demo SEED=7`:                          "run ./fuzz/internal/cmd/demo --seed 7\n", // the same run as check demo
		`cluster`:                              "check cluster\n",
		`kills KILLS=5`:                        "check cluster --kills 5\n",
		`soak SEEDS=9`:                         "check soak --seeds 9 --tlc 1\n",
		`soak-long COMMANDS=10`:                "./fuzz/runs -args -life 10\n",
		`fuzz FUZZTIME=1m`:                     "fuzzall -time 1m\n",
		`fuzz FUZZ=Schedule`:                   "fuzzall -time 10s -run ^(Fuzz)?(Schedule)$\n",
		`peers ROUNDS=1`:                       "run . -rounds 1 ",
		`peers PEERS='-ops overwrite'`:         "peers.svg -ops overwrite\n",
		`playground`:                           "run ./checker/playground .bin/playground.html\n",
		`spec`:                                 "check spec --tier quick\n",
		`spec TIER=flaws`:                      "check spec --tier flaws\n",
		`spec MODEL='crash votes'`:             "check spec --tier quick crash votes\n",
		`spec-full`:                            "check spec --tier full\n",
		`spec-distributed WORKERS=3`:           "check spec --tier quick --distributed 3\n",
		`proof`:                                "run ./checker/internal/cmd/prove\n", // the same proofs as check proof
		`check`:                                "suite check\n",
		`check ALL=1`:                          "suite -all check\n",
		`check PARTS='paxos spec service'`:     "suite paxos spec service\n",
		`check PARTS='vet test'`:               "suite build vet test\n",
		`check-deep`:                           "suite build check-deep\n",
		`check-long LONG='full members'`:       "suite check check-deep full members\n",
		`check-long LONG='cvc5 proof-mutants'`: "suite check check-deep cvc5 proof-mutants\n",
		`race`:                                 "suite race\n",
		`lint`:                                 "suite format lint\n",
		`module MODULE=example.org/m DIR=../m`: "run ./internal/cmd/module example.org/m ../m\n",
		`try LIMIT=5s SEED=3 RUNS=9`:           "./fuzz/internal/cmd/try -limit 5s -seed 3 -runs 9\n",
		`try DROP=A,B`:                         "cmd/try -drop A,B\n",
		`proof VERBOSE=1`:                      "cmd/prove -v\n",
		`try REPLAY=a.txtar`:                   "-replay a.txtar\n",
		`check PARTS='simulation proof'`:       " simulation proof\n",
		`check PARTS=experiment`:               "suite experiment\n",
		`check-release`:                        "suite build check-release\n",
		`check check-deep | tail -1`:           "suite check check-deep\n", // and no second run
		`check check-deep PARTS=proof`:         "suite build check-deep\n",
		`tools`:                                "suite tools\n",
		`examples EXAMPLES=ring`:               "== ring\nrun .\n",
		`examples EXAMPLES="'etcdraft async'"`: "== etcdraft async\nrun . async\n",
	} {
		// echo stands for go and check, and -o leaves out the prerequisites.
		cmd := exec.Command("sh", "-c", "make -o build -o needs-go GO=echo CHECKER='echo check' "+args)
		cmd.Dir = checkout
		cmd.Env = []string{"PATH=" + os.Getenv("PATH")} // without the variables of an outer make
		output, err := cmd.CombinedOutput()
		assert.NoError(t, err, "make %s: %s", args, output)
		assert.Contains(t, string(output), want, "make %s", args)
	}
}

// People type make test by habit, and it takes far longer than make check.
func TestMakeTestWarnsFirst(t *testing.T) {
	cmd := exec.Command(testenv.NeedProgram(t, "make"), "-o", "needs-go", "GO=echo", "test")
	cmd.Dir, cmd.Env = checkout, []string{"PATH=" + os.Getenv("PATH")}
	output, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", output)
	assert.Regexp(t, `^make test .* an hour .* make check\.\n.*suite tools\ntest .*-short=false \./\.\.\.\n$`, string(output))
}

func TestHelpListsEveryTarget(t *testing.T) {
	help, err := exec.Command(testenv.NeedProgram(t, "make"), "-C", checkout, "help").Output()
	require.NoError(t, err)
	makefile, err := os.ReadFile(checkout + "/Makefile")
	require.NoError(t, err)

	targets := regexp.MustCompile(`(?m)^([a-z-]+).*## (.*)`).FindAllStringSubmatch(string(makefile), -1)
	require.NotEmpty(t, targets)
	for _, target := range targets {
		assert.Regexp(t, "make "+target[1]+" +"+regexp.QuoteMeta(target[2]), string(help), "add it to HELP")
	}
}
