package nodes_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/nodes"
)

// A talker sends numbered messages to its peer. It records what it sends and receives, with a bar
// for each new connection.
type talker struct {
	id, count      int
	sent, received string
}

func (n *talker) Do(order string, out *nodes.Out) bool {
	if order != "send" {
		n.sent, n.received = n.sent+"|", n.received+"|"
		return true
	}
	n.count++
	n.sent += fmt.Sprint(n.count)
	out.Send(3-n.id, fmt.Sprint(n.count))
	return true
}

func (n *talker) Receive(_ int, message string, _ *nodes.Out) bool {
	n.received += message
	return true
}

func (n *talker) Status() nodes.Status { return nodes.Status{} }

// prefixes checks that each connection has delivered a prefix of what was sent on one connection,
// and that connections do not overtake each other.
func prefixes(all []nodes.Node) error {
	for i, n := range all {
		sent := strings.Split(all[1-i].(*talker).sent, "|")
		for received := range strings.SplitSeq(n.(*talker).received, "|") {
			if received == "" {
				continue
			}
			for len(sent) > 0 && !strings.HasPrefix(sent[0], received) {
				sent = sent[1:]
			}
			if len(sent) == 0 {
				return errors.New("a connection delivers what was not sent on it")
			}
			sent = sent[1:]
		}
	}
	return nil
}

func talkers(may ...string) model {
	return model{Size: 2, TCP: true, May: may, Invariant: prefixes,
		New: func(id int) nodes.Node { return &talker{id: id} }}
}

func TestConnectionLosesAnySuffix(t *testing.T) {
	for _, breaks := range []string{"N1 reconnect N2", "N2 reconnect N1", "N1 crash", "N2 crash"} {
		m := talkers("N1 send", "N1 send", "N1 send", breaks)
		m.Sometimes = map[string]func([]nodes.Node) bool{}
		for _, want := range []string{"|3", "1|3", "12|3"} {
			m.Sometimes[want] = func(all []nodes.Node) bool {
				return all[0].(*talker).sent == "12|3" && all[1].(*talker).received == want
			}
		}
		out, err := explore(t, m)
		require.NoError(t, err)
		require.True(t, out.OK(), out.Violation)
	}
}

// However the ends break it, the connection recovers, and then delivers in both directions.
func TestConnectionRecovers(t *testing.T) {
	m := talkers("N1 send", "N2 send", "N1 reconnect N2", "N2 reconnect N1")
	m.Crashes, m.Timeouts = 1, list{"N1 send", "N2 send"}
	m.Recoverable = map[string]func([]nodes.Node) bool{"both hear the last message": func(all []nodes.Node) bool {
		return strings.HasSuffix(all[0].(*talker).received, "2") && strings.HasSuffix(all[1].(*talker).received, "2")
	}}
	out, err := explore(t, m)
	require.NoError(t, err)
	require.True(t, out.OK(), out.Violation)

	m = talkers("N1 send", "N1 send", "N1 send", "N2 send", "N2 send", "N2 send")
	m.Often, m.Crashes = list{"reconnect N1", "reconnect N2"}, 2
	out, err = search(t, m, 200)
	require.NoError(t, err)
	require.Empty(t, out.Violation)
}

// Chain replication is correct on FIFO links, but needs to repeat entries after a reconnection.
func TestReconnectionBreaksChainReplication(t *testing.T) {
	m := model{Size: 2, TCP: true, Often: list{"write *", "reconnect N2"}}
	m.New = toys(func(n *toy[int], in string, out *nodes.Out) bool {
		name, isWrite := strings.CutPrefix(in, "write ")
		if strings.HasPrefix(in, "reconnect") || isWrite && n.id != 1 {
			return !isWrite
		}
		n.status.Log, n.status.Commit = append(n.status.Log, nodes.Entry{Data: name}), n.status.Commit+1
		if isWrite {
			out.Send(2, name)
		}
		return true
	})
	out, err := search(t, m, 100)
	require.NoError(t, err)
	require.Contains(t, out.Violation, "state machine safety")
	require.Len(t, out.Run.Steps, 5, "two writes, the reconnection, its message, and the second write's")
}
