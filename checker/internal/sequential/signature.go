package sequential

import (
	"crypto/ed25519"
	"encoding/base64"
	"slices"
	"strings"
	"sync"
)

// The bank accepts a deposit only if the teller, who holds the bank's private key, has signed it.
// This file checks those Ed25519 signatures for the model. Keys and signatures are written in
// base64url, without padding.

var base64url = base64.RawURLEncoding.Strict()

// decode returns the bytes of a key or signature, or nil unless the text encodes exactly that many.
func decode(text string, size int) []byte {
	bytes, err := base64url.DecodeString(text)
	if err != nil || len(bytes) != size || len(text) != base64url.EncodedLen(size) {
		return nil
	}
	return bytes
}

func isSignature(word string) bool { return decode(word, ed25519.SignatureSize) != nil }

// verified caches the results of hasSigned. A search meets each deposit many times, and verifying
// it costs as much as a hundred other operations.
var verified = struct {
	sync.RWMutex
	results map[[3]string]bool
}{results: map[[3]string]bool{}}

const maxVerified = 1 << 16

// hasSigned reports whether the signature is the teller's. A key of zeros means that there is no
// teller. No signature counts then, because anyone could forge one for that key.
func hasSigned(teller, message, signature string) bool {
	verified.RLock()
	valid, known := verified.results[[3]string{teller, message, signature}]
	verified.RUnlock()
	if known {
		return valid
	}

	key := decode(teller, ed25519.PublicKeySize)
	valid = slices.Max(key) != 0 && ed25519.Verify(key, []byte(message), decode(signature, ed25519.SignatureSize))

	verified.Lock()
	defer verified.Unlock()
	if len(verified.results) == maxVerified {
		clear(verified.results)
	}
	// A substring would keep its whole history in memory.
	verified.results[[3]string{strings.Clone(teller), strings.Clone(message), strings.Clone(signature)}] = valid
	return valid
}
