package snapshot

import (
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport/chunked"
)

// failingFiles damages what is read from its files.
type failingFiles struct {
	disk.Memory
	flips            bool
	openErr, readErr error
}

type failingFile struct {
	io.ReadCloser
	files *failingFiles
}

func (f *failingFiles) Open(name string) (io.ReadCloser, error) {
	if f.openErr != nil {
		return nil, f.openErr
	}
	file, err := f.Memory.Open(name)
	return failingFile{file, f}, err
}

func (f failingFile) ReadAt(b []byte, offset int64) (int, error) {
	if f.files.readErr != nil {
		return 0, f.files.readErr
	}
	n, err := f.ReadCloser.(io.ReaderAt).ReadAt(b, offset)
	if f.files.flips && offset == 0 {
		b[0] ^= 1
	}
	return n, err
}

// A damageTest is a sender whose checkpoint has a file.
type damageTest struct {
	*senderTest
	files   failingFiles
	welcome paxos.Welcome
	log     strings.Builder
	repairs int
}

func newDamageTest(t *testing.T) *damageTest {
	s := &damageTest{senderTest: newSenderTest()}
	s.env.Log = slog.New(slog.NewTextHandler(&s.log, nil))
	s.unreadable = func() { s.repairs++ }
	var err error
	s.wal, err = disk.Create(&s.files, disk.Identity{Address: 1})
	require.NoError(t, err)
	s.welcome = s.newFile(12)
	s.wal.(*disk.Log).Append([]paxos.Write{paxos.Checkpointed{Slot: 12, State: s.welcome.State}})
	return s
}

func (s *damageTest) newFile(slot paxos.Slot) paxos.Welcome {
	return paxos.Welcome{Slot: slot, State: paxos.State{Machine: s.wal.(*disk.Log).Keep(func(w io.Writer) error {
		_, err := w.Write(make([]byte, 1<<20))
		return err
	})}}
}

// offerToBoth offers a snapshot to N2 and N3, and returns the request for its last chunk.
func (s *damageTest) offerToBoth(t *testing.T, w paxos.Welcome) chunked.Want {
	s.Offer(2, w)
	s.Offer(3, w)
	offer := s.finishTasks(t)[0].Message.(peermsg.SnapshotOffer).Offer
	return chunked.Want{Name: offer.Name(), Offset: offer.Size - 1}
}

// askAgain lets N2 fetch the last chunk, and then ask for a snapshot again.
func (s *damageTest) askAgain(t *testing.T, last chunked.Want) {
	s.HandleChunkRequest(2, last)
	s.finishTasks(t)
	s.env.Now = s.env.Now.Add(2 * paxos.LeaderTimeout)
	s.RepeatOffer(2)
	s.finishTasks(t)
}

func TestUnreadableCheckpointIsWithdrawnAndReplaced(t *testing.T) {
	errIO := errors.New("input/output error")
	for name, test := range map[string]struct {
		damage         func(*testing.T, *damageTest)
		isOfferedAgain bool
	}{
		"a flipped bit": {damage: func(t *testing.T, s *damageTest) {
			s.files.flips = true
			s.offerToBoth(t, s.welcome)
		}},
		"a missing file": {damage: func(t *testing.T, s *damageTest) {
			s.files.openErr = fs.ErrNotExist
			s.Offer(2, s.welcome)
		}},
		"a bit that flips during the transfer": {damage: func(t *testing.T, s *damageTest) {
			last := s.offerToBoth(t, s.welcome)
			s.files.flips = true
			s.askAgain(t, last)
		}},
		"an error that passes": {isOfferedAgain: true, damage: func(t *testing.T, s *damageTest) {
			last := s.offerToBoth(t, s.welcome)
			s.files.readErr = errIO
			s.HandleChunkRequest(2, last)
			s.finishTasks(t)
			s.files.readErr = nil
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newDamageTest(t)
			test.damage(t, s)
			require.Empty(t, maps.Collect(s.Offers))
			require.Positive(t, s.repairs)
			require.Contains(t, s.log.String(), `level=ERROR msg="cannot read the stored snapshot`)
			require.NotContains(t, s.log.String(), "move the data directory aside")

			s.files.openErr = nil
			s.Offer(2, s.welcome)
			require.Equal(t, test.isOfferedAgain, s.offers[2] != nil)
		})
	}
}

func TestLackOfDescriptorsIsNoDamage(t *testing.T) {
	s := newDamageTest(t)
	s.Offer(2, s.welcome)
	s.finishTasks(t)

	s.files.openErr = &fs.PathError{Op: "open", Path: "state", Err: syscall.EMFILE}
	s.Offer(3, s.welcome)
	require.NotNil(t, s.offers[2], "the running transfer goes on")
	require.Zero(t, s.repairs)
	require.NotContains(t, s.log.String(), "level=ERROR")
	require.Contains(t, s.log.String(), "too many open files")

	s.files.openErr = nil
	s.Offer(3, s.welcome)
	require.NotNil(t, s.offers[3])
}

func TestIntactSnapshotIsOfferedBeforeItIsVerified(t *testing.T) {
	s := newDamageTest(t)
	s.Offer(2, s.welcome)
	s.tasks[0]()()
	require.Len(t, s.sent(t), 1)
	require.Len(t, s.tasks, 2, "the verification runs in the background")

	s.tasks = s.tasks[1:]
	s.files.readErr = fs.ErrClosed
	s.WithdrawAll()
	s.finishTasks(t)
	s.files.readErr = nil
	s.askAgain(t, s.offerToBoth(t, s.welcome))
	require.Len(t, maps.Collect(s.Offers), 2)
	require.Zero(t, s.repairs)
}

// The checkpoint of a store is its database, so the next request only needs a new export.
func TestDamagedExportIsWithdrawn(t *testing.T) {
	s := newDamageTest(t)
	s.files.flips = true
	s.askAgain(t, s.offerToBoth(t, s.newFile(13)))
	require.Empty(t, maps.Collect(s.Offers))
	require.Contains(t, s.log.String(), "cannot read an offered snapshot")
	require.Zero(t, s.repairs)
}
