package command

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
	"multipaxos/internal/cli/clinote"
	"multipaxos/internal/cli/flags"
	"multipaxos/internal/system/atomicfile"
	"multipaxos/internal/system/ospath"
	"multipaxos/internal/system/pki"
	"multipaxos/internal/text/textfile"
)

const (
	day     = 24 * time.Hour
	maxDays = 36500

	// defaultClient names the administrator's certificate that the commands use without --client.
	defaultClient = "client"
)

func keysCommand() *cli.Command {
	return &cli.Command{
		Name:  "keys",
		Usage: "create, renew or revoke the teller's key and, with tls = true, the certificates",
		Description: `The command keeps existing files. It replaces a certificate only if that expires within 30 days,
lacks a configured host or a client's role, is revoked, or comes from another authority. It never
replaces the teller's key, which signs the bank's deposits.

A node needs teller.pub, ca.pem, and its own certificate and key. Keep the other keys away from
the nodes: teller.key signs deposits, ca.key issues certificates, and client.key with client.pem
gives an administrator's access.

After --revoke or --renew, copy ca.pem to every node. No restart is needed. ca.pem includes the
revocation list, which Java cannot read, so give such clients trust.pem, which omits the list.`,
		Flags: []cli.Flag{
			configFlag(),
			&cli.StringSliceFlag{Name: "client",
				Usage: "issue clients/NAME.pem for an application, which cannot administer the cluster"},
			&cli.StringSliceFlag{Name: "admin", Usage: "issue clients/NAME.pem for an administrator"},
			&cli.StringSliceFlag{Name: "revoke",
				Usage: "revoke the certificate of a named client, a node, 'client' or a PEM file, and its predecessors"},
			&cli.BoolFlag{Name: "renew", Usage: "extend the authority, and replace all other certificates"},
			&flags.Int{Name: "days", Value: int(transport.Lifetime / day),
				Usage: "validity of new certificates; macOS and iOS accept at most 825"},
		},
		Action: action(runKeys),
	}
}

var clientName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)

func runKeys(_ context.Context, c *cli.Command) error {
	config, err := readConfig(c.String("config"))
	if err != nil {
		return err
	}
	if days := c.Int("days"); days < 1 || days > maxDays {
		return fmt.Errorf("--days: %d is not between 1 and %d", days, maxDays)
	}
	clients := map[string]transport.Role{}
	for flag, role := range map[string]transport.Role{"client": transport.Application, "admin": transport.Admin} {
		for _, name := range c.StringSlice(flag) {
			if !clientName.MatchString(name) || name == defaultClient {
				return fmt.Errorf("--%s: invalid name %q: use up to 63 of a-z, 0-9, ., _ and -, but not %q",
					flag, name, defaultClient)
			}
			if other, ok := clients[name]; ok && other != role {
				return fmt.Errorf("%q is named by both --client and --admin", name)
			}
			clients[name] = role
		}
	}
	if !config.TLS && len(clients)+len(c.StringSlice("revoke")) > 0 {
		return errors.New("--client, --admin and --revoke require tls = true")
	}
	k := &keyWriter{config: config, out: c.Root().Writer, renew: c.Bool("renew"),
		lifetime: time.Duration(c.Int("days")) * day}
	if err := makeIgnoredDir(k.Keys, 0o700); err != nil {
		return err
	}
	if k.Machine == bankMachine {
		if err := k.ensureTeller(); err != nil {
			return err
		}
	}
	if !k.TLS {
		clinote.NoEffect(c, "without tls = true", "renew", "days")
		return nil
	}
	return k.ensureCertificates(clients, c.StringSlice("revoke"))
}

// certificates returns the files of a node, of defaultClient, or of "ca".
func (c *config) certificates(name string) *transport.Files {
	return &transport.Files{
		CA:   ospath.Join(c.Keys, "ca.pem"),
		Cert: ospath.Join(c.Keys, name+".pem"),
		Key:  ospath.Join(c.Keys, name+".key"),
	}
}

// clientCertificates returns the files of a named client.
func (c *config) clientCertificates(name string) *transport.Files {
	return c.certificates(ospath.Join("clients", name))
}

// replacedCertificates returns the file that collects the predecessors of a certificate. They stay
// valid until they expire, so a revocation must include them.
func replacedCertificates(files *transport.Files) string {
	return ospath.Join(ospath.Dir(files.Cert), "replaced", filepath.Base(files.Cert))
}

// certificateHosts returns the names under which peers and clients reach a node.
func (c *config) certificateHosts(a paxos.Address) []string {
	hosts := []string{transport.MemberName(c.Cluster, a), "localhost", "127.0.0.1", "::1"}
	for _, address := range []string{c.Nodes[a].Address, c.Nodes[a].HTTP} {
		if host, _, _ := net.SplitHostPort(address); host != "" && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return append(hosts, c.Hosts...)
}

// A keyWriter brings the keys directory up to date.
type keyWriter struct {
	*config
	out       io.Writer
	renew     bool
	lifetime  time.Duration
	authority *transport.Authority // nil if ca.key is not on this machine
	trusted   *pki.Bundle          // ca.pem, after the revocations
	outdated  int                  // certificates that needed the authority to replace them
}

func (k *keyWriter) ensureCertificates(clients map[string]transport.Role, revoke []string) error {
	if err := k.ensureAuthority(); err != nil {
		return err
	}
	if err := k.ensureTrustFile(); err != nil {
		return err
	}
	err := k.revoke(revoke)
	if err == nil {
		k.trusted, err = pki.Read(k.certificates("ca").Cert)
	}
	if err != nil {
		return err
	}

	if err := k.ensureForHosts(defaultClient, "client."+k.Cluster); err != nil {
		return err
	}
	for _, a := range k.nodes() {
		if err := k.ensureForHosts(a.String(), k.certificateHosts(a)...); err != nil {
			return err
		}
	}
	if err := k.addExistingClients(clients); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(clients)) {
		if err := k.ensure(k.clientCertificates(name), nil, func() (cert, key []byte, err error) {
			return k.authority.IssueClient(k.lifetime, name, clients[name])
		}); err != nil {
			return err
		}
	}
	if k.outdated > 0 {
		return fmt.Errorf("cannot replace %d certificates: %w", k.outdated, errNoAuthorityKey)
	}
	return nil
}

// ensureTrustFile writes trust.pem, which has the certificates of ca.pem without its revocation
// lists. The lists stay in ca.pem because nodes of every release, and the scripts that deploy them,
// expect them there.
func (k *keyWriter) ensureTrustFile() error {
	ca, err := pki.Read(k.certificates("ca").Cert)
	if err != nil {
		return err
	}
	path, want := k.certificates("trust").Cert, (&pki.Bundle{Certs: ca.Certs}).PEM()
	if got, err := os.ReadFile(path); err == nil && bytes.Equal(got, want) {
		k.report("kept", "", path)
		return nil
	}
	return k.writePublic(path, want, "")
}

// ensureAuthority creates or loads the authority, and extends it if necessary.
func (k *keyWriter) ensureAuthority() error {
	ca := k.certificates("ca")
	switch hasCert, hasKey := exists(ca.Cert), exists(ca.Key); {
	case !hasCert && hasKey:
		return fmt.Errorf("%s is missing: copy it from a node, or remove %s to create a new authority", ca.Cert, ca.Key)
	case !hasCert:
		authority, cert, key, err := transport.NewAuthority(k.Cluster)
		if k.authority = authority; err != nil {
			return err
		}
		return k.writePair(ca.Cert, ca.Key, cert, key, "")
	case !hasKey:
		k.report("kept", "", ca.Cert)
		return nil
	}
	cert, certErr := os.ReadFile(ca.Cert)
	key, keyErr := os.ReadFile(ca.Key)
	err := errors.Join(certErr, keyErr)
	if err == nil {
		k.authority, err = transport.ReadAuthority(cert, key)
	}
	if err != nil {
		return fmt.Errorf("%s, %s: %w", ca.Cert, ca.Key, err)
	}
	expiring := time.Until(k.authority.Expiry()) < transport.Soon
	if !k.renew && !expiring {
		k.report("kept", "", ca.Cert, ca.Key)
		return nil
	}
	switch cert, err = k.authority.Renew(max(k.lifetime, transport.Lifetime)); {
	case err == nil:
		return k.writePublic(ca.Cert, cert, "renewed with the same key")
	case expiring:
		return fmt.Errorf("%s expires on %s: %w", ca.Cert, k.authority.Expiry().Format(time.DateOnly), err)
	}
	k.report("kept", err.Error(), ca.Cert, ca.Key)
	return nil
}

var errNoAuthorityKey = errors.New("ca.key is missing: run this command where it is")

// addExistingClients adds the named clients in the keys directory, so that they are renewed too. A
// client whose certificate was revoked through a file stays revoked.
func (k *keyWriter) addExistingClients(clients map[string]transport.Role) error {
	entries, err := os.ReadDir(ospath.Join(k.Keys, "clients"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, entry := range entries {
		name, ok := strings.CutSuffix(entry.Name(), ".pem")
		if !ok {
			continue
		}
		chain, err := pki.Read(k.clientCertificates(name).Cert)
		if err != nil {
			return err
		}
		role := transport.Application
		if pki.IsAdmin(chain.Certs[0]) {
			role = transport.Admin
		}
		switch requested, ok := clients[name]; {
		case k.trusted.CheckRevoked(chain.Certs...) != nil:
		case !pki.HasRole(chain.Certs[0]): // Only the operator knows which role it should get.
			if !ok {
				k.report("kept", "it has no role: name it with --client or --admin", k.clientCertificates(name).Cert)
			}
		case ok && requested != role:
			return fmt.Errorf("client %q already exists with the other role: revoke it first", name)
		default:
			clients[name] = role
		}
	}
	return nil
}

func (k *keyWriter) ensureForHosts(name string, hosts ...string) error {
	return k.ensure(k.certificates(name), hosts, func() (cert, key []byte, err error) {
		return k.authority.IssueFor(k.lifetime, hosts...)
	})
}

// ensure issues a certificate unless a usable one exists. The private key may have been moved to
// its owner, so a missing key file alone is no reason to replace a named client's certificate.
func (k *keyWriter) ensure(files *transport.Files, hosts []string, issue func() (cert, key []byte, err error)) error {
	reason := ""
	if exists(files.Cert) && (hosts == nil || exists(files.Key)) {
		if reason = k.replacementReason(files, hosts); k.renew {
			reason = "renewed"
		}
		if reason != "" && k.authority == nil {
			k.outdated++
			k.report("kept", "cannot replace it: "+errNoAuthorityKey.Error(), files.Cert, files.Key)
			return nil
		}
		if reason == "" {
			k.report("kept", "", files.Cert, files.Key)
			return nil
		}
	}
	if k.authority == nil {
		return fmt.Errorf("cannot issue %s: %w", files.Cert, errNoAuthorityKey)
	}
	cert, key, err := issue()
	if err != nil {
		return err
	}
	if err := archiveCertificate(files); err != nil {
		return err
	}
	return k.writePair(files.Cert, files.Key, cert, key, reason)
}

// archiveCertificate appends an existing certificate to replacedCertificates.
func archiveCertificate(files *transport.Files) error {
	current, err := pki.Read(files.Cert)
	if err != nil {
		return nil // There is nothing that could be revoked.
	}
	path := replacedCertificates(files)
	earlier, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		err = os.MkdirAll(ospath.Dir(path), 0o700)
	}
	if err != nil {
		return err
	}
	return atomicfile.WriteFile(path, append(textfile.Decode(earlier), current.PEM()...), 0o644)
}

// replacementReason says why a certificate must be replaced, or returns "" if it is usable.
func (k *keyWriter) replacementReason(files *transport.Files, hosts []string) string {
	chain, err := pki.Read(files.Cert)
	if err != nil {
		return err.Error()
	}
	c := chain.Certs[0]
	isClient := hosts == nil || files.Cert == k.certificates(defaultClient).Cert // A node needs no role.
	switch {
	case k.trusted.Issuer(c) == nil && k.trusted.Issuer(chain.Certs[len(chain.Certs)-1]) == nil:
		return "the old one is from another authority"
	case k.trusted.CheckRevoked(c) != nil:
		return "the old one is revoked"
	case isClient && !pki.HasRole(c):
		return "the old one has no role"
	case time.Until(c.NotAfter) < transport.Soon:
		return "the old one expires on " + c.NotAfter.Format(time.DateOnly)
	}
	for _, host := range hosts {
		if c.VerifyHostname(host) != nil && !slices.Contains(c.DNSNames, host) {
			return "the old one lacks " + host
		}
	}
	return ""
}

// writePair writes a certificate or public key, and its private key.
func (k *keyWriter) writePair(public, private string, publicData, privateData []byte, reason string) error {
	if err := os.MkdirAll(ospath.Dir(private), 0o700); err != nil {
		return err
	}
	if err := atomicfile.WriteFile(private, privateData, 0o600); err != nil {
		return err
	}
	if err := atomicfile.WriteFile(public, publicData, 0o644); err != nil {
		return err
	}
	k.report("made", reason, public, private)
	return nil
}

func (k *keyWriter) writePublic(path string, data []byte, reason string) error {
	if err := atomicfile.WriteFile(path, data, 0o644); err != nil {
		return err
	}
	k.report("made", reason, path)
	return nil
}

// report prints whether files were made or kept.
func (k *keyWriter) report(verb, reason string, paths ...string) {
	if reason != "" {
		reason = ": " + reason
	}
	fmt.Fprintf(k.out, "%s  %s%s\n", verb, strings.Join(paths, ", "), reason)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
