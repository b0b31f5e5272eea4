//go:build !unix

package fdlimit

func files() int { return unlimited }
