package space

import "sync"

// histories interns the encoded histories of a Recorder. Number 0 is the empty history.
type histories struct {
	mu       sync.Mutex
	recorder Recorder
	list     []string
	ids      map[string]uint32
	next     map[uint64]recorded
}

// recorded is a result of Recorder.Record.
type recorded struct {
	id  uint32
	err error
}

func newHistories(r Recorder) *histories {
	return &histories{recorder: r, list: []string{""}, ids: map[string]uint32{"": 0}, next: map[uint64]recorded{}}
}

// after returns the history that results from appending events to the history id.
func (h *histories) after(id, events uint32, m *memo) (uint32, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	key := uint64(id)<<32 | uint64(events)
	if r, ok := h.next[key]; ok {
		return r.id, r.err
	}
	m.mu.Lock() // The Recorder is the Protocol, whose methods are never called concurrently.
	defer m.mu.Unlock()
	text := h.list[id]
	err := guard(func() (err error) {
		text, err = h.recorder.Record(text, m.events[events])
		return err
	})
	next, ok := h.ids[text]
	if !ok {
		next = uint32(len(h.list))
		h.list = append(h.list, text)
		h.ids[text] = next
	}
	h.next[key] = recorded{next, err}
	return next, err
}

// restore adopts the numbering of a checkpoint.
func (h *histories) restore(list []string) {
	h.list = list
	for id, text := range list {
		h.ids[text] = uint32(id)
	}
}
