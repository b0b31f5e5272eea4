// Package transport carries frames between the members of a cluster over TCP, optionally with
// mutual TLS. The caller defines what a frame contains. Programs that use package member need only
// [Options], [Files] and, to issue certificates, [Authority].
//
// Delivery is best effort. A frame is dropped if there is no connection or the send queue is full,
// and the protocol above retransmits. [Transport.Send] never blocks on the network.
//
// Each member dials every other member twice and sends only on the connections that it dialed. One
// carries small frames and the other bulk frames such as snapshot chunks, so that heartbeats never
// queue behind bulk data. A connection begins with a handshake:
//
//	dialer    "mpaxos" version   frame {"cluster": "bank", "config": 1, "from": "N1",
//	                                    "at": "127.0.0.1:7001", "to": "N2", "bulk": false,
//	                                    "alive_every_ms": 333, "frames": 1,
//	                                    "process": "9", "disk": "5", "voted": 70}
//	listener  "mpaxos" version   frame {"refused": "", "at": "127.0.0.1:7002", "alive_every_ms": 333,
//	                                    "process": "3", "disk": "6", "voted": 70}
//
// The dialer then sends frames, each as length, CRC32C and payload. A listener that rejects a
// dialer or a frame sends the reason, and both sides log it. Both sides send heartbeats: the dialer
// an empty frame, the listener its handshake reply. A dialer that receives nothing for
// Options.Silence reconnects, and the listener keeps only the newest connection. On Linux, it also
// reconnects if small frames stay unacknowledged for that long.
//
// A node may join without being listed in the options of the running members. A transport accepts
// any node whose handshake names the cluster, and dials the address given in that handshake. A node
// that has moved is also dialed at the address from [Transport.SetAddress]. Once a node belongs to
// a cluster, its handshakes and heartbeats have a "cluster_id", and nodes with another one are
// rejected. Of several processes with one node ID, only one is admitted; see Options.Voters.
//
// Without TLS, a transport uses only loopback addresses unless Options.Open is set. With TLS, both
// sides present a certificate that the cluster's authority issued for their [MemberName].
package transport
