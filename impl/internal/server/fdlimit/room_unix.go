//go:build unix

package fdlimit

import "syscall"

func files() int {
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) != nil || uint64(limit.Cur) > unlimited {
		return unlimited
	}
	return int(limit.Cur)
}
