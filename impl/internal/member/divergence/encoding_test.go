package divergence

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// quarantinesSoleStore reports whether the only member leaves service if its store keeps failing.
func quarantinesSoleStore(t *testing.T, err error) bool {
	require.Error(t, err)
	d := newDetectorTest(0, QuarantineState{}, func(c *Config) { c.HasStore = true })
	d.fail(fmt.Errorf("writing the snapshot: %w", err), 5, 6)
	d.Evaluate(paxos.AddressesOf(1))
	return d.IsQuarantined()
}

// A table encodes itself while it reads a database.
type table func(*jsontext.Encoder) error

func (f table) MarshalJSONTo(e *jsontext.Encoder) error { return f(e) }

func TestValueThatJSONv2RefusesIsNoDamage(t *testing.T) {
	cycle := map[string]any{}
	cycle["self"] = cycle
	type quoted struct {
		Flag bool `json:",string"`
	}
	for name, value := range map[string]any{
		"invalid UTF-8":  "\xff",
		"invalid key":    map[string]int{"\xff": 1},
		"invalid token":  table(func(e *jsontext.Encoder) error { return e.WriteToken(jsontext.String("\xff")) }),
		"duration":       struct{ Lease time.Duration }{},
		"nested":         table(func(e *jsontext.Encoder) error { return json.MarshalEncode(e, time.Second) }),
		"NaN":            math.NaN(),
		"channel":        make(chan int),
		"cycle":          cycle,
		"private fields": struct{ n int }{1},
		"wrong tag":      quoted{},
		"struct as key":  map[struct{ N int }]int{{1}: 1},
		"equal keys":     map[any]int{1: 1, "1": 2},
		"distant time":   time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC),
	} {
		err := json.MarshalWrite(io.Discard, value)
		assert.False(t, quarantinesSoleStore(t, err), "%s: %v", name, err)
	}
}

func TestDamageInsideAnErrorOfJSONv2IsDamage(t *testing.T) {
	damage := errors.New("checksum mismatch in page 7")
	failingFunc := json.WithMarshalers(json.MarshalFunc(func(int) ([]byte, error) { return nil, damage }))
	for name, err := range map[string]error{
		"method fails":      json.MarshalWrite(io.Discard, table(func(*jsontext.Encoder) error { return damage })),
		"function fails":    json.MarshalWrite(io.Discard, 1, failingFunc),
		"copied row":        json.MarshalWrite(io.Discard, jsontext.Value(`{"a":?}`)),
		"truncated row":     json.Unmarshal([]byte(`{"a":`), new(any)),
		"row of wrong type": json.Unmarshal([]byte(`"a"`), new(int)),
	} {
		assert.True(t, quarantinesSoleStore(t, err), "%s: %v", name, err)
	}
}
