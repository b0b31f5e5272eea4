package door

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
	"multipaxos/internal/room"
)

// Limits of a request.
const (
	patience   = 10 * time.Second            // for the cluster to answer
	maxRequest = 6*member.MaxCommand + 4<<10 // JSON may need six bytes for one
)

// Member is the part of a *member.Member that a door needs.
type Member interface {
	Invoke(ctx context.Context, input string) (output string, err error)
	Execute(ctx context.Context, command batch.Command) (output string, err error)
	Snapshot(ctx context.Context) (state string, err error)
	Status() member.Status
	Remove(ctx context.Context, a paxos.Address) error
}

// Options configure a Door.
type Options struct {
	Address string           // host:port to listen on
	TLS     *transport.Files // certificates; nil means plain HTTP
	// Open accepts requests from anyone who can reach the door. Otherwise, a door without TLS
	// listens on this machine only, and a door with TLS requires a client certificate of the
	// cluster's authority, except for /healthz, /healthz/live and /metrics.
	Open bool
	// MaxConnections is the greatest number of client connections. To accept one more, the door
	// closes the connection that has been idle for longest. 0 means half of the process's limit of
	// open files: the other half is for the member's disk and peers.
	MaxConnections int
	Log            *slog.Logger // nil means slog.Default()
	// Listener, if set, is used instead of Address. Close closes it.
	Listener net.Listener
}

// Door serves a member's clients.
type Door struct {
	server   http.Server
	listener net.Listener
	ended    chan struct{}
}

// Open starts to serve.
func Open(o Options, m Member) (*Door, error) {
	if o.Listener != nil {
		o.Address = o.Listener.Addr().String()
	}
	if err := transport.CheckAddress(o.Address, o.TLS != nil, o.Open); err != nil {
		return nil, fmt.Errorf("door: %w", err)
	}
	log := o.Log
	if log == nil {
		log = slog.Default()
	}
	if o.MaxConnections < 0 {
		return nil, fmt.Errorf("door: want at least 0 connections, found %d", o.MaxConnections)
	}
	listener := o.Listener
	if listener == nil {
		var err error
		if listener, err = transport.Listen(o.Address, log); err != nil {
			return nil, fmt.Errorf("door: %w", err)
		}
	}
	if o.TLS != nil {
		config, err := certificates(o)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("door: %w", err), listener.Close())
		}
		listener = tls.NewListener(listener, config)
	}
	clients := newCrowd(cmp.Or(o.MaxConnections, room.ForClients()))
	d := &Door{listener: listener, ended: make(chan struct{})}
	d.server = http.Server{
		Handler:           (&handler{member: m, log: log, open: o.Open, files: o.TLS}).serve(),
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       patience,
		WriteTimeout:      3 * patience,
		IdleTimeout:       2 * time.Hour, // longer than proxies keep idle connections, so they use no closed one
		MaxHeaderBytes:    16 << 10,
		ConnState:         clients.note,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelWarn),
	}
	d.server.RegisterOnShutdown(clients.close)
	go func() {
		defer close(d.ended)
		if err := d.server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			log.Error("door closed", "error", err)
		}
	}()
	return d, nil
}

// certificates returns a configuration that asks clients for certificates but accepts clients
// without one. The handler refuses these where they need one.
func certificates(o Options) (*tls.Config, error) {
	config, err := o.TLS.Server(!o.Open)
	if err != nil || o.Open {
		return config, err
	}
	read := config.GetConfigForClient
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		c, err := read(hello)
		if err == nil {
			c.ClientAuth = tls.VerifyClientCertIfGiven
		}
		return c, err
	}
	return config, nil
}

// Addr is the address that the door listens on.
func (d *Door) Addr() net.Addr { return d.listener.Addr() }

// Close refuses new requests, and waits until the present ones or ctx end.
func (d *Door) Close(ctx context.Context) error {
	err := d.server.Shutdown(ctx)
	if err != nil {
		err = errors.Join(err, d.server.Close())
	}
	<-d.ended
	return err
}
