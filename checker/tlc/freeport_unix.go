//go:build unix

package tlc

import (
	"os"
	"syscall"
)

// freePort returns an unused port on the loopback interface. It avoids package net, because the
// fuzz targets depend on this package, and the fuzzer would have to compile and instrument net.
func freePort() (int, error) {
	// A child that another goroutine starts must not inherit the socket, and so keep the port.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()

	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return 0, os.NewSyscallError("socket", err)
	}
	defer syscall.Close(socket)

	if err := syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		return 0, os.NewSyscallError("bind", err)
	}
	address, err := syscall.Getsockname(socket)
	if err != nil {
		return 0, os.NewSyscallError("getsockname", err)
	}
	return address.(*syscall.SockaddrInet4).Port, nil
}
