// Package door is an implementation detail that forwards to package httpapi, which had this name.
//
// Deprecated: Use multipaxos/impl/httpapi.
package door

import (
	"log/slog"
	"net/http"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// These are the types of package httpapi.
type (
	Client  = httpapi.Client
	Door    = httpapi.Server
	Member  = httpapi.Member
	Options = httpapi.Options
	Refusal = httpapi.Refusal
	Server  = httpapi.Server
	State   = httpapi.State
	Status  = httpapi.Status
)

// EventLoopBlocked calls [httpapi.EventLoopBlocked].
func EventLoopBlocked(s member.Status) bool { return httpapi.EventLoopBlocked(s) }

// Stands calls [httpapi.EventLoopBlocked].
func Stands(s member.Status) bool { return httpapi.EventLoopBlocked(s) }

// Handler calls [httpapi.Handler].
func Handler(m Member, log *slog.Logger) http.Handler { return httpapi.Handler(m, log) }

// Hex calls [httpapi.Hex].
func Hex(disk paxos.DiskID) string { return httpapi.Hex(disk) }

// Open calls [httpapi.Open].
func Open(o Options, m Member) (*Server, error) { return httpapi.Open(o, m) }

// StatusOf calls [httpapi.StatusOf].
func StatusOf(s member.Status) Status { return httpapi.StatusOf(s) }

// Unready calls [httpapi.Unready].
func Unready(s member.Status) string { return httpapi.Unready(s) }
