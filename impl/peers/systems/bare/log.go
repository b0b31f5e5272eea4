package main

import (
	"strconv"
	"sync/atomic"

	"multipaxos/impl/disk"
)

const segmentBytes = 32 << 20

// A segmentedLog appends to files as package disk does, and deletes each one when it is full.
type segmentedLog struct {
	dir     disk.Dir
	file    disk.File
	number  int
	size    int
	deleted atomic.Uint64 // number of deleted segments
}

func openLog(dir string) *segmentedLog {
	l := &segmentedLog{dir: disk.Dir(dir)}
	check(l.dir.Make())
	l.startSegment()
	return l
}

func (l *segmentedLog) startSegment() {
	var err error
	l.number, l.size = l.number+1, 0
	l.file, err = l.dir.Create(strconv.Itoa(l.number))
	check(err)
}

// store makes a batch durable.
func (l *segmentedLog) store(batch []byte) {
	if l.size >= segmentBytes {
		check(l.file.Close())
		full := strconv.Itoa(l.number)
		go func() {
			check(l.dir.Remove(full))
			l.deleted.Add(1)
		}()
		l.startSegment()
	}
	_, err := l.file.Write(batch)
	check(err)
	check(l.file.Sync())
	l.size += len(batch)
}
