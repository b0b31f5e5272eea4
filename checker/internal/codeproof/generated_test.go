package codeproof

import (
	"cmp"
	_ "embed"
	"flag"
	"fmt"
	"hash/crc32"
	"math/big"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/coreproof"
	"multipaxos/checker/internal/rescue"
	"multipaxos/internal/testutil/testenv"
)

// Here the Go compiler judges the prover, on random programs from testdata/programs/grammar.txt.
// The programs have arithmetic, shared slices, pointers, closures, interfaces, package variables,
// functions that no theorem covers, and both right and wrong invariants and contracts.
//
// The prover may refuse a program as unsupported, but must accept at least a third of the programs.
// Each accepted program is compiled, and runs on two inputs. The test fails if the prover:
//
//   - proves a result other than the real result;
//   - proves that a panicking program cannot panic;
//   - proves that a function which writes changes nothing;
//   - cannot prove the real result. This is allowed for a program with a loop, a contract, or an
//     operation that the prover treats as unknown, such as a shift.
//
// All programs terminate, and none involves the protocol. So other tests check how the prover
// proves termination, and how it relates code to the core.
//
// make check tries 300 programs, and make check-release another 4,000. These commands try other
// programs. A failure prints the program, and a command that repeats the failure.
//
//	go test ./checker/internal/codeproof -v -timeout 0 -run GeneratedPrograms -args -first 1000000 -programs 100000
//	go test ./checker/internal/codeproof -run '^$' -fuzz Programs

var (
	programs  = flag.Int("programs", 300, "number of random programs")
	firstSeed = flag.Uint64("first", 0, "seed of the first random program")
	startRule = flag.String("rule", "$Program", "statements of the random programs; see testdata/programs/grammar.txt")

	//go:embed testdata/programs/prelude.go.txt
	preludeText string
	//go:embed testdata/programs/trusted.go.txt
	trustedText string
	//go:embed testdata/programs/driver.go.txt
	driverText string
)

// Linking is slow, so many programs share an executable. Fewer share a package of the prover, whose
// cost for each theorem grows with the package.
const (
	programsPerBuild   = 1000
	programsPerPackage = 40
)

func TestGeneratedPrograms(t *testing.T) { judgeSeeds(t, *firstSeed, *programs) }

func TestLongSampleOfPrograms(t *testing.T) {
	testenv.Need(t, testenv.Release)
	judgeSeeds(t, 1000, 4000)
}

func judgeSeeds(t *testing.T, first uint64, n int) {
	var sum tally
	for done := 0; done < n; done += programsPerBuild {
		judgePrograms(t, drawMany(first+uint64(done), min(programsPerBuild, n-done), *startRule), &sum)
		t.Logf("%+v", sum)
	}
	if n >= 300 && *startRule == "$Program" {
		require.Greater(t, sum.accepted, n/3, "the prover refuses too much")
		require.Greater(t, sum.confirmed, n/5, "the prover proves too little")
	}
}

// FuzzPrograms goes on with other seeds.
func FuzzPrograms(f *testing.F) {
	testenv.NeedZ3(f)
	f.Fuzz(func(t *testing.T, input []byte) {
		first := uint64(crc32.ChecksumIEEE(input)) * programsPerPackage
		judgePrograms(t, drawMany(first, programsPerPackage, *startRule), &tally{})
	})
}

// A tally counts programs. One is confirmed if its formula allows a compiled result and no other.
type tally struct{ programs, accepted, confirmed, wrong int }

// A trial is a sample that the prover has accepted.
type trial struct {
	sample
	x         *executor
	in, out   *term  // out is nil if all paths panic
	contracts []*run // the proofs of its contracts and lemmas

	results          []string // of the compiled program, for each input
	confirmed, wrong bool
}

func (c *trial) fail(t *testing.T, format string, args ...any) {
	if !c.wrong {
		t.Errorf("%s\n%s\nTo repeat: go test ./checker/internal/codeproof -run GeneratedPrograms "+
			"-args -programs 1 -first %d -rule '%s'", fmt.Sprintf(format, args...), c.sample, c.seed, c.rule)
	}
	c.wrong = true
}

func drawMany(first uint64, n int, rule string) (samples []sample) {
	for i := range uint64(n) {
		samples = append(samples, draw(first+i, rule))
	}
	return samples
}

func judgePrograms(t *testing.T, samples []sample, sum *tally) {
	z3 := newChecker(t, nil).z3
	var trials []*trial
	for some := range slices.Chunk(samples, programsPerPackage) {
		trials = append(trials, accept(t, some)...)
	}
	runCompiled(t, trials)

	var formulas, proofs questions
	for _, c := range trials {
		for i, result := range c.results {
			c.compare(t, c.inputs[i], result, &formulas, &proofs)
		}
	}
	formulas.answer(t, z3)
	proofs.answer(t, z3)

	sum.programs += len(samples)
	sum.accepted += len(trials)
	for _, c := range trials {
		if c.wrong {
			sum.wrong++
		} else if c.confirmed {
			sum.confirmed++
		}
	}
}

// compare asks whether the formula allows the compiled result for an input. It need not if an
// obligation fails, as for a wrong invariant. Otherwise the prover has proved a false theorem.
func (c *trial) compare(t *testing.T, input, result string, formulas, proofs *questions) {
	x := c.x
	given := x.equal(c.in, parseTerm(x.terms, c.in.sort, input))
	mustFail := func() {
		main := &run{builder: x.terms}
		for _, o := range x.obligations {
			narrowed := *o
			narrowed.query = x.and(given, o.query)
			main.obligations = append(main.obligations, &narrowed)
		}
		proofs.ask(append([]*run{main}, c.contracts...), func(proved []bool) {
			if !slices.Contains(proved, false) {
				c.fail(t, "false theorem: for the input %s, the result is not %s", input, result)
			}
		})
	}
	if result == "panic" || c.out == nil {
		if result != "panic" || c.total {
			mustFail()
		}
		return
	}

	equal := x.equal(c.out, parseTerm(x.terms, c.out.sort, result))
	claims := []*obligation{x.newObligation("It has another result.", x.and(given, equal))}
	if c.isExact() {
		claims = append(claims, x.newObligation("It has this result.", x.and(given, x.not(equal))))
	}
	formulas.ask([]*run{{builder: x.terms, obligations: claims}}, func(proved []bool) {
		switch {
		case proved[0]:
			mustFail()
		case len(proved) == 1:
		case proved[1]:
			c.confirmed = true
		default:
			c.fail(t, "unproved theorem: for the input %s, the result is %s", input, result)
		}
	})
}

var unknownFunction = regexp.MustCompile(`^(f\.|sort/|len/string)`)

// isExact reports whether the formula leaves nothing open, unlike that of a loop or a contract.
func (c *trial) isExact() bool {
	for _, t := range c.x.table {
		if t.newest > c.in.newest || t.kind == symbolTerm && unknownFunction.MatchString(t.op) {
			return false
		}
	}
	return true
}

// parseTerm reads nested structs of numbers and truth values, as package fmt prints them.
func parseTerm(b *terms, s *sort, text string) *term {
	words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune("{}, ", r) })
	var next func(s *sort) *term
	next = func(s *sort) *term {
		if s.isStruct {
			var fields []*term
			for _, f := range s.constructors[0].fields {
				fields = append(fields, next(f))
			}
			return b.construct(s.constructors[0], fields...)
		}
		word := words[0]
		words = words[1:]
		if n, ok := new(big.Int).SetString(word, 10); ok {
			return b.bigInt(n)
		}
		return b.bool(word == "true")
	}
	return next(s)
}

// goFile returns a file of package main with the imports that its text needs.
func goFile(text string) string {
	header := "package main\n"
	for _, name := range []string{"fmt", "iter", "slices", "sort"} {
		if strings.Contains(text, name+".") {
			header += fmt.Sprintf("import %q\n", name)
		}
	}
	return header + text
}

func (s sample) codeFile() string  { return fmt.Sprintf("code%d.go", s.seed) }
func (s sample) proofFile() string { return fmt.Sprintf("proof_%d_test.go", s.seed) }

// accept returns the samples that the prover neither refuses to execute, nor to classify.
func accept(t *testing.T, samples []sample) (trials []*trial) {
	texts := map[string]string{
		"prelude.go": goFile(smallTypes + preludeText), "proof_trusted_main_test.go": goFile(trustedText),
	}
	for _, name := range sharedFiles {
		data, err := os.ReadFile(filepath.Join(root, Protocol, name))
		require.NoError(t, err)
		texts[name] = strings.Replace(string(data), "package paxos", "package main", 1)
	}
	for _, s := range samples {
		texts[s.codeFile()], texts[s.proofFile()] = goFile(s.texts["code"]), goFile(s.texts["proof"])
	}
	p, err := load(texts, nil, &coreproof.Source{})
	if err != nil {
		file, _, _ := strings.Cut(err.Error(), ":")
		t.Fatalf("%v\n%s", err, texts[file])
	}

	refusals := map[string]string{} // by file
	var runs []*run
	for _, s := range samples {
		c := &trial{sample: s}
		switch err := rescue.Do(func() error { return c.execute(p) }); {
		case err == nil:
			trials, runs = append(trials, c), append(append(runs, c.x.run), c.contracts...)
		case strings.HasPrefix(err.Error(), "panic: "):
			c.fail(t, "the prover crashes: %v", err)
		default:
			refusals[s.codeFile()] = err.Error()
		}
	}
	_, err = p.classify(runs, nil)
	for line := range strings.Lines(fmt.Sprint(err)) {
		file, _, _ := strings.Cut(line, ":")
		refusals[file] = cmp.Or(refusals[file], line)
	}
	if *programs == 1 {
		t.Logf("%s\n%s", samples[0], cmp.Or(refusals[samples[0].codeFile()], "accepted"))
	}
	return slices.DeleteFunc(trials, func(c *trial) bool { return refusals[c.codeFile()] != "" })
}

// execute executes the program for an arbitrary input, and then the proofs of its contracts.
func (c *trial) execute(p *program) (err error) {
	defer rescue.Caught(&err)
	p.marks["total"] = c.total
	f := p.functions[fmt.Sprint("f", c.seed)]

	// Local contracts and definitions are known only to the theorems in their file.
	main := &theorem{name: f.name, pos: f.decl.Pos()}
	isOthers := func(t *theorem) bool { return p.fileOf(t.pos) != c.proofFile() }
	own := slices.DeleteFunc(slices.Clone(p.theorems), isOthers)
	if len(own) > 0 && c.seed%5 > 0 {
		main.pos = own[0].pos
	}
	c.x = p.newExecutor(main, nil)
	args := c.x.arbitraryArguments(f, nil)
	c.in, c.out = args[0].term, c.x.inline(&closure{function: f}, nil, args, false).term
	for _, t := range own {
		c.contracts = append(c.contracts, rescue.Must(p.execute(t, nil)))
	}
	return checkAcyclic(c.contracts)
}

// runCompiled sets the results of the trials.
func runCompiled(t *testing.T, trials []*trial) {
	var code, calls strings.Builder
	bySeed := map[string]*trial{}
	for _, c := range trials {
		code.WriteString(c.texts["code"] + c.texts["driver"])
		fmt.Fprintf(&calls, "{%d, f%[1]d, []input{%s}},\n", c.seed, strings.Join(c.inputs, ", "))
		bySeed[fmt.Sprint(c.seed)] = c
	}
	dir := t.TempDir()
	fmt.Fprintf(&code, "var calls = []call{\n%s}", &calls)
	text := goFile(smallTypes + preludeText + driverText + code.String())
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte(text), 0o644))
	out, err := exec.CommandContext(t.Context(), "go", "run", "-gcflags=-N -l", filepath.Join(dir, "main.go")).
		CombinedOutput()
	require.NoError(t, err, "%.2000s", out)

	for line := range strings.Lines(string(out)) {
		seed, result, _ := strings.Cut(strings.TrimSpace(line), " ")
		if c := bySeed[seed]; result == "writes" {
			c.fail(t, "false theorem: a function that no theorem covers leaves the state alone")
		} else {
			c.results = append(c.results, result)
		}
	}
	for _, c := range trials {
		require.Len(t, c.results, len(c.inputs), "%s", c.sample)
	}
}

// questions collects queries for one z3, which takes longer to start than to answer one.
type questions struct {
	script  strings.Builder
	queries int
	readers []func(proved []bool)
}

// ask arranges for read to learn which obligations of the runs are proved.
func (q *questions) ask(runs []*run, read func(proved []bool)) {
	first := q.queries
	for _, r := range runs {
		s := newScript(r.builder)
		for _, o := range r.obligations {
			s.ask(o, resourceLimit)
		}
		fmt.Fprintf(&q.script, "(push 1)\n%s(pop %d)\n", s, 1+len(s.scopes))
		q.queries += len(r.obligations)
	}
	end := q.queries
	q.readers = append(q.readers, func(proved []bool) { read(proved[first:end]) })
}

func (q *questions) answer(t *testing.T, z3 *solver) {
	// With triggers alone, z3 stops at a model that it cannot check against the axioms of slices.
	script := "(set-option :smt.mbqi false)\n" + q.script.String()
	answers, err := z3.run(t.Context(), script, func(string) bool { return false })
	require.NoError(t, err)
	require.Len(t, answers, q.queries)
	var proved []bool
	for _, a := range answers {
		proved = append(proved, coreproof.Answer(a) == coreproof.Unsat)
	}
	for _, read := range q.readers {
		read(proved)
	}
}
