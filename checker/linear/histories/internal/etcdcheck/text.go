package etcdcheck

import (
	"fmt"
	"strconv"
	"strings"

	"multipaxos/checker/internal/optext"
)

// String describes a request completely, such as `if mod(a) = 2 then put a "5" else get a`.
func (r *Request) String() string {
	switch r.Kind {
	case Grant:
		return fmt.Sprintf("grant lease %d", r.Lease)
	case Revoke:
		return fmt.Sprintf("revoke lease %d", r.Lease)
	case Compact:
		return fmt.Sprintf("compact %d", r.Revision)
	}
	text := join(r.Then, "; ", "nothing")
	if r.Revision > 0 {
		text += fmt.Sprintf(" at revision %d", r.Revision)
	}
	if len(r.Conditions) > 0 {
		text = "if " + join(r.Conditions, " and ", "") + " then " + text
	}
	if len(r.Else) > 0 {
		text += " else " + join(r.Else, "; ", "")
	}
	return text
}

func join[T fmt.Stringer](items []T, separator, none string) string {
	if len(items) == 0 {
		return none
	}
	texts := make([]string, len(items))
	for i, item := range items {
		texts[i] = item.String()
	}
	return strings.Join(texts, separator)
}

func (c Condition) String() string {
	if c.Version > 0 {
		return fmt.Sprintf("version(%s) = %d", optext.Quote(c.Key), c.Version)
	}
	return fmt.Sprintf("mod(%s) = %d", optext.Quote(c.Key), c.ModRevision)
}

func (s Step) String() string {
	text := optext.Quote(s.Key)
	switch {
	case s.Kind == Delete:
		return "delete " + text
	case s.Kind == Put && s.Lease != 0:
		return fmt.Sprintf("put %s %v with lease %d", text, s.Value, s.Lease)
	case s.Kind == Put:
		return "put " + text + " " + s.Value.String()
	case s.End == "":
		text = "get " + text
	default:
		text = "list " + text + " to " + optext.Quote(s.End)
	}
	if s.Limit > 0 {
		text += fmt.Sprintf(" limit %d", s.Limit)
	}
	if s.KeysOnly {
		text += " keys only"
	}
	return text
}

func (v Value) String() string {
	if v.Hash == 0 {
		return strconv.Quote(v.Text)
	}
	return fmt.Sprintf("%shash(%d)", strings.TrimPrefix(strconv.Quote(v.Text), `""`), v.Hash)
}

// String returns a text such as `a="5" (mod 7, version 2)`.
func (kv KeyValue) String() string {
	text := optext.Quote(kv.Key) + "=" + kv.Value.String() + " (mod " + strconv.FormatInt(kv.ModRevision, 10)
	if kv.Version != 0 {
		text += ", version " + strconv.FormatInt(kv.Version, 10)
	}
	return text + ")"
}

func (r Result) String() string {
	var parts []string
	if r.Deleted != 0 {
		parts = append(parts, fmt.Sprintf("deleted %d", r.Deleted))
	}
	if !r.NoCount && r.Count != int64(len(r.KeyValues)) {
		parts = append(parts, fmt.Sprintf("count %d", r.Count))
	}
	if len(r.KeyValues) > 0 {
		parts = append(parts, join(r.KeyValues, " ", ""))
	}
	return strings.Join(parts, " ")
}

var refusalNames = [...]string{Compacted: "compacted", FutureRevision: "future revision",
	LeaseNotFound: "lease not found"}

// describe returns the text of a response to the request.
func (r *Request) describe(response *Response) string {
	switch {
	case response.Refusal != 0:
		return "error: " + refusalNames[response.Refusal]
	case r.Kind == Compact:
		return "ok"
	}
	steps, parts := r.Then, []string{"revision " + strconv.FormatInt(response.Revision, 10)}
	if response.NoRevision {
		parts[0] = "unknown revision"
	}
	if response.Failed {
		steps, parts = r.Else, append(parts, "condition false")
	}
	for i, result := range response.Results {
		switch text := result.String(); {
		case text != "":
			parts = append(parts, text)
		case i < len(steps) && steps[i].Kind == Put:
			parts = append(parts, "ok")
		default:
			parts = append(parts, "no key")
		}
	}
	return strings.Join(parts, "; ")
}

func (w *Watch) String() string {
	text := "watch " + optext.Quote(w.Key)
	if w.Prefix {
		text = "watch prefix " + optext.Quote(w.Key)
	}
	if w.Revision != 0 {
		text += fmt.Sprintf(" from revision %d", w.Revision)
	}
	return text
}

func (e Event) String() string {
	text := fmt.Sprintf("put %s %v", optext.Quote(e.Key), e.Value)
	if e.Deleted {
		text = strings.TrimSuffix("delete"+strings.TrimPrefix(text, "put"), ` ""`)
	}
	if e.Created {
		text += " (new)"
	}
	if e.Previous != nil {
		text += " after " + e.Previous.String()
	}
	return text
}

func describeEvents(revision int64, events []Event) string {
	return fmt.Sprintf("revision %d; %s", revision, join(events, "; ", "no event"))
}

// elideCommon shortens the long runs of words with which two texts begin and end, and truncates
// the rest if it is long.
func elideCommon(a, b string) (string, string) {
	const context, longest = 6, 100 // words
	x, y := strings.Split(a, " "), strings.Split(b, " ")
	start, end := 0, 0
	for start < min(len(x), len(y)) && x[start] == y[start] {
		start++
	}
	for start+end < min(len(x), len(y)) && x[len(x)-1-end] == y[len(y)-1-end] {
		end++
	}
	elide := func(words []string) string {
		before, after := "", ""
		if end > 2*context {
			words, after = words[:len(words)-end+context], " …"
		}
		if start > 2*context {
			words, before = words[start-context:], "… "
		}
		if len(words) > longest {
			words, after = words[:longest], " …"
		}
		return before + strings.Join(words, " ") + after
	}
	return elide(x), elide(y)
}
