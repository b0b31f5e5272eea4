// Messagegen derives the mechanical code for messages and for the state of the roles from their
// declarations in impl/paxos: the trace codec, the model's types, the conversions and comparisons
// between the two, and the two notations for TLC. Run it with
//
//	go generate ./impl/paxos
//
// It reads the source text, so it also works while the generated code does not compile.
//
// # Messages
//
// The messages are the group of types in message.go with the comment "The messages between nodes."
// Their fields have the types listed in kinds.go, and these tags:
//
//	json:"name"        the key in a trace; with omitzero, zero is valid and is not written
//	since:"4"          the first version of the trace format that has the field
//	model:"BallotNum"  the field of model.Message that holds it, if not the one of the same name
//	reader:"From"      the number of a read, which belongs to this end of the envelope: From or To
//
// # Roles
//
// The state of a role is its exported fields. A new field has one of the types Slot, Ballot,
// Proposal, bool, uint64, Address, Addresses, DiskID, Slots[Vote] and Slots[Proposal], but a
// Commander has no tables. The field NextSlot is called next_slot in a trace, and nextSlot in TLA+.
// A trace omits a new field until it is not zero, so stored traces stay readable. The only tag is
// since, as above.
//
// # What is not generated
//
// The wire format stays handwritten, because its layouts are frozen. So do the model's handlers,
// because they are an independent check of the roles.
package main

import (
	"errors"
	"fmt"
	"go/format"
	"os"
	"path/filepath"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: messagegen MODULE-ROOT")
		os.Exit(2)
	}
	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "messagegen:", err)
		os.Exit(2)
	}
}

// A reader returns the text of a file, by its path below the module's root.
type reader func(name string) ([]byte, error)

func run(root string) error {
	files, err := generate(func(name string) ([]byte, error) { return os.ReadFile(filepath.Join(root, name)) })
	if err != nil {
		return err
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(root, name), text, 0o644); err != nil {
			return err
		}
	}
	return nil
}

const (
	generatorDir = "impl/internal/cmd/messagegen"
	schemaFile   = "impl/paxos/message.go"
	rolesSource  = "the roles in impl/paxos"
	traceModule  = "spec/Trace.tla"
)

// messageWriters has the writer of each generated file.
var messageWriters = map[string]func(*printer, schema){
	"impl/trace/messages_gen.go":                  writeCodec,
	"checker/model/messages_gen.go":               writeModel,
	"checker/internal/projection/messages_gen.go": writeProjection,
	"checker/refine/messages_gen.go":              writeComparisons,
	"checker/tracetlc/messages_gen.go":            writeTLCPrinter,
	"checker/internal/evaluator/messages_gen.go":  writeStream,
}

// generate returns the text of each generated file, by its path below the module's root.
func generate(read reader) (map[string][]byte, error) {
	source, err := read(schemaFile)
	if err != nil {
		return nil, err
	}
	messages, err := parseSchema(source)
	if err != nil {
		return nil, err
	}
	roles, err := parseRoles(read)
	if err != nil {
		return nil, err
	}
	module, err := read(traceModule)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{traceModule: module}
	return files, errors.Join(
		addGoFiles(files, schemaFile, messages, messageWriters),
		addGoFiles(files, rolesSource, roles, roleWriters),
		replaceSection(files, "messages", schemaFile, messages, writeConstructors),
		replaceSection(files, "fields", rolesSource, roles, writeRoleFields))
}

// addGoFiles adds the files that the writers derive from the declarations in source.
func addGoFiles[D any](files map[string][]byte, source string, declarations D,
	writers map[string]func(*printer, D)) (err error) {
	for name, write := range writers {
		var p printer
		p.line("// Code generated from %s by go generate; DO NOT EDIT.\n", source)
		write(&p, declarations)
		if files[name], err = format.Source([]byte(p.String())); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// replaceSection replaces the text between two marked lines of traceModule.
func replaceSection[D any](files map[string][]byte, section, source string, declarations D,
	write func(*printer, D)) error {
	begin := fmt.Sprintf("\\* The %s, generated from %s by go generate. Do not edit.\n", section, source)
	end := fmt.Sprintf("\\* End of the generated %s.\n", section)
	before, rest, _ := strings.Cut(string(files[traceModule]), begin)
	_, after, ok := strings.Cut(rest, end)
	if !ok {
		return fmt.Errorf("%s lacks the lines %q and %q", traceModule, begin, end)
	}
	var p printer
	write(&p, declarations)
	files[traceModule] = []byte(before + begin + p.String() + end + after)
	return nil
}
