//go:build !unix

package transport

func writeNonblocking(uintptr, []byte) int { return 0 }
