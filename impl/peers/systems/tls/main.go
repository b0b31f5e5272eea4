// Program tls measures this project's member with mutual TLS between the nodes. No other system
// encrypts.
package main

import (
	"errors"
	"os"
	"path/filepath"

	"multipaxos/impl/paxos"
	"multipaxos/impl/peers/cluster"
	"multipaxos/impl/peers/systems/internal/library"
	"multipaxos/impl/transport"
)

func main() {
	cluster.Main(cluster.System{Name: "multipaxos with TLS", Prepare: writeCertificates, Start: start})
}

func start(o cluster.Options) (cluster.Node, error) {
	return library.Start(o, filesOf(o.Shared, paxos.Address(o.ID)))
}

func filesOf(dir string, node paxos.Address) *transport.Files {
	name := filepath.Join(dir, node.String())
	return &transport.Files{CA: filepath.Join(dir, "ca.pem"), Cert: name + ".pem", Key: name + ".key"}
}

func writeCertificates(dir string) error {
	authority, ca, _, err := transport.NewAuthority(library.ClusterName)
	if err != nil {
		return err
	}
	for _, node := range []paxos.Address{1, 2, 3} {
		cert, key, err := authority.Issue(transport.MemberName(library.ClusterName, node))
		if err != nil {
			return err
		}
		f := filesOf(dir, node)
		err = errors.Join(os.WriteFile(f.CA, ca, 0o600), os.WriteFile(f.Cert, cert, 0o600), os.WriteFile(f.Key, key, 0o600))
		if err != nil {
			return err
		}
	}
	return nil
}
