package inputs

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"

	"multipaxos/internal/system/ospath"
)

// This file sorts archives. An archive that is named like a checked file may still have more
// operations than that file. So the files in a zip or tar archive are compared with those beside
// the archive.

func uncheckedArchive(path string) Entry {
	return Entry{path, Opaque, "is an archive that is not checked: unpack it"}
}

// classifyArchive returns the entry of an archive. An archive is expected if it is named like a
// file beside it, or like a log. It may then have further files without operations, or be in a
// format that cannot be opened.
func classifyArchive(path string, c content, isExpected bool) Entry {
	files, isCopy := 0, true
	err := eachPackedFile(path, func(name string, file io.Reader) bool {
		files, isCopy = files+1, false
		_ = decode(file, func(r io.Reader, _ bool) { // A file that cannot be decoded is no copy.
			text, isWhole := readCopy(r)
			isCopy = isWhole && isBeside(path, name, text) || isExpected && isHarmless(name, text)
		})
		return isCopy
	})
	switch {
	case files > 0 && isCopy && err == nil:
		return Entry{Path: path, Class: Copy}
	case files == 0 && isExpected && !c.hasMark:
		return Entry{Path: path, Class: Unopened}
	}
	return uncheckedArchive(path)
}

// isHarmless reports whether a file in an archive has no operations, and is no archive itself.
func isHarmless(name string, text []byte) bool {
	name = strings.TrimSuffix(filepath.Base(name), ".gz")
	return unpacked(name) == name && !examine(name, bytes.NewReader(text)).hasMark
}

// isBeside reports whether a file in an archive is also unpacked, beside the archive or in a
// directory with the archive's name. The unpacked file may have grown, and may lack the first
// directories of the name.
func isBeside(archive, name string, text []byte) bool {
	for ; filepath.IsLocal(name); _, name, _ = strings.Cut(name, "/") {
		for _, dir := range []string{ospath.Dir(archive), unpacked(archive)} {
			path := ospath.Join(dir, name)
			if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && begins(path, text) {
				return true
			}
		}
	}
	return false
}

// eachPackedFile visits the regular files of a zip or tar archive, until visit returns false.
func eachPackedFile(path string, visit func(name string, file io.Reader) bool) (err error) {
	if archive, zipErr := zip.OpenReader(path); zipErr == nil {
		defer archive.Close()
		for _, f := range archive.File {
			file, err := f.Open() // Closing the archive releases it.
			if err != nil || f.Mode().IsRegular() && !visit(f.Name, file) {
				return err
			}
		}
		return nil
	}
	_ = open(path, func(r io.Reader, _ bool) { // A file that cannot be opened has no files to visit.
		archive := tar.NewReader(r)
		var header *tar.Header
		for header, err = archive.Next(); err == nil; header, err = archive.Next() {
			if header.FileInfo().Mode().IsRegular() && !visit(header.Name, archive) {
				return
			}
		}
	})
	if err == io.EOF {
		return nil
	}
	return err
}

// hasOriginal reports whether an archive has its original beside it, given its path without the
// suffix. Windows packs client-2.json as client-2.zip.
func (k *classifier) hasOriginal(path string) bool {
	for extension := range k.extensions {
		if exists(path + extension) {
			return true
		}
	}
	return exists(path)
}
