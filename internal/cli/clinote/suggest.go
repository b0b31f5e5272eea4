package clinote

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v3"

	"multipaxos/internal/text/spelling"
)

// Suggest returns " (did you mean 'COMMAND'?)" for the subcommand of c that typed resembles most,
// or "" if it resembles none. cli.SuggestCommand would name one for nearly any word.
func Suggest(c *cli.Command, typed string) string {
	typed = strings.ToLower(typed)
	best, least := "", min(2, len(typed)/3)+1
	for _, sub := range c.Commands {
		d := spelling.Distance(typed, sub.Name)
		if len(typed) >= 3 && strings.HasPrefix(sub.Name, typed) {
			d = min(d, 1)
		}
		if d < least {
			best, least = sub.Name, d
		}
	}
	if best == "" {
		return ""
	}
	return fmt.Sprintf(" (did you mean '%s %s'?)", c.FullName(), best)
}
