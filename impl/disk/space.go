package disk

import "errors"

// FreeSpace returns how many more bytes the log's directory can take. It asks the method of the
// same name that Files may have, and returns errors.ErrUnsupported without one. Any goroutine may
// call it.
func (l *Log) FreeSpace() (bytes uint64, err error) {
	if files, ok := l.files.(interface{ FreeSpace() (uint64, error) }); ok {
		return files.FreeSpace()
	}
	return 0, errors.ErrUnsupported
}
