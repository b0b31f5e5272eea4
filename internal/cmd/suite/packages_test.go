package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// Whatever make check shortens or leaves out, make check-deep must run, and only once. Whatever that
// leaves out, the checks before a release must run.
func TestPartsSelectEachTest(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv(testenv.SkipReleaseVariable, "")
	for name, text := range map[string]string{
		"go.mod":                 "module m\n",
		"impl/long/a_test.go":    "package a\nfunc TestLongRun(T) {}\n",
		"impl/later/a_test.go":   "package a\nfunc TestLongRun(T) {}\nfunc TestMutants(T) {\nENV.BeforeRelease(t)\n}\n",
		"impl/frozen/a_test.go":  "package a\nfunc TestLongCases(T) {\nrun(`\nvar x\n`)\nif ENV.Releasing() {}\n}\n",
		"fuzz/short/a_test.go":   "package a\nfunc TestLongRun(T) {}\nfunc TestRun(T) { ENV.Short() }\n",
		"fuzz/seeds/a_test.go":   "package a\nfunc TestOnce(T) {}\nfunc TestSeeds(T) {\n\tvar s SEEDED.Test\n}\n",
		"fuzz/helper/a_test.go":  "package a\nfunc TestLongRun(T) {}\nfunc size() { ENV.Short() }\n",
		"fuzz/main/a_test.go":    "package a\nfunc TestMain(m *testing.M) { ENV.Short() }\n",
		"fuzz/value/a_test.go":   "package a\nfunc TestRun(T) { ENV.Short() }\nvar short = ENV.Short\n",
		"fuzz/text/a_test.go":    "package a\nfunc TestRun(T) {\nrun(`\nfunc TestRun(T) {\n}\n`)\nENV.Short()\n}\n",
		"checker/all/a_test.go":  "package a\nfunc TestRun(T) {}\n",
		"internal/own/go.mod":    "module own\n",
		"internal/own/a_test.go": "package a\nfunc TestLongRun(T) {}\n",
		"spec/a.tla":             "",
	} {
		// The scripts must not find this file.
		text = strings.NewReplacer("ENV", "testenv", "SEEDED", "seeded", "(T)", "(t *testing.T)").Replace(text)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o755))
		require.NoError(t, os.WriteFile(name, []byte(text), 0o644))
	}
	dryRun := strings.NewReplacer(frozen+" "+accessories, "./impl/frozen",
		goTest, "echo skips=$"+testenv.SkipReleaseVariable+" ")
	for name, want := range map[string]string{
		"full-size": "skips=1 -skip " + optionalTests +
			" m/impl/frozen m/fuzz/helper m/fuzz/main m/fuzz/text m/fuzz/value\n",
		"sized": "skips=1 -skip " + optionalTests + " -run " + deepTests +
			"|^(TestMain|TestRun|TestSeeds|size)$ m/fuzz/seeds m/fuzz/short\n",
		"mutants": "skips=1 -run " + deepTests + " m/impl/later m/impl/long\n",
		"release": "skips= -run ^(TestLongCases|TestMutants)$ m/impl/frozen m/impl/later\n",
	} {
		selected, err := selectParts(parts, []string{name})
		require.NoError(t, err)
		output, err := exec.Command("sh", "-ec", dryRun.Replace(selected[0].script)).CombinedOutput()
		require.NoError(t, err, "%s", output)
		assert.Contains(t, string(output), want, name)
	}
}
