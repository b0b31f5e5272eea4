package asynclog

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestRepeatedWarningsPassOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		log := Limit(slog.New(slog.NewTextHandler(&out, nil)))
		for i := range 90 {
			for _, peer := range []string{"N1", "N2"} {
				log.With("peer", peer).Warn("no connection", "error", fmt.Sprint("expired at ", time.Now()), "port", i)
			}
			log.Info("progress")
			log.Error("failure")
			time.Sleep(time.Second)
		}
		for text, want := range map[string]int{
			"peer=N1": 2, "peer=N2": 2, "suppressed=59": 2, "progress": 90, "failure": 90,
		} {
			assert.Equal(t, want, strings.Count(out.String(), text), text)
		}
	})
}

func TestDistinctWarningsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		log := Limit(slog.New(slog.NewTextHandler(&out, nil)))
		for i := range 3 * maxWarnings {
			log.Warn(strings.Repeat("x", i))
		}
		assert.Equal(t, maxWarnings+1, strings.Count(out.String(), "\n"))
		time.Sleep(repeatInterval)
		log.Warn("first")
		log.Warn("second")
		assert.Contains(t, out.String(), "second")
	})
}
