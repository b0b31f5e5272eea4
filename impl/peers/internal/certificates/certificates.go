// Package certificates issues the nodes' certificates, so that all systems use the same kind of key.
package certificates

import (
	"errors"
	"os"

	"multipaxos/impl/paxos"
	"multipaxos/impl/peers/cluster"
	"multipaxos/impl/transport"
)

// Write creates the files that cluster.TLSFilesOf names.
func Write(shared string) error {
	authority, ca, _, err := transport.NewAuthority(cluster.Name)
	if err = errors.Join(err, os.MkdirAll(shared, 0o755)); err != nil {
		return err
	}
	for _, node := range []paxos.NodeID{1, 2, 3} {
		cert, key, err := authority.Issue(transport.MemberName(cluster.Name, node), "127.0.0.1")
		if err != nil {
			return err
		}
		f := cluster.TLSFilesOf(shared, int(node))
		err = errors.Join(os.WriteFile(f.CA, ca, 0o600), os.WriteFile(f.Cert, cert, 0o600), os.WriteFile(f.Key, key, 0o600))
		if err != nil {
			return err
		}
	}
	return nil
}
