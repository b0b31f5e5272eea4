package fence

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"multipaxos/impl/internal/server/layer"
	"multipaxos/impl/paxos"
)

// A leader begins an epoch with its fencing token, and each of its writes names that epoch. Once
// the next epoch has begun, no write of an earlier one is applied. The token alone would not do: a
// write that has timed out could then be applied after later writes of the same leader.
//
// The token keeps a deposed leader from ending its successor's epoch. A restored cluster gets a
// generation above that of the stored token, so the stored token never keeps its leaders out.

// Wrap adds the fence to a state machine. Use the result as member.Options.Machine on every node,
// with any wrapper of your own inside it. With Options.Store, member.Start fails with an error.
//
// The machine keeps its optional methods, its existing data opens, and it sees nothing of the fence.
// Its own commands, queries and snapshots must not begin with "\x00recipe:". The member
// refuses a command that the fence would take for its own, with member.ErrReservedPrefix.
func Wrap(machine func() paxos.StateMachine) func() paxos.StateMachine {
	return layer.Wrap(machine, layer.FencePrefix, apply)
}

// apply executes "begin TOKEN" or "EPOCH COMMAND". The output begins with a plus sign, or is empty
// if the command is rejected. This is a stored format: see package layer.
func apply(f *layer.FenceState, inner paxos.StateMachine, command string) string {
	var token paxos.Ballot
	switch first, rest, _ := strings.Cut(command, " "); {
	case first == strconv.FormatUint(f.Epoch, 10):
		return "+" + inner.Apply(rest)
	case first == "begin" && json.Unmarshal([]byte(rest), &token) == nil && !token.Less(f.Token):
		f.Token = token
		f.Epoch++
		return fmt.Sprint("+", f.Epoch)
	}
	return ""
}
