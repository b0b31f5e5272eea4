// Code generated from the roles in impl/paxos by go generate; DO NOT EDIT.

package explore

import (
	"multipaxos/impl/paxos"
)

// newFields encodes the fields of a role that encode.go does not.
func (e *encoder) newFields(role paxos.Role) {
}
