package command

// This file tests what a check reads in a directory: see package inputs.

import (
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/inputs"
)

// A folder has the contents of files by their paths. A content that begins with "->" is a link.
type folder map[string]string

func (f folder) with(prefix string, more folder) folder {
	joined := maps.Clone(f)
	for name, content := range more {
		joined[prefix+name] = content
	}
	return joined
}

func TestEachEntryOfADirectoryIsAccountedFor(t *testing.T) {
	const binary, unchecked = "\x7fELF\x02\x01\x00\x00\"call\":", " has operations that are not checked"
	right, wrong := events(ednEvent, rightValues), events(ednEvent, wrongValues)
	clients := folder{"c1/client-1.json": timedWriter}
	flat := folder{"client-1.json": timedWriter}
	jepsen := folder{"history.edn": right, "history.txt": events(textEvent, rightValues), "results.edn": "{}",
		"rate.png": binary, "n1/data.tar": binary, "n1/system.journal": binary, "independent/0/history.edn": right}
	jepsen["history.edn.gz"] = compressed(right)
	staleReader := folder{"c2/history.json": `{"f": "read", "result": null, "call": 5, "return": 6}`}
	const laterReader = `{"f": "write", "value": 9, "call": 500, "return": 600}`
	store := folder{}.with("test/1/", jepsen).with("test/2/", jepsen)
	failed, many := folder{"history.edn": wrong, "results.edn": "{}"}, folder{}
	for i := range 300 {
		many[fmt.Sprintf("plot-%03d.png", i)] = binary
	}

	for name, test := range map[string]struct {
		flags       string
		base, added folder
		code        int
		want        string
	}{
		"notes and programs": {"", flat, folder{"README": "Write " + timedReader, "harness": binary,
			"run": "#!/bin/sh\necho " + timedReader, "main.go": "// " + timedReader}, 0,
			"left out: 4 files without operations: README, harness, main.go, run\n"},
		"innocent names": {"", flat, folder{"config.json.example": "{}", "history.txt": "1 ls\n",
			"db.log.1.gz": compressed("up\n"), "client-1.zip": binary}, 0,
			"left out: 3 files without .*\nleft out: 1 file, not opened: client-1.zip"},
		"hidden copies": {"", flat, folder{".client-1.json.Xk3p9Q": timedWriter, ".old/b.json": timedWriter},
			0, "LINEAR"},
		"many plots": {"", flat, many, 0, "plot-007.png and 292 more\n"},
		"a store": {"", store, folder{"latest": "->gone", "history.html": "<p>"}, 0,
			"1 file .*\n.*4 files, not opened.*\n2 runs: 2 lin"},
		"links to runs":  {"", store, folder{"latest": "->test/2", "test/up": "->.."}, 0, "2 runs: 2 lin"},
		"a named record": {"", flat, folder{"README.md": timedReader}, 1, "VIOLATION"},

		"clients or runs": {"", clients, staleReader, 2, "^check: .*pass --layout clients"},
		"clients":         {"--layout clients", clients, staleReader, 1, "history.html --layout clients "},
		"runs":            {"--layout runs", clients, staleReader, 0, "2 runs: 2 linearizable"},

		"a harness's results": {"", flat, folder{"results.edn": "{}"}, 0, "without operations: results.edn"},

		"a hidden client": {"", flat, folder{".client-2.json": timedReader}, 2,
			"in/.client-2.json" + unchecked},
		"a hidden client that is read": {"--layout clients", flat, folder{".old/b.json": laterReader}, 0, "LINEAR"},
		"a cut history": {"", jepsen, folder{"history.txt": events(textEvent, rightValues) +
			events(textEvent, wrongValues)}, 2, "in/history.txt" + unchecked},
		"a key's history": {"", jepsen, folder{"independent/0/history.edn": wrong}, 2, "0/history.edn" + unchecked},

		"a banner":       {"", flat, folder{"b.out": "nohup\n" + timedReader}, 2, "in/b.out" + unchecked},
		"a packed file":  {"", flat, folder{"b/c.gz": compressed(timedReader)}, 2, "in/b/c.gz is an archive.*unpack"},
		"a broken link":  {"", flat, folder{"host-b": "->gone"}, 2, "in/host-b is a broken link"},
		"zeros":          {"", flat, folder{"b/c.json": "\x00\x00"}, 2, "in/b/c.json is named like the inputs"},
		"a cut client":   {"--layout clients", clients, folder{"c2/client-2.json": `{"f": "re`}, 2, "2.json is named"},
		"a packed write": {"", folder{"a.json": timedReader}, folder{"b.zip": binary}, 2, "in/b.zip is an archive"},
		"a second history": {"", folder{"history.edn": right}, folder{"history-2.edn": wrong, "z.tar": binary}, 2,
			"in/history-2.edn" + unchecked + ".*either: in/z.tar"},
		"a late operation": {"", jepsen, folder{"jepsen.log.1": strings.Repeat("starting\n", inputs.StartLength/10) +
			events(logPrefix+textEvent, wrongValues)}, 2, "in/jepsen.log.1" + unchecked},
		"a packed run":        {"", store, folder{"failed.tar.gz": binary}, 2, "in/failed.tar.gz is an archive"},
		"a nested run":        {"", store, folder{}.with("test/2/3/", failed), 1, "3 runs"},
		"a hidden run":        {"", store, folder{"a.zip": ""}.with(".3/", failed), 1, "3 runs"},
		"a lost history":      {"", store, folder{"test/3/test.jepsen": "JEPSEN"}, 2, "NO VERDICT +in/test/3"},
		"an empty history":    {"", store, folder{"test/3/history.edn": ""}, 2, "NO VERDICT +in/test/3"},
		"clients in a store":  {"", store, clients, 2, "NO VERDICT +in/c1: .*--layout"},
		"a store below a log": {"", folder{"jepsen.log": events(logPrefix+textEvent, rightValues)}, store, 0, "3 runs"},
		"journals of a test": {"", jepsen, folder{"n2/N2-1.journal": binary}, 2,
			"in/history.edn.gz is an archive|journal: not a journal"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for path, content := range test.base.with("", test.added) {
				putBelow(t, "in/"+path, content)
				if target, isLink := strings.CutPrefix(content, "->"); isLink {
					require.NoError(t, os.Remove("in/"+path))
					require.NoError(t, os.Symlink(target, "in/"+path))
				}
			}
			for _, verb := range []string{"verify ", "history "} {
				expect(t, test.code, verb+test.flags+" in", test.want)
			}
		})
	}
}

func TestRunOfThisProjectCoversNoOtherHistory(t *testing.T) {
	t.Chdir(t.TempDir())
	playInto(t, 0, addition)
	runStore(t, "real/nodes", func() {})
	expect(t, 0, "verify real/nodes") // What this writes is no further input.
	for _, dir := range []string{"in", "real"} {
		putFile(t, dir+"/N1.journal.txt", "Started bank.service.\n")
		expect(t, 0, "verify "+dir, "left out: 1 file without operations: N1.journal.txt")
		putBelow(t, dir+"/c/history.ndjson", textOf(t, "in/history.ndjson"))
		for _, verb := range []string{"verify ", "history ", "trace "} {
			expect(t, 2, verb+dir, dir+"/c/history.ndjson has operations")
		}
	}
	expect(t, 0, "merge real")
}

func TestOnlyFurtherJournalsWithholdAClustersViolation(t *testing.T) {
	t.Chdir(t.TempDir())
	staleJournals(1)(t)
	putFile(t, "in/notes.txt", "The client wrote "+timedReader)
	expect(t, 1, "verify in", "VIOLATION")
	putFile(t, "in/host-b.zip", "PK")
	for _, verb := range []string{"verify", "merge"} {
		expect(t, 2, verb+" in", "in/host-b.zip is an archive")
	}
}

func TestCopyOfAClientDecidesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	const add = `{"f": "add", "value": 1, "call": 1, "return": 2}` + "\n"
	read := func(sum int) string { return fmt.Sprintf(`{"f": "read", "result": %d, "call": 3, "return": 4}`, sum) }
	for _, sum := range []int{1, 2} { // The copy would cause a violation, or excuse one.
		putBelow(t, "in/a.json", add)
		putFile(t, "in/a.json~", strings.ReplaceAll(add, " ", ""))
		putFile(t, "in/b.json", read(sum))
		expect(t, 2, "history in", "in/a.json:1 and in/a.json~:1 have the same operation")
	}

	const event = `{"process": 0, "type": "%s", "f": "add", "value": 1, "time": 1}`
	pair := fmt.Sprintf(event+event, "invoke", "ok")
	expect(t, 2, "history --order time "+putFile(t, "a", pair)+" "+putFile(t, "b", pair), "the same operation")

	// A backup may differ from its original in an edited line.
	timeouts := strings.Repeat(`{"f": "add", "value": 1, "call": 1, "error": "timeout"}`+"\n", 9)
	expect(t, 1, "history "+putFile(t, "a", timeouts+read(10)))
	expect(t, 2, "history a "+putFile(t, "a~", timeouts+strings.Replace(read(10), "4", "5", 1)), "the same operation")

	// A repetition cannot cause a violation if the write is unanswered, or only overwrites.
	const write = `{"f": "write", "value": 1, "call": 1, "return": 2}` + "\n"
	for _, writes := range []string{timeouts, write} {
		expect(t, 1, "history "+putFile(t, "a", writes+read(77))+" "+putFile(t, "a~", writes))
	}
	swap := strings.Replace(write, "}", `, "result": null}`, 1)
	putFile(t, "a", swap+read(1))
	expect(t, 2, "history --returns old a "+putFile(t, "a~", swap), "the same operation")

	// Two clients may record equal operations.
	putFile(t, "a", add+read(2))
	expect(t, 0, "history a "+putFile(t, "b", add+`{"f": "read", "result": 2, "call": 5, "return": 6}`))
	expect(t, 1, "history "+putFile(t, "a", add+read(7))+" "+putFile(t, "b", read(7)))
}

func TestEndlessDeviceIsRefused(t *testing.T) {
	if _, err := os.Stat("/dev/zero"); err != nil {
		t.Skip(err)
	}
	expect(t, 2, "history /dev/zero", "/dev/zero:1: the device has no end")
}

func TestVerifyNamesTheCommandForALongLog(t *testing.T) {
	t.Chdir(t.TempDir())
	putFile(t, "log", strings.Repeat("starting\n", inputs.StartLength/8)+events(logPrefix+textEvent, wrongValues))
	expect(t, 2, "verify log", "give a long log to '.* history'")
	expect(t, 1, "history log")
}
