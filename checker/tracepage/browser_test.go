package tracepage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"html/template"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
	"multipaxos/internal/text/abbrev"
	"multipaxos/internal/text/textfile"
)

// These tests run pages in a real browser. A test script runs after the page's own scripts, and
// reports its failures in the DOM that the browser prints.

func chromium(t *testing.T) string { return testenv.NeedProgram(t, "chromium") }

// browse opens a page with a fresh profile, and returns the DOM once its scripts are done. The
// console must stay empty.
func browse(t *testing.T, path string) string {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	args := []string{"--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
		"--disable-background-networking", "--disable-component-update", "--disable-sync", "--user-data-dir=" +
			t.TempDir(), "--enable-logging=stderr", "--window-size=1440,900", "--virtual-time-budget=60000",
		"--dump-dom"}
	if os.Getuid() == 0 {
		args = append(args, "--no-sandbox")
	}
	page := url.URL{Scheme: "file", Path: path}
	var errs strings.Builder
	cmd := exec.CommandContext(ctx, chromium(t), append(args, page.String())...)
	cmd.Stderr = &errs
	document, err := cmd.Output()
	require.NoError(t, err, "chromium does not work: repair it, or remove it from PATH to skip this test\n%s", &errs)
	require.FileExists(t, path)
	if isConfined(string(document), errs.String()) {
		t.Skipf("%s chromium, with permission to read %s: if it is a snap, set TMPDIR to a directory such as ~/tmp",
			testenv.MissingTool, os.TempDir())
	}
	assert.Empty(t, consoleOfPage(errs.String()), "the page wrote to the console")
	return string(document)
}

// consoleOfPage returns the console's lines in a browser's log, except those of the browser's own
// interface. That loads beside the page, and sometimes complains about the network.
func consoleOfPage(log string) (lines []string) {
	ofBrowser := regexp.MustCompile(`", source: chrome://\S* \(\d+\)\s*$`)
	for line := range strings.Lines(log) {
		if strings.Contains(line, "CONSOLE") && !ofBrowser.MatchString(line) {
			lines = append(lines, line)
		}
	}
	return lines
}

func TestOnlyTheBrowserMayWriteToTheConsole(t *testing.T) {
	for message, count := range map[string]int{
		`"Slow network is detected.", source: chrome://omnibox-popup.top-chrome/ (0)`: 0,
		`"Uncaught TypeError", source: file:///page.html (7)`:                         1,
		`"see ", source: chrome://flags (1)", source: file:///page.html (7)`:          1,
		`"the first of two lines`: 1,
	} {
		assert.Len(t, consoleOfPage("[1:1:WARNING] no bus\n[1:1:INFO:CONSOLE:7] "+message+"\n"), count, message)
	}
}

// isConfined reports whether the browser could not read the page, as happens in a snap, which has
// its own temporary directory. Depending on its version, it prints nothing or its error page.
func isConfined(document, log string) bool {
	return (document == "" || strings.Contains(document, `id="main-frame-error"`)) &&
		regexp.MustCompile(`ERR_(FILE_NOT_FOUND|ACCESS_DENIED)`).MatchString(document+log)
}

func TestOnlyAConfinedBrowserIsSkipped(t *testing.T) {
	assert.True(t, isConfined("", "Page load failed: net::ERR_FILE_NOT_FOUND"))
	assert.True(t, isConfined(`<div id="main-frame-error">ERR_ACCESS_DENIED</div>`, ""))
	assert.False(t, isConfined("<html></html>", "net::ERR_FILE_NOT_FOUND"), "the page lacks a resource")
	assert.False(t, isConfined("", "Renderer crashed"))
}

const harness = `'use strict';
const faults = [], until = async (what, done) => { for (let i = 0; !done(); i++) { if (i > 500) throw new Error('never: ' + what); await new Promise(r => setTimeout(r, 20)); } };
const want = (what, found, expected) => { if (JSON.stringify(found) !== JSON.stringify(expected)) faults.push(what + ': got ' + JSON.stringify(found) + ', want ' + JSON.stringify(expected)); };
const press = (key, more) => document.activeElement.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true, cancelable: true, ...more }));
const shown = () => selected + run.first;
async function test(data) { %s }
until('ready', () => document.body.dataset.ready).then(() => test(%s)).catch(e => faults.push(String(e.stack || e))).then(() => { document.body.dataset.faults = JSON.stringify(faults); });
`

// runInPage runs a script in the page of a run. The script is the body of an async function with
// the parameter data.
func runInPage(t *testing.T, r Run, script string, data any) {
	t.Helper()
	chromium(t)
	c, err := r.build(filepath.Dir(r.Trace))
	require.NoError(t, err)
	text, err := json.Marshal(data)
	require.NoError(t, err)
	c.Scripts = append(c.Scripts, template.JS(fmt.Sprintf(harness, script, text)))
	// TMPDIR may contain these characters. Unescaped, they make a working browser look confined.
	path := filepath.Join(t.TempDir(), "page #1 %41.html")
	require.NoError(t, textfile.WriteWith(path, c.write))
	found := regexp.MustCompile(`<body[^>]* data-faults="([^"]*)"`).FindStringSubmatch(browse(t, path))
	require.NotNil(t, found, "the test script did not finish")
	var faults []string
	require.NoError(t, json.Unmarshal([]byte(html.UnescapeString(found[1])), &faults))
	for _, fault := range faults[:min(len(faults), 3)] {
		t.Error(fault)
	}
}

// savedRun returns the checked trace and history of an archive.
func savedRun(t *testing.T, archive string) Run {
	text, err := os.ReadFile(archive)
	require.NoError(t, err)
	dir := t.TempDir()
	r := Run{Trace: filepath.Join(dir, "trace.ndjson"), History: filepath.Join(dir, "history.ndjson")}
	for _, path := range []string{r.Trace, r.History} {
		_, part, found := strings.Cut(string(text), "\n-- "+filepath.Base(path)+" --\n")
		require.True(t, found)
		part, _, _ = strings.Cut(part, "\n-- ")
		require.NoError(t, os.WriteFile(path, []byte(strings.TrimSuffix(part, "\n")+"\n"), 0o644))
	}
	r.Verdict, err = Judge(r.Trace, r.History)
	require.NoError(t, err)
	return r
}

// staleScoutRun returns a run of bug S1, in which a Leader keeps its Scout. Event 32 is the first
// wrong step, and event 42 breaks a property.
func staleScoutRun(t *testing.T) Run {
	r := savedRun(t, "testdata/S1.txtar")
	require.Len(t, r.Verdict.Findings, 1)
	r.Verdict.Findings = append(r.Verdict.Findings,
		Finding{Property: "OneLeaderPerBallot", Event: 42, Text: "N1 leads at (4,N1), and N1 did before"})
	return r
}

// Each value has a line. The header shows only the first lines, so that the diagram keeps its room.
func TestValuesOfAPropertyAreLines(t *testing.T) {
	r := staleScoutRun(t)
	r.Verdict.Findings = []Finding{{Property: "Mine", Event: 42,
		Values: strings.Fields(strings.Repeat("<b>x</b> ", 20))}}
	runInPage(t, r, `
	const lines = where => [...document.querySelectorAll(where + ' code.value')];
	want('lines', [lines('#findings').length, lines('#state').length], [6, 20]);
	want('text', lines('#state')[0].textContent, '<b>x</b>');
	want('one below another', lines('#state')[1].offsetTop > lines('#state')[0].offsetTop, true);`, nil)
}

// The page opens at the first wrong step, and keys, buttons and links navigate from there.
func TestKeysAndLinks(t *testing.T) {
	runInPage(t, staleScoutRun(t), `
	want('opens on', shown(), 32);
	const state = $('#state').textContent;
	for (const text of ['First wrong step', 'scout.ballot_num = none', 'scout.ballot_num = (3,N1)', 'event 33', '(*Leader).HandlePreempted']) want(text, state.includes(text), true);
	want('received', /received N.->N1 Preempted slot=/.test($('.finding').textContent), true);
	want('wrong cell', $('#state td.wrong').textContent, '(3,N1), promised by N2expected scout.ballot_num = none');
	want('verdict', $('#verdict').className + $('h1').textContent.slice(0, 8), 'bad✘ FAILED');
	$('#state table').style.width = '200px'; // as narrow as the cells of many nodes
	want('cells that overflow', [...document.querySelectorAll('#state td')].filter(c => c.scrollWidth > c.clientWidth + 1).length, 0);
	want('rows that overflow', [...document.querySelectorAll('.event > *')].filter(c => c.offsetHeight > c.parentNode.offsetHeight).length, 0);
	want('address', location.hash, '#event=32');

	press('ArrowRight'); want('right', shown(), 33);
	press('k'); press('k'); want('k k', shown(), 31);
	press('ArrowRight', { shiftKey: true }); want('shift right', shown(), 32);
	press('v'); want('v', shown(), 42); press('v'); want('v again', shown(), 32);
	press('c'); want('c', shown(), 31);
	press('Home'); want('Home', shown(), 1); press('End'); want('End', shown(), 43);
	press('o'); want('o', view.axis, 'time'); press('o'); want('o again', view.axis, 'order');
	press('0'); const wide = view.to - view.from; press('+'); want('+', view.to - view.from < wide, true); press('-'); want('-', view.to - view.from >= wide * .99, true);
	press('?'); want('?', $('#keys').open, true); $('#keys button').click(); want('closed', $('#keys').open, false);

	press('/'); want('/', document.activeElement.id, 'query');
	$('#query').value = 'now leads'; press('Enter'); want('first hit', [search.hits.length, shown()], [3, 17]);
	press('j'); want('typing is no command', shown(), 17);
	press('Escape'); want('left', document.activeElement.id, 'list'); want('no hits', search.hits.length, 0);

	document.querySelector('[data-finding="0"]').click(); want('finding', shown(), 32);
	$('#state button.link').click(); want('link', shown(), 33);
	$('#next').click(); want('next', shown(), 34);
	$('#event-35').click(); want('row', shown(), 36);
	$('#changes').click(); want('listed', [listed(), rows.includes(selected)], [run.matters.filter(m => m).length, true]);
	want('every link is a button', document.querySelectorAll('[data-event]:not(button):not(.event)').length, 0);
	const box = canvas.getBoundingClientRect(), at = { clientX: box.left + x(31), clientY: box.top + y(0), bubbles: true, pointerId: 1 };
	canvas.setPointerCapture = () => {};
	canvas.dispatchEvent(new PointerEvent('pointerdown', at)); canvas.dispatchEvent(new PointerEvent('pointerup', at)); want('click on the map', shown(), 32);
	`, nil)
}

// Every name that the page prints can be searched for, and a number matches only as a whole.
func TestSearchFindsWhatThePageNames(t *testing.T) {
	r := staleScoutRun(t)
	for _, path := range []string{r.Trace, r.History} {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		renamed := regexp.MustCompile(`"(client|client_id)":1,`).ReplaceAll(text, []byte(`"$1":10,`))
		require.NoError(t, os.WriteFile(path, renamed, 0o644))
	}
	runInPage(t, r, `
	const hits = query => { $('#query').focus(); $('#query').value = query; press('Enter'); return search.hits.map(at => at + run.first); };
	want('calls', run.calls.some(call => call.name === 'c10#1'), true);
	for (const { name, from, to } of run.calls) {
		want(name + ' is called', hits(name).includes(from + run.first), true);
		want(name + ' is answered', to < 0 || hits(name).includes(to + run.first), true);
	}
	const carriers = run.lines.flatMap((line, at) => parse(line).message?.fields.proposal?.client_id === 10 ? at + run.first : []);
	want('messages', carriers.length > 0 && carriers.every(event => hits('c10#1').includes(event)), true);
	want('another client', hits('c1'), []);
	want('an event', [hits('event 36'), hits('36').includes(36), hits('event 3')], [[36], true, [3]]);
	want('a finding', hits('OneLeaderPerBallot'), [42]);
	want('parts of words', [hits('lead').length > 0, hits('eads'), hits('PerBallot').includes(42)], [true, [], true]);
	want('a ballot', hits('(3,N1)').includes(32), true);`, nil)
}

// A page begins again after a reload, and when the reader goes back to it.
func TestPageKeepsItsAxis(t *testing.T) {
	runInPage(t, staleScoutRun(t), `
	press('o'); begin(); want('axis', [view.axis, $('#axis').value], ['time', 'time']);`, nil)
}

func TestStepLeavesAHiddenEventForItsNeighbours(t *testing.T) {
	runInPage(t, staleScoutRun(t), `
	$('#changes').click();
	const hidden = run.lines.map((_, at) => at).filter(at => !rows.includes(at) && at > rows[0] && at < rows.at(-1));
	want('some are hidden', hidden.length > 0, true);
	for (const at of hidden) {
		select(at); press('ArrowRight'); want('after ' + at, selected, rows.find(row => row > at));
		select(at); press('ArrowLeft'); want('before ' + at, selected, rows.findLast(row => row < at));
	}`, nil)
}

func TestFilterKeepsARowForEachHit(t *testing.T) {
	runInPage(t, staleScoutRun(t), `
	$('#changes').click();
	find('N1');
	want('some hits change nothing', search.hits.some(at => !run.matters[at]), true);
	for (const _ of search.hits) {
		press('n');
		want('row of ' + selected, $('.event[aria-selected=true]')?.dataset.event, String(selected));
		want('other rows', rows.filter(at => at !== selected && !run.matters[at]), []);
	}`, nil)
}

func TestControlsThatWereUsedDuringTheLoadApply(t *testing.T) {
	runInPage(t, staleScoutRun(t), `
	$('#changes').checked = true; $('#query').value = '"transfer alice bob 18"';
	begin();
	want('filtered', listed() < run.lines.length, true);
	want('found with straight quotes', search.hits.length > 0, true);`, nil)
}

func TestPageSaysWhichEventsItLacks(t *testing.T) {
	runInPage(t, Run{Trace: everyFaultTrace, Event: 30, limit: 20}, `
	want('opens on', shown(), 30);
	find('nothing'); want('search', $('#hits').textContent, '0 found in events 15–34 only');
	location.hash = '#event=5';
	await until('the first event', () => shown() === 15);
	want('note', /^This page has no event 5\. .* check page --event 5 tiny.ndjson/.test($('#beyond').innerText), true);
	`, nil)
}

func TestCommandForAnotherPartQuotesTheTrace(t *testing.T) {
	text, err := os.ReadFile(everyFaultTrace)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "Ann's <b>run; 2.ndjson")
	require.NoError(t, os.WriteFile(path, text, 0o644))
	runInPage(t, Run{Trace: path, limit: 20}, `want('command', $('#beyond code').textContent, data);`,
		`check page --event NUMBER 'Ann'\''s <b>run; 2.ndjson'`)
}

func TestValuesAreWrittenAsInTheTerminal(t *testing.T) {
	admission, token := paxos.Proposal{Caller: 2, Disk: 0x21}, strings.Repeat("a", 60)
	runInPage(t, staleScoutRun(t), `
	want('a disk', proposal({ caller: 'N2', disk: 0x21 }), data.admission);
	want('an empty input', proposal({ caller: 'N2', client_id: 1, seq: 1 }), 'c1#1@N2 ""');
	want('signatures', data.tokens.map(brief), data.short);

	const texts = [];
	canvas.getContext('2d').fillText = text => texts.push(String(text));
	run.calls = Array.from({ length: 3 }, (_, i) =>
		({ name: 'c1#' + i, input: '👍🏽'.repeat(200), output: '', from: i, to: 20 + i, left: -1 }));
	layOut(); showAll();
	const cut = texts.filter(text => text.includes('👍'));
	want('cut labels', cut.length > 0 && cut.every(text => text.endsWith('👍🏽…')), true);
	`, map[string]any{"admission": admission.String(), "tokens": []string{token, token[1:]},
		"short": []string{abbrev.Tokens(token), abbrev.Tokens(token[1:])}})
}

// The address names an event and one of its findings, also if the reader edits it.
func TestAddressChoosesAmongTheFindingsOfAnEvent(t *testing.T) {
	r := staleScoutRun(t)
	r.Verdict.Findings = append(r.Verdict.Findings, Finding{Property: "Linearizability", Event: 42})
	runInPage(t, r, `
	const panel = () => [...document.querySelectorAll('.why strong')].map(title => title.textContent);
	location.hash = '#event=42&finding=Linearizability';
	await until('the event', () => shown() === 42);
	want('panel', panel(), ['Linearizability violated', 'OneLeaderPerBallot violated']);
	document.querySelector('[data-finding="1"]').click(); want('button', [panel()[0], location.hash], ['OneLeaderPerBallot violated', '#event=42']);
	press('v'); want('v', panel()[0], 'Linearizability violated');
	want('source', $('#state summary').textContent, 'the event, line 43 of trace.ndjson');`, nil)
}

// The diagram has both decisions of a slot, and names the calls for which it has no row.
func TestDiagramHidesNothing(t *testing.T) {
	r := savedRun(t, testenv.Path("histories/S1.txtar"))
	runInPage(t, r, `
	want('slot 2', run.decided.filter(d => d.slot === 2).map(d => d.isConflict), [true, true]);
	const texts = [];
	canvas.getContext('2d').fillText = text => texts.push(String(text));
	run.calls = Array.from({ length: 12 }, (_, i) => ({ name: 'c' + i + '#1', input: 'get', from: 0, to: -1, left: -1 }));
	layOut(); showAll();
	want('calls without a trace', run.calls.filter(call => !texts.some(text => text.includes(call.name))), []);`, nil)
}

func TestLongPageIntroducesAShortRun(t *testing.T) {
	testenv.Need(t, testenv.CI)
	r := staleScoutRun(t)
	r.Verdict = Verdict{Outcome: Passed}
	runInPage(t, r, `
	want('opens on', [shown(), $('#welcome').hidden], [1, false]);
	want('names a call', $('#welcome').textContent.includes('transfer alice bob 18'), true);
	[...document.querySelectorAll('#welcome button')].find(b => b.textContent.endsWith('leads')).click();
	want('first election', run.words[selected].includes('now leads'), true);
	$('#welcome').hidden = true; begin(); // as after a reload, with an event in the address
	want('reloaded', [run.words[selected].includes('now leads'), $('#welcome').hidden], [true, false]);
	`, nil)
}

// After each event, the page must reconstruct the same state as trace.Reader, also if it starts in
// the middle of the run.
func TestPageRebuildsNodeStates(t *testing.T) {
	requireNodeStates(t, map[string]Run{"part": {Trace: everyFaultTrace, Event: 32, limit: 32}})
}

func TestLongPageRebuildsNodeStates(t *testing.T) {
	testenv.Need(t, testenv.CI)
	requireNodeStates(t, map[string]Run{"S1": staleScoutRun(t), "every fault": {Trace: everyFaultTrace}})
}

var everyFaultTrace = testenv.Path("impl/trace/testdata/tiny.ndjson")

func requireNodeStates(t *testing.T, runs map[string]Run) {
	for name, r := range runs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runInPage(t, r, `
			const sorted = v => v && typeof v === 'object' && !Array.isArray(v) ? Object.fromEntries(Object.keys(v).sort().map(k => [k, sorted(v[k])])) : v;
			const states = run.nodes.map(() => null);
			want('events', data.length >= run.lines.length && run.lines.length > 30, true);
			data.forEach((event, i) => {
				if (event.node) { const whole = {}; changeState(whole, { state: event.state }); states[run.row[event.node]] = event.state && whole; }
				const at = i + 1 - run.first;
				if (at < 0 || at > last()) return;
				statesAfter(at).forEach((state, n) => {
					const { disk, down, idle, ...roles } = state;
					if (roles.acceptor) roles.acceptor = { decided: 0, ...roles.acceptor }; // older traces lack it
					want('N' + (n + 1) + ' after event ' + (i + 1), sorted(roles), sorted(states[n] || {}));
					want('up', !down, !!states[n]);
				});
			});
			`, statesOf(t, r.Trace))
		})
	}
}

// statesOf lists, for each event, its node and that node's full state, which is absent if the node
// is down.
func statesOf(t *testing.T, path string) (list []map[string]any) {
	r, err := trace.Open(path)
	require.NoError(t, err)
	defer func() { _ = r.Close() }()
	for {
		e, err := r.Next()
		if errors.Is(err, io.EOF) {
			return list
		}
		require.NoError(t, err)
		event := map[string]any{}
		if e.IsStep() {
			state, err := json.Marshal(&e.State)
			require.NoError(t, err)
			event["node"], event["state"] = e.Node, json.RawMessage(state)
		} else if e.Action == trace.Crash {
			event["node"] = e.Node
		}
		list = append(list, event)
	}
}

// Text from clients must never be interpreted as HTML, wherever it is shown.
func TestClientTextIsEscaped(t *testing.T) {
	const evil = `</script><script>document.body.dataset.evil='yes'</script><img src=x onerror=alert(1)>`
	r := staleScoutRun(t)
	text, err := os.ReadFile(r.Trace)
	require.NoError(t, err)
	quoted, err := json.Marshal(evil)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(r.Trace,
		[]byte(strings.ReplaceAll(string(text), `"transfer alice bob 18"`, string(quoted))), 0o644))
	r.Verdict.Title, r.Verdict.Command, r.Verdict.Findings[1].Text = evil, evil, evil
	r.Links = []Link{{File: `x"onclick="alert(1)`, Text: evil}}
	runInPage(t, r, `
	for (let i = 1; i <= 43; i++) { press('ArrowRight'); document.querySelectorAll('details').forEach(d => { d.open = true; }); }
	press('v');
	want('elements injected by the text', document.querySelectorAll('img, [onclick], [onerror], main script').length, 0);
	want('scripts that ran', document.body.dataset.evil, undefined);
	want('shown', [$('h1'), $('#findings'), $('#about'), list].map(e => e.textContent.includes('<img src=x')), [true, true, true, true]);
	`, nil)
}
