// Package shell writes commands that a user can paste into a POSIX shell, or into zsh.
package shell

import "strings"

const plainCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./:=,+@%-"

// Quote returns the text as one word. Text that needs no quotes stays as it is.
func Quote(text string) string {
	isPlain := text != "" && strings.Trim(text, plainCharacters) == ""
	if isPlain && text[0] != '=' { // zsh replaces =name by the path of the program name.
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
