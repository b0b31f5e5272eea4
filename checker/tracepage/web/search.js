'use strict';
// The search. It finds an event by its sentence, and by every name that the page has for it.
const search = { hits: [] };

// normalized writes a text as the search compares it: "Slot 7" and "event 1,234" become one word each,
// and typed quotes match those of the sentences.
const normalized = text => text.toLowerCase().replace(/[“”]/g, '"').replace(/(\d),(?=\d{3})/g, '$1').replace(/\b(slot|event)[ =](?=\d)/g, '$1=');

// withEndings adds the endings of the compound names in a text, such as the Timeout of FollowTimeout.
const withEndings = text => [text, ...Array.from(text.matchAll(/[a-z](?=([A-Z][A-Za-z]*))/g), match => match[1])].join(' ');

// matcherOf returns a test of whether an event has a word. Letters match only at the start of a word,
// so that read does not find already. Numbers match only as a whole, so that c1 does not find c10.
function matcherOf(word) {
  const number = +word.match(/^(?:event=)?(\d+)$/)?.[1], literal = word.replace(/[^\w]/g, '\\$&');
  const start = /^\d/.test(word) ? '(?<!\\w)' : /^[a-z]/.test(word) ? '(?<![a-z])' : '';
  const pattern = new RegExp(start + literal + (/\d$/.test(word) ? '(?!\\d)' : ''));
  return (text, at) => at + run.first === number || pattern.test(text);
}

// searchedPart names the events that a search covers, if the page has only a part of the run.
const searchedPart = () => isPart() ? ` in events ${eventRange()} only` : '';

// wholeTexts returns the commands and responses that an event's sentence has cut.
function wholeTexts(at) {
  if (!run.words[at].includes('…”')) return '';
  const inTrace = [...run.lines[at].matchAll(/"(?:input|output)":("[^"\\]*(?:\\.[^"\\]*)*")/g)].map(match => JSON.parse(match[1]));
  const starts = run.words[at].match(/(?<=“)[^“]*(?=…”)/g) ?? [];
  const isCut = text => starts.some(start => text.replaceAll('\n', ' ').includes(start));
  return [...inTrace, ...run.readTexts[at] ?? []].filter(isCut).map(text => `“${text}”`).join(' ');
}

// remember keeps the search, the filter and the axis for a reload. A link has none of them.
const remember = address => history.replaceState({ query: $('#query').value, changes: $('#changes').checked, axis: view.axis }, '', address);

// find searches for events that have all the words.
function find(query) {
  if (!document.body.dataset.ready) return; // begin repeats the search
  const matchers = normalized(query).split(/\s+/).filter(word => word).map(matcherOf), labels = {};
  for (const f of findings) labels[f.at] = `${labels[f.at] ?? ''} ${f.label}`;
  search.hits = [];
  if (matchers.length) {
    run.lines.forEach((_, at) => {
      const text = normalized(withEndings(`${run.words[at]} ${wholeTexts(at)} ${run.action[at]} ${run.requests[at]} ${labels[at] ?? ''}`));
      if (matchers.every(matches => matches(text, at))) search.hits.push(at);
    });
  }
  $('#hits').textContent = matchers.length ? `${count(search.hits.length)} found${searchedPart()}` : '';
  remember();
  draw();
}

function nextHit(way) {
  const hits = search.hits;
  if (!hits.length) return;
  let i = firstAt(hits, way > 0 ? selected + 1 : selected) + (way > 0 ? 0 : -1);
  i = (i + hits.length) % hits.length;
  select(hits[i]);
  $('#hits').textContent = `${count(i + 1)} of ${count(hits.length)}${searchedPart()}`;
}
