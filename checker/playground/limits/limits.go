// Package limits has the size of the largest run that the playground plays.
//
// The page and package recorded share nothing else. If the page imported that package, it would
// have to compile the checker of histories and Go's templates for WebAssembly.
package limits

// The limits keep the picture legible, and the page responsive.
const (
	Nodes = 7
	Moves = 5000
)
