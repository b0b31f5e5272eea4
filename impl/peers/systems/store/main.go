// Program store measures overwrites with this project's member, whose state is a member.Store on
// bbolt. It uses sessions, and the member sizes the transactions.
package main

import (
	"multipaxos/impl/batch"
	"multipaxos/impl/member"
	"multipaxos/impl/peers/cluster"
	"multipaxos/impl/peers/systems/internal/library"
	"multipaxos/impl/peers/systems/internal/table"
)

func main() { cluster.Main(cluster.System{Name: "multipaxos", Start: start, WritesOnly: true}) }

func start(o cluster.Options) (cluster.Node, error) {
	options := library.Options(o)
	options.Store = open
	return library.StartMember(options)
}

type store struct{ *table.Table }

func open(dir string) (member.Store, error) {
	t, err := table.Open(dir)
	return store{t}, err
}

func (s store) Apply(command string) string {
	if err := s.Put([]byte(command)); err != nil {
		member.Halt(err)
	}
	return ""
}

func (s store) View() (batch.View, error) { return s.Snapshot() }
