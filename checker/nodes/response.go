package nodes

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"multipaxos/internal/text/strictjson"
)

// This file parses what a subprocess writes. Package json accepts some different texts as equal
// values. The checker would then overlook a disagreement, merge different states, or deliver
// another message than was sent, so it refuses such texts.

// A response is everything that a node wrote up to and including a status_ok.
type response struct {
	sent    []message
	answers []answer
	refused bool
	failure string // failure is the text of an error that the node reported.
	holds   *bool
	status  Status
	state   string
}

// skim is like add, but notes only refusals and errors.
func (r *response) skim(line []byte) (complete bool, err error) {
	if !bytes.Contains(line, []byte(checkerID)) && !bytes.Contains(line, []byte(`\u`)) {
		return false, nil
	}
	var m struct {
		Dest string
		Body struct{ Type string }
	}
	if err := json.Unmarshal(line, &m); err != nil || m.Dest != checkerID {
		return false, err
	}
	r.refused = r.refused || m.Body.Type == "refuse" || m.Body.Type == "error"
	return m.Body.Type == "status_ok", nil
}

// add parses a line that node id wrote, and reports whether it completes the response.
func (r *response) add(id int, line []byte, describe func(map[string]any) []string) (complete bool, err error) {
	var envelope struct {
		Src, Dest string
		Body      json.RawMessage
	}
	if err := json.Unmarshal(line, &envelope); err != nil {
		return false, err
	}
	if _, err := strictjson.Check(line); err != nil {
		return false, err
	}
	if self := "n" + strconv.Itoa(id); envelope.Src != self {
		return false, fmt.Errorf(`"src" is %q, want %q`, envelope.Src, self)
	}
	if len(envelope.Body) == 0 {
		return false, errors.New(`there is no "body"`)
	}
	if envelope.Dest == checkerID {
		return r.addReport(envelope.Body)
	}
	to, err := strconv.Atoi(strings.TrimPrefix(envelope.Dest, "n"))
	if err != nil || envelope.Dest != "n"+strconv.Itoa(to) {
		return false, fmt.Errorf(`"dest" must be a node such as "n1", or %q`, checkerID)
	}
	var body map[string]any
	if err := strictjson.Unmarshal(envelope.Body, &body); err != nil {
		return false, err
	}
	kind, _ := body["type"].(string)
	switch kind {
	case "":
		return false, errors.New(`the body has no "type"`)
	case "init", "order", "status", "evaluate":
		return false, fmt.Errorf("the type %q is reserved for the checker", kind)
	}
	m := message{from: id, to: to, body: canonical(body)}
	delete(body, "type")
	m.text = strings.Join(append([]string{kind}, describe(body)...), " ")
	r.sent = append(r.sent, m)
	return false, nil
}

// allFields describes the body of a message for reports.
func allFields(body map[string]any) (fields []string) {
	for _, key := range slices.Sorted(maps.Keys(body)) {
		fields = append(fields, key+"="+canonical(body[key]))
	}
	return fields
}

// mainFields describes a library's own message, which may be large and nested. It omits zero
// values, and starts with numbers and flags, so that a diagram has room for terms and indexes.
func mainFields(body map[string]any) []string {
	var short, long []string
	var add func(object map[string]any)
	add = func(object map[string]any) {
		for _, key := range slices.Sorted(maps.Keys(object)) {
			switch v := object[key].(type) {
			case map[string]any:
				add(v)
			case json.Number, bool:
				if v != json.Number("0") && v != false {
					short = append(short, fmt.Sprint(key, "=", v))
				}
			default:
				if v != nil && v != "" {
					long = append(long, key+"="+canonical(v))
				}
			}
		}
	}
	add(body)
	return append(short, long...)
}

// addReport parses a body that is addressed to the checker.
func (r *response) addReport(data []byte) (complete bool, err error) {
	var body struct {
		Type      string `json:"type"`
		MsgID     any    `json:"msg_id"`
		InReplyTo any    `json:"in_reply_to"`

		Call   *string `json:"call"`   // answer
		Index  *uint64 `json:"index"`  // answer
		Result *string `json:"result"` // answer
		Text   string  `json:"text"`   // error
		Holds  *bool   `json:"holds"`  // evaluate_ok
		State  any     `json:"state"`  // status_ok
		Status
	}
	if err := strictjson.Unmarshal(data, &body); err != nil {
		return false, err
	}
	switch body.Type {
	case "init_ok":
	case "refuse":
		r.refused = true
	case "error":
		r.failure = cmp.Or(r.failure, body.Text, "the node reports an error")
	case "evaluate_ok":
		r.holds = body.Holds
	case "answer":
		switch {
		case body.Call == nil || (body.Index == nil) == (body.Result == nil):
			return false, errors.New(`an answer needs "call" and "index", or with a workload "call" and "result"`)
		case body.Index != nil:
			r.answers = append(r.answers, answer{call: *body.Call, index: *body.Index})
		default:
			r.answers = append(r.answers, answer{call: *body.Call, result: *body.Result, returns: true})
		}
	case "status_ok":
		if r.status = body.Status; body.State != nil {
			r.state = canonical(body.State)
		}
		return true, nil
	default:
		return false, fmt.Errorf("unknown type %q for the checker", body.Type)
	}
	return false, nil
}
