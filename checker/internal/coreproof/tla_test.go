package coreproof

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTranslationToTLA(t *testing.T) {
	s, err := ReadFile(lockProof)
	require.NoError(t, err)
	golden(t, filepath.Join("testdata", "Lock.tla"), s.TLA("Lock"))
}
