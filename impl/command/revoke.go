package command

import (
	"bytes"
	"crypto/x509"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"multipaxos/impl/paxos"
	"multipaxos/internal/server/pki"
)

// revoke adds certificates and their predecessors to the revocation list in ca.pem. A client that
// is revoked by its name is deleted. A node or the default client is issued a new certificate
// afterwards.
func (k *keyWriter) revoke(name string) error {
	if k.authority == nil {
		return errNoAuthorityKey
	}
	var paths, obsolete []string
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
	var revoked pki.Bundle
	for _, path := range paths {
		if !exists(path) {
			continue
		}
		file, err := pki.Read(path)
		if err != nil {
			return err
		}
		revoked.Certs = append(revoked.Certs, file.Certs...)
	}
	if len(revoked.Certs) == 0 {
		return errors.New("no such client, node or file")
	}
	replaced, err := k.allReplaced()
	if err != nil {
		return err
	}
	for _, c := range revoked.Certs {
		for _, earlier := range predecessors(c, replaced) {
			if !slices.ContainsFunc(revoked.Certs, earlier.Equal) {
				revoked.Certs = append(revoked.Certs, earlier)
			}
		}
	}
	file, err := k.authority.Revoke(revoked.PEM())
	if err == nil {
		err = k.writePublic(k.certificates("ca").Cert, file, "revoked "+name+"; copy this file to every node")
	}
	for _, path := range obsolete {
		if err == nil && exists(path) {
			err = os.Remove(path)
		}
	}
	return err
}

// allReplaced returns the replaced certificates of all nodes and clients. Those of one holder are
// in the order of their issue.
func (k *keyWriter) allReplaced() (certs []*x509.Certificate, err error) {
	for _, dir := range []string{filepath.Join(k.Keys, "replaced"), filepath.Join(k.Keys, "clients", "replaced")} {
		entries, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, entry := range entries {
			if filepath.Ext(entry.Name()) != ".pem" {
				continue
			}
			file, err := pki.Read(filepath.Join(dir, entry.Name()))
			if err != nil {
				return nil, err
			}
			certs = append(certs, file.Certs...)
		}
	}
	return certs, nil
}

// predecessors returns the replaced certificates that the holder of c was issued before c.
func predecessors(c *x509.Certificate, replaced []*x509.Certificate) []*x509.Certificate {
	if i := slices.IndexFunc(replaced, c.Equal); i >= 0 {
		replaced = replaced[:i]
	}
	// Certificates are backdated by up to an hour, so within that time their order is unknown.
	latest := c.NotBefore.Add(time.Hour)
	return slices.DeleteFunc(slices.Clone(replaced), func(other *x509.Certificate) bool {
		return !bytes.Equal(other.RawSubject, c.RawSubject) || other.NotBefore.After(latest)
	})
}
