// Package netns builds a private network of Linux network namespaces, and drops packets between its
// hosts with nftables.
//
// Every device, address and rule is created inside one of the new namespaces. None of them has a
// link to the machine's own network, whose configuration is neither read nor changed.
package netns

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
)

// A Network is a set of hosts on one bridge.
type Network struct {
	// Hub holds the bridge. It reaches every host, whatever is dropped between them.
	Hub *Namespace
	// Hosts holds the hosts. The IP address of Hosts[i] is Address(i).
	Hosts []*Namespace

	closeOnce sync.Once
}

// The addresses are from a range that RFC 5737 reserves, and that no real network routes.
const hubAddress = "192.0.2.254"

// Address returns the IP address of a host.
func Address(host int) string { return fmt.Sprintf("192.0.2.%d", host+1) }

// Available returns nil if this process can build a Network, and otherwise what it lacks.
func Available(ctx context.Context) error {
	for _, tool := range []struct{ program, pkg string }{{"ip", "iproute2"}, {"nft", "nftables"}} {
		if _, err := exec.LookPath(tool.program); err != nil {
			return fmt.Errorf("%s not found: install %s and put it on PATH", tool.program, tool.pkg)
		}
	}

	n, err := New(ctx, 1)
	if err != nil {
		return err
	}
	defer n.Close()
	return n.SetDrops(ctx, []Drop{{Port: 1}}) // The kernel may lack nftables.
}

// New builds a network of up to 253 hosts in which all links work.
func New(ctx context.Context, hosts int) (*Network, error) {
	hub, err := newNamespace()
	if err != nil {
		return nil, err
	}
	n := &Network{Hub: hub}
	if err := n.build(ctx, hosts); err != nil {
		n.Close()
		return nil, err
	}
	return n, nil
}

func (n *Network) build(ctx context.Context, hosts int) error {
	hubSetup := "link add hub type bridge\n" + bringUp("hub", hubAddress)
	for i := range hosts {
		host, err := newNamespace()
		if err != nil {
			return err
		}
		n.Hosts = append(n.Hosts, host)
		hubSetup += fmt.Sprintf("link add port%d up master hub type veth peer name eth0 netns %d\n", i, host.thread)
	}
	if _, err := n.Hub.run(ctx, hubSetup, "ip", "-batch", "-"); err != nil {
		return err
	}

	for i, host := range n.Hosts {
		if _, err := host.run(ctx, bringUp("eth0", Address(i)), "ip", "-batch", "-"); err != nil {
			return err
		}
	}
	return nil
}

// bringUp returns the commands of ip(8) that give a namespace its address.
func bringUp(device, address string) string {
	return fmt.Sprintf("link set dev lo up\naddress add %s/24 dev %s\nlink set dev %[2]s up\n", address, device)
}

// Close releases the namespaces. Each is removed when its last process and socket are gone.
func (n *Network) Close() {
	n.closeOnce.Do(func() {
		close(n.Hub.closed)
		for _, host := range n.Hosts {
			close(host.closed)
		}
	})
}

// A Drop discards the packets from one host to another. They vanish on arrival, so the sender gets
// no error, no reset and no ICMP message.
type Drop struct {
	From, To int
	// Port, unless it is 0, limits the drop to one TCP port of To. From then cannot use connections
	// that it opens to that port, while those that To opens still work.
	Port int
}

// ruleset replaces a host's table in one transaction. Deleting a table requires that it exists.
const ruleset = `add table ip faults
delete table ip faults
table ip faults {
	chain input {
		type filter hook input priority 0;
		%s
	}
}
`

// SetDrops replaces all drops, at one host after another. Without any, all links work again.
func (n *Network) SetDrops(ctx context.Context, drops []Drop) error {
	rules := make([][]string, len(n.Hosts))
	for _, d := range drops {
		match := "ip saddr " + Address(d.From)
		if d.Port != 0 {
			match += fmt.Sprintf(" tcp dport %d", d.Port)
		}
		rules[d.To] = append(rules[d.To], match+" counter drop")
	}
	for i, host := range n.Hosts {
		if _, err := host.run(ctx, fmt.Sprintf(ruleset, strings.Join(rules[i], "\n")), "nft", "-f", "-"); err != nil {
			return err
		}
	}
	return nil
}

var packetCounter = regexp.MustCompile(`counter packets (\d+)`)

// Dropped returns the number of packets that the last call of SetDrops has discarded so far.
func (n *Network) Dropped(ctx context.Context) (packets int, err error) {
	for _, host := range n.Hosts {
		listing, err := host.run(ctx, "", "nft", "list", "ruleset")
		if err != nil {
			return 0, err
		}
		for _, match := range packetCounter.FindAllSubmatch(listing, -1) {
			count, err := strconv.Atoi(string(match[1]))
			if err != nil {
				return 0, err
			}
			packets += count
		}
	}
	return packets, nil
}
