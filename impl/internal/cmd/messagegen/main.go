// Messagegen derives the mechanical code for messages from their declarations in
// impl/paxos/message.go: the trace codec, the model's Message, the conversions between the two, and
// the two notations for TLC. Run it with
//
//	go generate ./impl/paxos
//
// It reads the source text, so it also works while the generated code does not compile.
//
// The messages are the group of types with the comment "The messages between nodes." Their fields
// have the types listed in kinds.go, and these tags:
//
//	json:"name"        the key in a trace; with omitzero, zero is valid and is not written
//	since:"4"          the first version of the trace format that has the field
//	model:"BallotNum"  the field of model.Message that holds it, if not the one of the same name
//	reader:"From"      the number of a read, which belongs to this end of the envelope: From or To
//
// The wire format stays handwritten, because its layouts are frozen. So do the model's handlers,
// because they are an independent check of the roles.
package main

import (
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

func run(root string) error {
	source, err := os.ReadFile(filepath.Join(root, schemaFile))
	if err != nil {
		return err
	}
	files, err := generate(root, source)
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
	schemaFile = "impl/paxos/message.go"
	goHeader   = "// Code generated from " + schemaFile + " by go generate; DO NOT EDIT.\n\n"

	// Only the text between these two lines of traceModule is generated.
	traceModule = "spec/Trace.tla"
	tlaBegin    = `\* The messages, generated from ` + schemaFile + " by go generate. Do not edit.\n"
	tlaEnd      = `\* End of the generated messages.` + "\n"
)

// generate returns the text of each generated file, by its path below root.
func generate(root string, source []byte) (map[string][]byte, error) {
	s, err := parseSchema(source)
	if err != nil {
		return nil, err
	}
	files := map[string][]byte{}
	for dir, write := range map[string]func(*printer, schema){
		"impl/trace":                  writeCodec,
		"checker/model":               writeModel,
		"checker/internal/projection": writeProjection,
		"checker/refine":              writeComparisons,
		"checker/tracetlc":            writeTLCPrinter,

		"checker/internal/evaluator": writeStream,
	} {
		var p printer
		write(&p, s)
		name := dir + "/messages_gen.go"
		if files[name], err = format.Source([]byte(goHeader + p.String())); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	module, err := os.ReadFile(filepath.Join(root, traceModule))
	if err != nil {
		return nil, err
	}
	before, rest, _ := strings.Cut(string(module), tlaBegin)
	_, after, ok := strings.Cut(rest, tlaEnd)
	if !ok {
		return nil, fmt.Errorf("%s lacks the lines %q and %q", traceModule, tlaBegin, tlaEnd)
	}
	var p printer
	writeConstructors(&p, s)
	files[traceModule] = []byte(before + tlaBegin + p.String() + tlaEnd + after)
	return files, nil
}
