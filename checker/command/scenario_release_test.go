package command

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestScenarioOfEarlierReleaseRunsUnderTodaysRules(t *testing.T) {
	const restart = "\nbootstrap\ncrash N1\nstart N1\nexpect N1 Replica leader="
	for commands, want := range map[string]int{
		"cluster 3 release=10" + restart + "N2": 0,
		"cluster 3 release=10" + restart + "N1": 2,
		"cluster 3 release=15" + restart + "N1": 1,
		"cluster 3" + restart + "N1":            1,
	} {
		inScenario(t, commands)
		code, _, stderr := check(t, "play", "mine.txt")
		assert.Equal(t, want, code, commands)
		if want == 2 {
			assert.Regexp(t, `^check: mine.txt:7: .*check of commit c3de2df7 can play it.*\n$`, stderr)
		}
	}
}
