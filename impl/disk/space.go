package disk

import "errors"

// FreeSpace returns how many more bytes the log's directory can take. It returns
// errors.ErrUnsupported unless the log's Files has a method FreeSpace, as Dir has on Linux, macOS
// and FreeBSD. Any goroutine may call it.
func (l *Log) FreeSpace() (bytes uint64, err error) {
	if files, ok := l.files.(interface{ FreeSpace() (uint64, error) }); ok {
		return files.FreeSpace()
	}
	return 0, errors.ErrUnsupported
}
