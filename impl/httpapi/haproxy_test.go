package httpapi

import (
	"context"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
	"multipaxos/internal/testutil/testenv"
)

// A holdingMember hands over the context of each command, and responds only when that ends.
type holdingMember struct {
	*fakeMember
	calls chan context.Context
}

func (m holdingMember) Invoke(ctx context.Context, _ string) (string, error) {
	m.calls <- ctx
	<-ctx.Done()
	return "", ctx.Err()
}

// startHAProxy runs the manual's configuration with some replacements, and returns its address.
func startHAProxy(t *testing.T, program string, replacements ...string) string {
	text, err := os.ReadFile("../../docs/recipes/haproxy.cfg")
	require.NoError(t, err)
	replacements = append(replacements, "bind :8001", "bind fd@3")
	for i := 0; i < len(replacements); i += 2 {
		require.Contains(t, string(text), replacements[i])
	}
	path := filepath.Join(t.TempDir(), "haproxy.cfg")
	require.NoError(t, os.WriteFile(path, []byte(strings.NewReplacer(replacements...).Replace(string(text))), 0o600))

	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer listener.Close()
	socket, err := listener.File()
	require.NoError(t, err)
	defer socket.Close()

	command := func(flag string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), program, flag, "-n", "100", "-f", path)
		cmd.ExtraFiles = []*os.File{socket}
		return cmd
	}
	output, err := command("-c").CombinedOutput() // only checks the file
	require.NoError(t, err, "%s", output)

	running := command("-db")
	require.NoError(t, running.Start())
	t.Cleanup(func() { _ = running.Wait() }) // The context has killed it.
	return listener.Addr().String()
}

// On a busy machine a health check may fail at any time, so each step repeats until it succeeds.
func TestHAProxyRecipe(t *testing.T) {
	program := testenv.NeedProgram(t, "haproxy")
	for _, scheme := range []string{"https", "http"} {
		t.Run(scheme, func(t *testing.T) {
			options, web := Options{Address: "127.0.0.1:0", Log: discardLog}, &http.Transport{DisableKeepAlives: true}
			replacements := []string{"mode tcp", "mode http", " check-ssl verify none", ""}
			if scheme == "https" {
				ca := newCA(t)
				config, err := ca.write(ca.IssueClient(time.Hour, "shop", transport.Application)).Client("")
				require.NoError(t, err)
				options.TLS, web.TLSClientConfig, replacements = ca.write(ca.Issue("127.0.0.1")), config, nil
			}

			calls := make(chan context.Context, 1)
			var last holdingMember
			for id := paxos.NodeID(1); id <= 3; id++ {
				last = holdingMember{newFake(&echo{}), calls}
				last.status.Self, last.status.Members = id, []paxos.NodeID{id}
				server, err := Open(options, last)
				require.NoError(t, err)
				t.Cleanup(func() { assert.NoError(t, server.Close(context.Background())) })
				replacements = append(replacements, strings.ToLower(id.String())+":8001", server.Addr().String())
			}
			url := scheme + "://" + startHAProxy(t, program, replacements...)
			c := &Client{Endpoints: []string{url}, HTTP: &http.Client{Transport: web}}

			awaitNodes := func(want paxos.Addresses) {
				require.Eventually(t, func() bool {
					var got paxos.Addresses
					for range 6 {
						var s Status
						if c.Send(t.Context(), url, http.MethodGet, "/status", "", nil, &s) != nil {
							return false
						}
						got = got.With(s.Self)
					}
					return got == want
				}, 5*time.Minute, 100*time.Millisecond)
			}
			awaitNodes(paxos.AddressesOf(1, 2, 3))
			require.True(t, c.state().evidence.isBalancer(url))

			// Without the hang-up, the call would end at the server's limit.
			require.Eventually(t, func() bool {
				ctx, hangUp := context.WithCancel(t.Context())
				defer hangUp()
				go func() {
					defer hangUp()
					_ = c.Send(ctx, url, http.MethodPost, "/execute", "", newTextRequest("a"), nil)
				}()
				select {
				case call := <-calls:
					hangUp()
					<-call.Done()
					return call.Err() == context.Canceled
				case <-ctx.Done():
					return false
				}
			}, time.Minute, 10*time.Millisecond)

			last.update(func() { last.status.Leader = 0 })
			awaitNodes(paxos.AddressesOf(1, 2))
		})
	}
}
