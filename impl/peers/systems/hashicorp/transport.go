package main

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"os"
	"time"

	"github.com/hashicorp/raft"

	"multipaxos/impl/peers/cluster"
)

func newTransport(o cluster.Options) (raft.Transport, error) {
	const pooledConnections, timeout = 3, 10 * time.Second
	if o.TLS == nil {
		return raft.NewTCPTransport(o.Peers[o.ID-1], nil, pooledConnections, timeout, os.Stderr)
	}

	cert, err := tls.LoadX509KeyPair(o.TLS.Cert, o.TLS.Key)
	if err != nil {
		return nil, err
	}
	ca, err := os.ReadFile(o.TLS.CA)
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	config := &tls.Config{Certificates: []tls.Certificate{cert}, RootCAs: roots, ClientCAs: roots,
		ClientAuth: tls.RequireAndVerifyClientCert}
	l, err := tls.Listen("tcp", o.Peers[o.ID-1], config)
	if err != nil {
		return nil, err
	}
	return raft.NewNetworkTransport(tlsStreams{l, config}, pooledConnections, timeout, os.Stderr), nil
}

// tlsStreams is a raft.StreamLayer with mutual TLS.
type tlsStreams struct {
	net.Listener
	config *tls.Config
}

func (s tlsStreams) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	return tls.DialWithDialer(&net.Dialer{Timeout: timeout}, "tcp", string(address), s.config)
}
