package suspect

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestFramesLieBetweenPanicAndSimulator(t *testing.T) {
	call := func(function, at string) string { return function + "\n\t/my dir/" + at + "\n" }
	stack := "goroutine 7 [running]:\n" +
		call("runtime/debug.Stack()", "stack.go:26 +0x5e") +
		call(module+"impl/sim.(*world).reportPanic(0xc0)", "sim.go:382 +0x85") +
		call("panic({0x9a?, 0xe6?})", "panic.go:860 +0x13a") +
		call(module+"impl/paxos.panicf(...)", "node.go:246") +
		call("slices.Insert[...]({0x0, 0x1}, 0x2)", "slices.go:136 +0x1") +
		call(module+"impl/paxos.(*Slots[...]).Get(...)", "slots.go:9") +
		call(module+"impl/sim.(*world).deliver(0xc0)", "network.go:97 +0x2")
	assert.Equal(t, []Frame{{"Insert", "slices/slices.go", 136}, {"(*Slots).Get", "impl/paxos/slots.go", 9}},
		Frames(stack))
	assert.Empty(t, Frames(""))
}
