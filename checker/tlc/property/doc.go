// Package property finds the properties that a user has added to the TLA+ specification, in
// Invariants.tla or in a module that extends MultiPaxos.
//
// An added definition is a property if it is a formula without parameters, is not LOCAL, and is
// not used by another definition or to define a model. The package only reads tokens, and leaves
// evaluation to TLC. If it misses or misjudges a definition, then TLC or [Set.Confirm] reports an
// error, or [Set.Notes] names the definition.
//
// docs/verify/properties.md is the manual. The sections below have the limits that it leaves out.
//
// # Properties and helpers
//
//   - A definition that only joins properties, as in Name == First /\ Second, is checked part by
//     part, under the names of the parts. If another definition also uses a part, Name is checked
//     as a whole, unless some part is about steps.
//   - A definition that is evidently a set, a number or another value is a helper, and so is one in
//     a nested module. A lone field, as in First == replica[1].slot, is taken for a formula, and
//     TLC then reports an error. Mark such a definition as LOCAL.
//   - A definition that MC.tla or a model's configuration uses, as after CONSTRAINT or NEXT, is a
//     helper. A name after INVARIANT or PROPERTY remains a property.
//   - A prime inside ENABLED does not make a formula a property of steps.
//
// Several modules must be joined with EXTENDS, because the formulas inside an INSTANCE are not
// properties. A module may have at most 1 MiB, and no new CONSTANT or VARIABLE. TLC ignores its
// ASSUME statements, and does not show what it prints.
//
// # Reading a module
//
// If TLC's parser cannot list the definitions, or finds one that this package has overlooked, the
// command exits with 2.
//
// A property that has a misspelled type of message gets no verdict, but the other properties of its
// module still get theirs. The search for such strings follows names and calls, but does not look
// into tuples or computed strings. Any other string that the specification never uses gets a
// warning.
//
// The package does not look inside an INSTANCE of a user's module, so all properties then count as
// reading msgs. The registers of TLCSet below 9000 are the user's.
//
// # The search of check properties
//
// Shrinking long runs may exceed --limit by half, and need not find the shortest run: a violation
// after thousands of events may keep several hundred. The replay that confirms a violation cannot
// be cut short. It evaluates the violated property at up to 250 events, and can keep the search
// past its limit.
//
// If a single evaluation exceeds about ten million expressions, which take a second or more, the
// property skips the rest of that run. A single operator on a huge set is stopped after about two
// CPU seconds, and its property skips the rest of the search.
//
// In a recorded run, the last event is never skipped, however long it takes. The command goes
// through the run once for all properties, and then again for the very slow ones.
//
// Ctrl-C ends the search early. The command still confirms and saves the violations that it has
// found, without shrinking them further. If there is none, the exit code is 2. For a recorded run,
// it reports the results of a finished pass, and the other properties are not evaluated. A second
// Ctrl-C quits at once, without a report.
//
// TLC replays steps mainly to confirm a violation. If an action or a built-in property was edited,
// the search spends half of its time on replays, because only they evaluate that text. With another
// jar of TLC, or a property that uses TLCGet or TLCSet, TLC must replay every step. The search is
// then much slower, checks only the start of each run, and shrinks no run. A slow property then
// skips nothing, and can delay the end of the search.
//
// # Properties on long traces
//
// The variables msgs, answers and crashes, and the field machine, describe the whole past of a run.
// To stay fast, TLC replays a trace in segments, of 1,000 events or --segment, and forgets that
// past between them. So a second pass evaluates properties of the past on the later segments, and
// skips events if a property is slow. There is no second pass with another jar, or on the fresh
// traces of make check, whose segments have 400 events. The test crashes' = crashes does not count
// as reading the past. A property of steps limits TLC to one thread.
//
// TLC also reads the built-in invariants, such as Agreement, from Invariants.tla, so an edit there
// applies to traces. They get no second pass, so a rule that needs an earlier message must be a new
// definition. If the traces have at most 1,000 events in all, check trace --tlc evaluates the
// built-in invariants at every event. Otherwise it evaluates most of them only at the end of each
// segment. The standard error says which case applies.
//
// The built-in properties of steps, such as MembersStay, are always evaluated at every step. They
// must keep the form [][A]_vars, so add a condition inside the brackets.
package property
