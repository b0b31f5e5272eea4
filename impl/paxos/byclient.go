package paxos

import (
	"slices"
	"sort"
)

// byClient is a multimap from clients to values. A node uses it to find a client's Requesters and
// proposals without visiting those of all clients. It is a slice sorted by client, because the
// order of a Go map would make runs differ. Each client's values are in insertion order.
type byClient[T comparable] []clientValue[T]

type clientValue[T comparable] struct {
	client ClientID
	value  T
}

// search returns the index at which a client's values begin, or would be inserted.
func (l byClient[T]) search(client ClientID) int {
	return sort.Search(len(l), func(i int) bool { return l[i].client >= client })
}

// span returns the indexes of a client's values.
func (l byClient[T]) span(client ClientID) (first, end int) {
	first = l.search(client)
	end = first
	for end < len(l) && l[end].client == client {
		end++
	}
	return first, end
}

// of returns a client's values. The slice is valid until the next change.
func (l byClient[T]) of(client ClientID) byClient[T] {
	first, end := l.span(client)
	return l[first:end]
}

// add appends a value to those of a client.
func (l *byClient[T]) add(client ClientID, value T) {
	i := sort.Search(len(*l), func(i int) bool { return (*l)[i].client > client })
	*l = slices.Insert(*l, i, clientValue[T]{client, value})
}

// remove removes one of a client's values.
func (l *byClient[T]) remove(client ClientID, value T) {
	for i := l.search(client); i < len(*l) && (*l)[i].client == client; i++ {
		if (*l)[i].value == value {
			*l = slices.Delete(*l, i, i+1)
			return
		}
	}
}
