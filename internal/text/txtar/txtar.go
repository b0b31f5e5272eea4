// Package txtar reads and writes archives in the format of golang.org/x/tools/txtar, as saved runs
// are. Unlike that package, it knows the line of each file, and allows spaces after a marker.
package txtar

import (
	"fmt"
	"strings"
)

// A File is a section of an archive.
type File struct {
	Name, Text string
	Line       int // Line is where the text begins in the archive.
}

// Format returns an archive. The comment and each text must end with a newline.
func Format(comment string, files []File) string {
	var b strings.Builder
	b.WriteString(comment)
	for _, f := range files {
		fmt.Fprintf(&b, "-- %s --\n%s", f.Name, f.Text)
	}
	return b.String()
}

// Parse returns the files of an archive. Their texts keep their line ends, LF or CRLF.
func Parse(archive string) (files []File) {
	number, offset, begin := 0, 0, 0
	for line := range strings.Lines(archive) {
		number++
		offset += len(line)
		if name := markerName(line); name != "" {
			files, begin = append(files, File{Name: name, Line: number + 1}), offset
		} else if len(files) > 0 {
			files[len(files)-1].Text = archive[begin:offset]
		}
	}
	return files
}

// Find returns the first file of an archive that has the given name.
func Find(archive, name string) (file File, found bool) {
	for _, f := range Parse(archive) {
		if f.Name == name {
			return f, true
		}
	}
	return File{}, false
}

// markerName returns the name in a line "-- name --", or "" for any other line.
func markerName(line string) string {
	if rest, begins := strings.CutPrefix(line, "-- "); begins {
		if name, ends := strings.CutSuffix(strings.TrimRight(rest, " \t\r\n"), " --"); ends {
			return name
		}
	}
	return ""
}
