package pki

import (
	"encoding/pem"
	"fmt"
	"os"

	"multipaxos/internal/text/textfile"
)

// ReadKey reads an Ed25519 key of type K from a PEM file. parse is the function of package x509 for
// that kind of key.
func ReadKey[K any](path string, parse func([]byte) (any, error)) (key K, err error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return key, err
	}
	block, _ := pem.Decode(textfile.Decode(text))
	if block == nil {
		return key, fmt.Errorf("%s: no PEM key found", path)
	}
	parsed, err := parse(block.Bytes)
	if err != nil {
		return key, fmt.Errorf("%s: %w", path, err)
	}
	key, ok := parsed.(K)
	if !ok {
		return key, fmt.Errorf("%s: the key is a %T, not an Ed25519 key", path, parsed)
	}
	return key, nil
}
