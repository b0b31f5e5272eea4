package optext

import "fmt"

// This file words the counts in a report on a history, such as how many operations were left out.

// Count formats a number with its noun, such as "1 key" or "2 keys".
func Count(n int, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return fmt.Sprintf("%d %ss", n, thing)
}

// LeftOut returns a note that n operations were ignored, followed by why. It returns nil if n is 0.
func LeftOut(n int, operation, why string) []string {
	if n == 0 {
		return nil
	}
	return []string{"left out: " + Count(n, operation) + why}
}
