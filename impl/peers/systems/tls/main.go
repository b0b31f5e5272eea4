// Program tls measures this project's member with mutual TLS between the nodes, beside systems that
// do not encrypt. The flag -tls of program peers makes all of them encrypt instead.
package main

import (
	"multipaxos/impl/peers/cluster"
	"multipaxos/impl/peers/internal/certificates"
	"multipaxos/impl/peers/systems/internal/library"
)

func main() {
	cluster.Main(cluster.System{Name: "multipaxos with TLS", Prepare: certificates.Write, Start: start})
}

func start(o cluster.Options) (cluster.Node, error) {
	o.TLS = cluster.TLSFilesOf(o.Shared, o.ID)
	return library.Start(o)
}
