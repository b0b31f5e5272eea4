package batch

import "container/list"

// A sessionList holds sessions by their nonzero IDs, in the order of their last use. Nothing depends
// on the order of the map, so all replicas evict alike.
type sessionList struct {
	byID  map[uint64]*list.Element // elements of order
	order *list.List               // holds *session, least recently used first
}

func newSessionList() sessionList { return sessionList{map[uint64]*list.Element{}, list.New()} }

func (t *sessionList) count() int { return len(t.byID) }

// get returns a session, or nil.
func (t *sessionList) get(id uint64) *session {
	if e := t.byID[id]; e != nil {
		return e.Value.(*session)
	}
	return nil
}

// use is get, and makes the session the most recently used one.
func (t *sessionList) use(id uint64) *session {
	e := t.order.Back()
	if idOf(e) != id { // most commands of a batch are in the same session
		e = t.byID[id]
	}
	if e == nil {
		return nil
	}
	t.order.MoveToBack(e)
	return e.Value.(*session)
}

// push adds a new session as the most recently used one.
func (t *sessionList) push(s *session) { t.byID[s.id] = t.order.PushBack(s) }

// remove removes a session that is in the list.
func (t *sessionList) remove(id uint64) {
	t.order.Remove(t.byID[id])
	delete(t.byID, id)
}

// oldest returns the ID of the least recently used session, or 0.
func (t *sessionList) oldest() uint64 { return idOf(t.order.Front()) }

// newer returns the ID of the session that was used next after one in the list, or 0.
func (t *sessionList) newer(id uint64) uint64 { return idOf(t.byID[id].Next()) }

func idOf(e *list.Element) uint64 {
	if e == nil {
		return 0
	}
	return e.Value.(*session).id
}
