//go:build !unix

package accept

func descriptors() int { return unlimited }
