package membertest

import "multipaxos/impl/disk"

// A FileHook runs before an operation that changes a directory. The operation is create, rename,
// remove, write, sync or close. If the hook returns an error, the operation fails without effect.
type FileHook func(operation, name string) error

// HookFiles lets a test fail, delay or count the operations on a directory.
func HookFiles(files disk.Files, hook FileHook) disk.Files { return hookedFiles{files, hook} }

type hookedFiles struct {
	disk.Files
	hook FileHook
}

func (h FileHook) before(operation, name string, do func() error) error {
	if err := h(operation, name); err != nil {
		return err
	}
	return do()
}

func (f hookedFiles) Create(name string) (disk.File, error) {
	if err := f.hook("create", name); err != nil {
		return nil, err
	}
	file, err := f.Files.Create(name)
	if err != nil {
		return nil, err
	}
	return hookedFile{file, name, f.hook}, nil
}

func (f hookedFiles) Rename(from, to string) error {
	return f.hook.before("rename", from, func() error { return f.Files.Rename(from, to) })
}

func (f hookedFiles) Remove(name string) error {
	return f.hook.before("remove", name, func() error { return f.Files.Remove(name) })
}

type hookedFile struct {
	file disk.File
	name string
	hook FileHook
}

func (f hookedFile) Write(b []byte) (int, error) {
	if err := f.hook("write", f.name); err != nil {
		return 0, err
	}
	return f.file.Write(b)
}

func (f hookedFile) Sync() error  { return f.hook.before("sync", f.name, f.file.Sync) }
func (f hookedFile) Close() error { return f.hook.before("close", f.name, f.file.Close) }
