package histories

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/anishathalye/porcupine"

	"multipaxos/checker/internal/rescue"
)

// A writer writes a generated history in one format, and reads it back.
type writer func(g *generator, o object) (*File, error)

func (o object) writers() []writer {
	if o.dump != nil {
		return []writer{writeDump}
	}
	inOneFile := func(format func(*generator) string) writer {
		return func(g *generator, o object) (*File, error) { return Parse("f", []byte(format(g)), o.options) }
	}
	return []writer{inOneFile((*generator).edn), inOneFile((*generator).json), inOneFile((*generator).tabs),
		writeTimed, writeEventsByClient}
}

// A timedCall has the positions of a call's lines as its times.
type timedCall struct {
	*call
	begin, end int
}

// shuffledCalls returns the calls in a random order.
func (g *generator) shuffledCalls() (calls []timedCall) {
	begins := map[*call]int{}
	for i, l := range g.lines {
		if l.begins {
			begins[l.call] = i
		} else {
			calls = append(calls, timedCall{l.call, begins[l.call], i})
		}
	}
	g.Shuffle(len(calls), func(i, j int) { calls[i], calls[j] = calls[j], calls[i] })
	return calls
}

// inFiles divides records among up to three files, each with a list or with lines.
func (g *generator) inFiles(records []string) (files []source) {
	for part := range slices.Chunk(records, 1+len(records)/(1+g.IntN(3))) {
		content := strings.Join(part, "\n")
		if g.IntN(2) == 0 {
			content = "[" + strings.Join(part, ",") + "]"
		}
		files = append(files, source{name: fmt.Sprint("f", len(files)), content: content})
	}
	return files
}

func writeTimed(g *generator, o object) (*File, error) {
	var records []string
	for _, c := range g.shuffledCalls() {
		fields := pairs{"process", c.process % 3, "f", c.f, "value", c.value, "call", float64(c.begin) / 4}
		if c.key != "" {
			fields = append(fields, "key", c.key)
		}
		if c.outcome != "info" {
			fields = append(fields, "return", float64(c.end)/4, "type", c.outcome)
		}
		isAcknowledgment := o.returns == "" && c.f == "add"
		if c.outcome == "ok" && !isAcknowledgment {
			fields = append(fields, "result", c.result)
		}
		records = append(records, jsonText(fields))
	}
	return parse("f", g.inFiles(records), o.options)
}

// writeEventsByClient writes both events of an operation side by side, with their times.
func writeEventsByClient(g *generator, o object) (*File, error) {
	var records []string
	for _, c := range g.shuffledCalls() {
		event := func(begins bool, time int) string {
			kind, value := historyLine{c.call, begins}.record()
			return jsonText(pairs{"process", c.process, "type", kind, "f", c.f, "value", value, "time", time})
		}
		records = append(records, event(true, c.begin)+",\n"+event(false, c.end))
	}
	o.options.Order = "time"
	return parse("f", g.inFiles(records), o.options)
}

func writeDump(g *generator, o object) (*File, error) {
	var records []string
	for _, c := range g.shuffledCalls() {
		operation := porcupine.Operation{Call: int64(c.begin), Return: int64(c.end)}
		operation.Input, operation.Output = o.dump(c.call)
		if c.outcome == "info" && g.IntN(2) == 0 {
			operation.Return, operation.Output = never.whole, nil
		} else if c.outcome == "info" {
			operation.Output = struct{ Unknown bool }{true}
		}
		records = append(records, string(rescue.Must(json.Marshal(operation))))
	}
	return parse("f", g.inFiles(records), o.options)
}

type registerInput struct {
	Op    bool
	Value int
}

func dumpRegister(c *call) (input, output any) {
	if c.f == "read" {
		return registerInput{Op: true}, c.result
	}
	return registerInput{Value: c.value.(int)}, 0
}

func dumpCASRegister(c *call) (input, output any) {
	in := struct{ Op, Arg1, Arg2 int }{Op: slices.Index([]string{"read", "write", "cas"}, c.f)}
	var out struct {
		Ok, Exists bool
		Value      int
	}
	switch c.f {
	case "read":
		out.Value, out.Exists = c.result.(int)
	case "write":
		in.Arg1 = c.value.(int)
	default:
		in.Arg1, in.Arg2, out.Ok = c.value.([]any)[0].(int), c.value.([]any)[1].(int), c.result == true
	}
	return in, out
}

func dumpStore(c *call) (input, output any) {
	argument, _ := c.value.(string)
	result, _ := c.result.(string)
	op := map[string]int{"get": 0, "put": 1, "append": 3}[c.f]
	return map[string]any{"Op": op, "Key": c.key, "Value": argument}, map[string]any{"Value": result}
}

func dumpVersionedStore(c *call) (input, output any) {
	in := map[string]any{"Op": 0, "Key": c.key, "Value": "", "Version": 0}
	out := map[string]any{"Value": "", "Version": 0, "Err": "OK"}
	if state, isRead := c.result.([]any); isRead {
		if out["Version"], out["Value"] = state[0], state[1]; state[0] == 0 {
			out["Err"] = "ErrNoKey"
		}
	} else if c.f == "put-if" {
		in["Op"], in["Version"], in["Value"] = 1, c.value.([]any)[0], c.value.([]any)[1]
		out["Err"] = map[any]string{true: "OK", false: "ErrVersion", "maybe": "ErrMaybe"}[c.result]
	}
	return in, out
}
