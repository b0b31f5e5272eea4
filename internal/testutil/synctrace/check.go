package synctrace

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Invariant: a sync covers only the changes that had ended when it began, and counts only once it
// has succeeded. Times are line numbers of the trace.

const tracedCalls = "openat|mkdirat|renameat2?|p?write(v|64)?|ftruncate|f(data)?sync|readlinkat"

var (
	descriptor = regexp.MustCompile(`^\d+<(.*?)>`)
	quoted     = regexp.MustCompile(`"((?:\\.|[^"\\])*)"`)
	escape     = regexp.MustCompile(`\\([0-7]{1,3}|.)`)
	succeeded  = regexp.MustCompile(`\) += \d+(<.*>)?$`)
)

// A file is what the trace has shown of a file or directory.
type file struct {
	namedAt  int // when it was created or renamed
	syncedAt int // when its last successful sync began
	writes   []write
}

type write struct {
	at   int
	text string
}

func (f *file) isSynced() bool {
	return len(f.writes) == 0 || f.writes[len(f.writes)-1].at < f.syncedAt
}

// A tree has the files below a directory, by their paths.
type tree struct {
	root   string
	files  map[string]*file
	claims int
}

// check returns the first violation in the output of strace -f -y.
func check(root, trace string) error {
	t := &tree{root: root, files: map[string]*file{root: {}}}
	unfinished := map[string]write{} // by thread
	for i, line := range strings.Split(trace, "\n") {
		thread, text, _ := strings.Cut(line, " ")
		begin, end, text := i+1, i+1, strings.TrimSpace(text)
		if head, ok := strings.CutSuffix(text, " <unfinished ...>"); ok && !strings.HasPrefix(text, "readlinkat") {
			unfinished[thread] = write{begin, head}
			continue
		}
		if strings.HasPrefix(text, "<... ") {
			_, tail, _ := strings.Cut(text, " resumed>")
			begin, text = unfinished[thread].at, unfinished[thread].text+tail
			delete(unfinished, thread)
		}
		if err := t.apply(text, begin, end); err != nil {
			return err
		}
	}

	if t.claims == 0 || len(t.files) == 1 {
		return errors.New("the trace has no claim, or no file")
	}
	return nil
}

// apply takes one system call.
func (t *tree) apply(text string, begin, end int) error {
	call, args, _ := strings.Cut(text, "(")
	paths := descriptor.FindAllStringSubmatch(args, 1)
	if paths == nil {
		paths = quoted.FindAllStringSubmatch(args, 2)
	}
	if paths == nil || !strings.HasPrefix(unescape(paths[0][1])+"/", t.root+"/") {
		return nil
	}

	name := path.Clean(unescape(paths[0][1]))
	claim, isClaim := strings.CutPrefix(name, t.root+"/claim ")
	switch f := t.files[name]; {
	case isClaim:
		t.claims++
		return t.checkClaim(claim)
	case !succeeded.MatchString(args) || path.Base(name) == "lock":
	case call == "mkdirat", call == "openat" && strings.Contains(args, "O_CREAT"):
		t.files[name] = &file{namedAt: end}
	case call == "openat", call == "readlinkat":
	case f == nil:
		return fmt.Errorf("%s of %s, whose creation is not in the trace", call, name)
	case strings.HasSuffix(call, "sync"):
		f.syncedAt = max(f.syncedAt, begin)
	case strings.HasPrefix(call, "rename"):
		if !f.isSynced() {
			return fmt.Errorf("%s is renamed before it is synced", name)
		}
		delete(t.files, name)
		t.files[path.Clean(unescape(paths[1][1]))], f.namedAt = f, end
	default:
		f.writes = append(f.writes, write{end, args})
	}
	return nil
}

// unescape undoes the escapes of strace. Unlike in Go, an octal one may have fewer than three digits.
func unescape(text string) string {
	return escape.ReplaceAllStringFunc(text, func(sequence string) string {
		if code, err := strconv.ParseUint(sequence[1:], 8, 8); err == nil {
			return string([]byte{byte(code)})
		}
		char, _, _, _ := strconv.UnquoteChar(sequence, '"')
		return string(char)
	})
}

func (t *tree) hasDurableName(name string) bool {
	parent := t.files[path.Dir(name)]
	return name == t.root || parent != nil && t.files[name].namedAt < parent.syncedAt && t.hasDurableName(path.Dir(name))
}

func (t *tree) checkClaim(claim string) error {
	count, word, _ := strings.Cut(claim, " ")
	if word == "" {
		return t.checkAllDurable()
	}

	directories := map[string]bool{}
	for name, f := range t.files {
		hasWord := func(w write) bool { return w.at < f.syncedAt && strings.Contains(w.text, word) }
		if t.hasDurableName(name) && slices.ContainsFunc(f.writes, hasWord) {
			directories[path.Dir(name)] = true
		}
	}
	if want, err := strconv.Atoi(count); err != nil || len(directories) < want {
		return fmt.Errorf("claim %d: %s is durable in %d directories, want %s", t.claims, word, len(directories), count)
	}
	return nil
}

func (t *tree) checkAllDurable() error {
	for _, name := range slices.Sorted(maps.Keys(t.files)) {
		if !t.files[name].isSynced() {
			return fmt.Errorf("claim %d: the content of %s is not synced", t.claims, name)
		}
		if !t.hasDurableName(name) {
			return fmt.Errorf("claim %d: the name of %s is not synced", t.claims, name)
		}
	}
	return nil
}
