package httpapi

import (
	"context"
	"net/http"
	"testing"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// A laterMember is not one of the initial members.
type laterMember struct{ *fakeMember }

func (laterMember) Bootstrap(context.Context, ...paxos.NodeID) error { return member.ErrNoMember }

// Only this status makes the client try the next node.
func TestInitAtALaterMemberIsMisdirected(t *testing.T) {
	withEnv(t, func(t *testing.T, e *env) {
		e.do(e.serve(laterMember{newBank()}), "POST /init").expect(t, http.StatusMisdirectedRequest, "no such member")
	})
}
