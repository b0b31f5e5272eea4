package tlc

import (
	"archive/zip"
	"bytes"
	"compress/flate"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"multipaxos/checker/host"
	"multipaxos/internal/glob"
)

// ResultsVariable names a directory. Where it is set, [Run] keeps there what TLC wrote on its way
// to a verdict or to a mistake in its input, and reads that again when everything that TLC would
// read is the same: modules, configuration, options, TLC and Java.
const ResultsVariable = "TLC_RESULTS"

const (
	keptFor  = 30 * 24 * time.Hour // since the last use
	keptSize = 256 << 20           // bytes of one run
)

// kept is the file for what TLC wrote in a run.
type kept struct {
	path   string
	files  []string // that the run writes
	output bytes.Buffer
}

// kept returns nil for a run that is not kept.
func (m Model) kept(t Toolbox, dir string) *kept {
	folder := os.Getenv(ResultsVariable)
	if folder == "" || t.version == "" || filepath.Base(t.Jar) != jarName || len(m.ClassPath) > 0 {
		return nil
	}
	key, err := m.key(t, dir)
	if err != nil {
		return nil
	}
	return &kept{path: filepath.Join(folder, key+".zip"), files: m.written()}
}

// key is a hash of everything that TLC reads, wherever it is.
func (m Model) key(t Toolbox, dir string) (string, error) {
	args, err := m.command(dir, []string{JarSHA, string(counting), string(levels), t.version}, nil)
	if err != nil {
		return "", err
	}
	places := []string{dir, "<dir>"}
	folders := []string{filepath.Dir(m.Module)}
	for _, define := range m.Defines {
		if library, is := strings.CutPrefix(define, "TLA-Library="); is {
			folders = append(folders, filepath.SplitList(library)...)
			places = append(places, library, "<library>")
		}
	}
	for _, file := range []string{m.Config, m.DumpFile + m.DotFile, m.walks()} {
		if path, err := filepath.Abs(file); file != "" && err == nil {
			places = append(places, path, "<"+filepath.Ext(file)+">")
		}
	}
	sum := sha256.New()
	_, _ = fmt.Fprintf(sum, "%q\n", strings.NewReplacer(places...).Replace(strings.Join(args, "\x00")))
	files := []string{m.Config}
	for _, folder := range folders {
		modules, err := glob.In(folder, "*.tla")
		if err != nil {
			return "", err
		}
		files = append(files, modules...)
	}
	for i, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			return "", err
		}
		name := filepath.Base(file)
		if i == 0 {
			name = "" // of the configuration
		}
		_, _ = fmt.Fprintf(sum, "%q %d\n%s", name, len(text), text)
	}
	return fmt.Sprintf("%x", sum.Sum(nil)), nil
}

func (m Model) walks() string {
	if m.Simulate == nil {
		return ""
	}
	return m.Simulate.File
}

// written lists the files that a run writes for its caller.
func (m Model) written() (files []string) {
	for file, suffix := range map[string]string{m.DumpFile: ".dump", m.DotFile: ".dot"} {
		if file != "" {
			files = append(files, strings.TrimSuffix(file, suffix)+suffix)
		}
	}
	if m.walks() != "" {
		for i := range m.Simulate.Traces {
			files = append(files, fmt.Sprintf("%s_0_%d", m.Simulate.File, i))
		}
	}
	return files
}

// Write takes TLC's output, up to a size.
func (k *kept) Write(text []byte) (int, error) {
	if k != nil && k.output.Len() < keptSize {
		k.output.Write(text)
	}
	return len(text), nil
}

// save keeps a run that came to an end. A failure has no effect but another run.
func (k *kept) save(exitCode int, cpu time.Duration) {
	if k == nil {
		return
	}
	size := int64(k.output.Len())
	for _, file := range k.files {
		info, err := os.Stat(file)
		if err != nil {
			return
		}
		size += info.Size()
	}
	if size >= keptSize || os.MkdirAll(filepath.Dir(k.path), 0o755) != nil {
		return
	}
	k.removeOld()
	_ = host.WriteFile(k.path, func(to io.Writer) error {
		all := zip.NewWriter(to)
		all.RegisterCompressor(zip.Deflate, func(to io.Writer) (io.WriteCloser, error) {
			return flate.NewWriter(to, flate.BestSpeed)
		})
		err := errors.Join(all.SetComment(fmt.Sprintf("%d %d", exitCode, cpu)), add(all, "output", &k.output))
		for i, path := range k.files {
			file, openErr := os.Open(path)
			if openErr != nil {
				return openErr
			}
			err = errors.Join(err, add(all, fmt.Sprint(i), file), file.Close())
		}
		return errors.Join(err, all.Close())
	})
}

func add(to *zip.Writer, name string, text io.Reader) error {
	file, err := to.Create(name)
	if err != nil {
		return err
	}
	_, err = io.Copy(file, text)
	return err
}

// removeOld removes expired results. The directory may also hold files of the user, so only names
// that are cache keys qualify.
func (k *kept) removeOld() {
	files, _ := glob.In(filepath.Dir(k.path), strings.Repeat("[0-9a-f]", 2*sha256.Size)+".zip")
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && time.Since(info.ModTime()) > keptFor {
			_ = os.Remove(file)
		}
	}
}

// read has m's parser read the output of an earlier run, and writes the files of that run. Any
// error means that TLC has to run.
func (k *kept) read(m Model) (p parser, exitCode int, err error) {
	p = m.parser()
	if k == nil {
		return p, 0, fs.ErrNotExist
	}
	all, err := zip.OpenReader(k.path)
	if err != nil {
		return p, 0, err
	}
	defer func() { _ = all.Close() }()
	if _, err := fmt.Sscan(all.Comment, &exitCode, &p.result.CPU); err != nil {
		return p, 0, err
	}
	for i, path := range k.files {
		err := host.WriteFile(path, func(to io.Writer) error {
			return extract(&all.Reader, fmt.Sprint(i), func(text io.Reader) error {
				_, err := io.Copy(to, text)
				return err
			})
		})
		if err != nil {
			return p, 0, err
		}
	}
	p.result.Earlier = true
	now := time.Now()
	return p, exitCode, errors.Join(
		extract(&all.Reader, "output", func(text io.Reader) error { return readMessages(text, p.handle) }),
		os.Chtimes(k.path, now, now))
}

func extract(from *zip.Reader, name string, read func(io.Reader) error) error {
	file, err := from.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(read(file), file.Close())
}
