package apply

import (
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/internal/server/storedirs"
	"multipaxos/impl/paxos"
)

type nearMiss struct{ paxos.StateMachine }

func (nearMiss) Versions() (int, int)          { return 1, 2 }
func (nearMiss) Stream() func(io.Writer) error { return nil }
func (*nearMiss) Close() error                 { return nil }

func TestNearMissesOfOptionalInterfacesAreLogged(t *testing.T) {
	var text strings.Builder
	log := slog.New(slog.NewTextHandler(&text, nil))
	warnOfNearMisses(log, membertest.NewLedger())
	require.Empty(t, text.String())
	warnOfNearMisses(log, nearMiss{})
	require.Equal(t, 3, strings.Count(text.String(), "\n"))
	for _, want := range []string{"Versions() (uint64, uint64)", "RestoreFrom(io.Reader) error", "io.Closer"} {
		require.Contains(t, text.String(), want)
	}
}

type nearMissStore struct{ *membertest.FileStore }

func (nearMissStore) Read(string) (string, error) { return "", nil }
func (nearMissStore) Begin(uint64)                {}

func TestNearMissesOfAStoreAreLogged(t *testing.T) {
	stores := store.NewSet(storedirs.In(t.TempDir()), func(dir string) (store.Store, error) {
		s, err := membertest.OpenFileStore(dir, membertest.NewLedger())
		return nearMissStore{s}, err
	})
	require.NoError(t, stores.Open(&paxos.Durable{}))
	defer stores.Close()

	var text strings.Builder
	warnOfNearMisses(slog.New(slog.NewTextHandler(&text, nil)), stores.NewMachine())
	require.Equal(t, 2, strings.Count(text.String(), "\n"))
	require.Contains(t, text.String(), "Read(string) string")
	require.Contains(t, text.String(), "Versions() (uint64, uint64)")
}
