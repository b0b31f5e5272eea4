// Package shell writes commands that a user can paste into a POSIX shell.
package shell

import "strings"

// Quote returns the text as one word. Text that needs no quotes stays as it is.
func Quote(text string) string {
	if text != "" &&
		strings.Trim(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./:=,+@%-") == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
