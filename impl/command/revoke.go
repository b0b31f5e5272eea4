package command

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/internal/system/atomicfile"
	"multipaxos/internal/system/ospath"
	"multipaxos/internal/system/pki"
)

// revoke adds certificates and their predecessors to the revocation list in ca.pem. A client that
// is revoked by its name is deleted. A node or the default client is issued a new certificate
// afterwards.
func (k *keyWriter) revoke(names []string) error {
	if len(names) == 0 {
		return nil
	}
	if k.authority == nil {
		return fmt.Errorf("--revoke %s: %w", names[0], errNoAuthorityKey)
	}
	replaced, err := k.allReplaced()
	if err != nil {
		return err
	}

	var revoked pki.Bundle
	var obsolete []string
	for _, name := range names {
		certs, files, err := k.certificatesOf(name)
		if err != nil {
			return fmt.Errorf("--revoke %s: %w", name, err)
		}
		for _, c := range certs {
			revoked.Certs = append(revoked.Certs, c)
			revoked.Certs = append(revoked.Certs, predecessors(c, replaced[string(c.RawSubject)])...)
		}
		obsolete = append(obsolete, files...)
	}

	// The list is signed once, because each signature covers all of its entries.
	path := k.certificates("ca").Cert
	file, err := k.authority.Revoke(revoked.PEM())
	if err == nil {
		err = atomicfile.WriteFile(path, file, 0o644)
	}
	if err != nil {
		return err
	}
	for _, name := range names {
		k.report("made", "revoked "+name+"; copy this file to every node", path)
	}

	for _, path := range obsolete {
		if exists(path) {
			err = errors.Join(err, os.Remove(path))
		}
	}
	return err
}

// certificatesOf returns what a name in --revoke stands for, and the files to delete afterwards.
func (k *keyWriter) certificatesOf(name string) (certs []*x509.Certificate, obsolete []string, err error) {
	var paths []string
	var node paxos.Address
	switch client := k.clientCertificates(name); {
	case name == defaultClient || node.UnmarshalText([]byte(name)) == nil:
		paths = []string{k.certificates(name).Cert, replacedCertificates(k.certificates(name))}
	case clientName.MatchString(name) && (exists(client.Cert) || exists(replacedCertificates(client))):
		paths = []string{client.Cert, replacedCertificates(client)}
		obsolete = append(paths, client.Key)
	default:
		paths = []string{name}
	}

	for _, path := range paths {
		if !exists(path) {
			continue
		}
		file, err := pki.Read(path)
		if err != nil {
			return nil, nil, err
		}
		certs = append(certs, file.Certs...)
	}
	switch {
	case len(certs) == 0:
		err = errors.New("no such client, node or file")
	case !slices.ContainsFunc(certs, k.authority.HasIssued):
		err = errors.New("the certificate was not issued by this authority")
	}
	return certs, obsolete, err
}

// allReplaced returns the replaced certificates of all nodes and clients, by subject and in the
// order of their issue.
func (k *keyWriter) allReplaced() (map[string][]*x509.Certificate, error) {
	certs := map[string][]*x509.Certificate{}
	for _, dir := range []string{ospath.Join(k.Keys, "replaced"), ospath.Join(k.Keys, "clients", "replaced")} {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, entry := range entries {
			if filepath.Ext(entry.Name()) != ".pem" {
				continue
			}
			file, err := pki.Read(ospath.Join(dir, entry.Name()))
			if err != nil {
				return nil, err
			}
			for _, c := range file.Certs {
				certs[string(c.RawSubject)] = append(certs[string(c.RawSubject)], c)
			}
		}
	}
	return certs, nil
}

// predecessors returns those replaced certificates of c's holder that were issued before c.
func predecessors(c *x509.Certificate, replaced []*x509.Certificate) []*x509.Certificate {
	if i := slices.IndexFunc(replaced, c.Equal); i >= 0 {
		replaced = replaced[:i]
	}
	// Certificates are backdated by up to an hour, so within that time their order is unknown.
	latest := c.NotBefore.Add(time.Hour)
	return slices.DeleteFunc(slices.Clone(replaced), func(other *x509.Certificate) bool {
		return other.NotBefore.After(latest)
	})
}
