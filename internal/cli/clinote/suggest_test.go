package clinote

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/urfave/cli/v3"
)

func TestSuggestsOnlySimilarCommands(t *testing.T) {
	c := &cli.Command{Name: "check", Commands: []*cli.Command{{Name: "run"}, {Name: "replay"}, {Name: "play"}}}
	for typed, want := range map[string]string{
		"rnu": "run", "RUN": "run", "runs": "run", "reply": "replay", "rep": "replay", "plax": "play",
	} {
		assert.Equal(t, " (did you mean 'check "+want+"'?)", Suggest(c, typed), typed)
	}
	for _, typed := range []string{"", "r", "bogus", "run.txt"} {
		assert.Empty(t, Suggest(c, typed), typed)
	}
}
