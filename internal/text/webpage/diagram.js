'use strict';
// The diagram of time of the trace page and the playground: one lane per node, drawn on a canvas.
// Both pages have the same content as text. checker/playground/web/types.d.ts describes its input.

const BANDS = ['silent', 'promised', 'asks', 'leads', 'down'];
const SEGMENTER = new Intl.Segmenter(); // finds the characters, between which a text may be cut
const FATES = { loss: 'lost', partition: 'dropped by a partition', crashed: 'the receiver was down', refused: 'rejected' };

// followLane ends and begins the bands of a node whose lane changes. A lane has a ballot or a label
// for each kind of band that it shows.
function followLane(bands, was, is, at) {
  for (const kind of BANDS) {
    if (was[kind] === is[kind]) continue;
    const open = was[kind] && bands.findLast(b => b.kind === kind);
    if (open) open.to = at;
    if (is[kind]) bands.push({ kind, from: at, to: -1, text: is[kind] });
  }
}

// firstAt returns the index of the first of the ascending values that is at least value.
function firstAt(values, value) {
  let from = 0, to = values.length;
  while (from < to) { const middle = (from + to) >> 1; if (values[middle] < value) from = middle + 1; else to = middle; }
  return from;
}

// newDiagram returns the functions that draw a run. marks returns what to highlight. A small diagram
// has no overview and no row of slots.
function newDiagram(canvas, run, marks, isSmall = false) {
  const pen = canvas.getContext('2d');
  const LEFT = 58, RIGHT = 14;
  const AXIS = isSmall ? 16 : 34, TOP = AXIS + 12; // the overview and the axis's labels are above AXIS
  const CALL = isSmall ? 17 : 12; // the height of a row of calls
  const last = () => run.node.length - 1;
  const content = () => marks().only ?? run; // the copies and calls to draw
  const colourOf = n => `n${n >= 0 ? 1 + n % 7 : 0}`;
  const view = { axis: 'order', from: 0, to: 1 };
  const size = { width: 0, height: 0, lane: 40, rows: 1, clients: 0, slots: 0 };
  const COLOURS = ['back', 'panel', 'line', 'text', 'dim', 'link', 'chosen', 'bad', 'good', 'cut', 'message', 'n0', 'n1', 'n2', 'n3', 'n4', 'n5', 'n6', 'n7'];
  let colour = {}, stripes = {};

  // position maps an event to the axis, x maps it to the canvas, and axisAt maps a pixel back to the
  // axis.
  const position = at => view.axis === 'time' ? run.time[at] : at;
  const scale = () => (size.width - LEFT - RIGHT) / (view.to - view.from);
  const x = at => LEFT + (position(at) - view.from) * scale();
  const axisAt = px => view.from + (px - LEFT) / scale();
  const overviewAt = px => (px - LEFT) / (size.width - LEFT - RIGHT) * position(last());
  const y = node => TOP + size.lane * (node + .5);
  const placeAt = value => Math.min(last(), view.axis === 'time' ? firstAt(run.time, value) : Math.max(0, Math.ceil(value)));
  const ownerColour = ballot => colour[colourOf(run.row[/N\d+/.exec(ballot)])];

  function readColours() {
    const style = getComputedStyle(document.documentElement);
    colour = Object.fromEntries(COLOURS.map(name => [name, style.getPropertyValue('--' + name).trim()]));
    stripes = {}; drawn.key = '';
  }

  function layOut() {
    const nodes = run.nodes.length, ratio = devicePixelRatio || 1;
    size.lane = nodes <= 2 ? 66 : nodes <= 3 ? 56 : nodes <= 5 ? 42 : Math.max(18, 220 / nodes);
    const needed = packCalls();
    size.rows = Math.min(isSmall ? 4 : 10, needed);
    size.clients = TOP + size.lane * nodes + 6;
    size.slots = size.clients + Math.min(size.rows + 1, needed) * CALL + 4; // One more row names the calls that have none.
    size.height = size.slots + (isSmall ? 0 : 18);
    size.width = canvas.clientWidth;
    canvas.style.height = size.height + 'px';
    canvas.width = size.width * ratio; canvas.height = size.height * ratio;
    pen.setTransform(ratio, 0, 0, ratio, 0, 0);
    drawn.key = '';
  }

  // packCalls gives each call the first row that is free when it begins, and returns the number of rows.
  const callEnd = call => call.to >= 0 ? call.to : call.left >= 0 ? call.left : last();
  function packCalls() {
    const ends = [];
    for (const call of content().calls) {
      let row = ends.findIndex(end => end < call.from);
      if (row < 0) row = ends.length;
      call.row = row; ends[row] = callEnd(call);
    }
    return Math.max(1, ends.length);
  }

  // ---- drawing tools

  function line(x1, y1, x2, y2) { pen.beginPath(); pen.moveTo(x1, y1); pen.lineTo(x2, y2); pen.stroke(); }
  function ink(c, width = 1) { pen.strokeStyle = pen.fillStyle = c; pen.lineWidth = width; }

  function striped(c, width) {
    return stripes[c + width] ||= (() => {
      const tile = document.createElement('canvas'), p = tile.getContext('2d');
      tile.width = tile.height = width; p.strokeStyle = c; p.lineWidth = width / 4;
      for (const shift of [-width, 0, width]) { p.beginPath(); p.moveTo(shift, width); p.lineTo(shift + width, 0); p.stroke(); }
      return pen.createPattern(tile, 'repeat');
    })();
  }

  // tag draws a label unless it would overlap another, and returns whether it did.
  let taken = [];
  let takenByLanes = []; // the selection is drawn later, and must avoid these too
  function tag(text, left, middle, c, room = Infinity) {
    const width = pen.measureText(text).width;
    if (width > room) return false;
    left = Math.max(LEFT + 2, Math.min(left, size.width - RIGHT - width));
    const box = [left - 2, middle - 6, left + width + 2, middle + 6];
    if (taken.some(t => box[0] < t[2] && box[2] > t[0] && box[1] < t[3] && box[3] > t[1])) return false;
    taken.push(box);
    pen.globalAlpha = .85; pen.fillStyle = colour.back; pen.fillRect(box[0], box[1], width + 4, 12);
    pen.globalAlpha = 1; pen.fillStyle = c; pen.fillText(text, left, middle);
    return true;
  }

  function clipped(text, left, middle, room) {
    if (room < 20) return;
    if (pen.measureText(text).width <= room) return pen.fillText(text, left, middle);
    const characters = SEGMENTER.segment(text), startOf = at => characters.containing(at).index;
    let end = startOf(Math.min(text.length - 1, Math.ceil(room / 3)));
    while (end > 2 && pen.measureText(text.slice(0, end) + '…').width > room) end = startOf(end - 1);
    pen.fillText(text.slice(0, end) + '…', left, middle);
  }

  // ---- the parts of the timeline

  // draw caches the picture without the selection, so that changing the selection is cheap.
  const drawn = { key: '', copy: document.createElement('canvas') };
  function draw() {
    const key = [view.axis, view.from, view.to, marks().hits.length, marks().hits[0]].join();
    pen.save(); pen.setTransform(1, 0, 0, 1, 0, 0);
    pen.clearRect(0, 0, canvas.width, canvas.height);
    if (key === drawn.key) pen.drawImage(drawn.copy, 0, 0);
    pen.restore();
    if (key !== drawn.key) {
      drawRun();
      drawn.key = key; drawn.copy.width = canvas.width; drawn.copy.height = canvas.height;
      drawn.copy.getContext('2d').drawImage(canvas, 0, 0);
    }
    inside(drawSelection);
    inside(drawVotes);
  }

  function inside(paint) {
    pen.save();
    pen.beginPath(); pen.rect(LEFT, 0, size.width - LEFT - RIGHT + 6, size.height); pen.clip();
    pen.textBaseline = 'middle'; pen.font = '11px system-ui'; taken = [...takenByLanes];
    paint();
    pen.restore();
  }

  function drawRun() {
    const from = Math.max(0, placeAt(view.from) - 1), to = Math.min(last(), placeAt(view.to) + 1);
    pen.textBaseline = 'middle'; pen.font = '11px system-ui';
    if (!isSmall) drawOverview();
    drawAxis(from, to);
    inside(() => {
      drawLanes(from, to);
      const visible = content().copies.filter(c => c.end >= from && c.message.sent <= to && c.message.from !== c.message.to && c.message.sent >= 0);
      if (visible.length <= 1500) for (const copy of visible) drawCopy(copy, false, visible.length);
      else drawDensity(from, to, visible);
      if (to - from < size.width / 4) drawDots(from, to);
      drawCalls(from, to); drawSlots(from, to); drawFindings();
    });
    run.nodes.forEach((name, n) => { pen.font = 'bold 13px system-ui'; pen.fillStyle = colour[colourOf(n)]; pen.fillText(name, 12, y(n)); });
    pen.font = '11px system-ui'; pen.fillStyle = colour.dim;
    pen.fillText(isSmall ? 'step' : 'run', 12, 10); pen.fillText('clients', 12, size.clients + CALL / 2 - 1);
    if (!isSmall) pen.fillText('decided', 12, size.slots + 6);
  }

  // drawOverview shows who led over the whole run, and the part that is in view.
  function drawOverview() {
    const end = position(last()) || 1, width = size.width - LEFT - RIGHT, to = at => LEFT + position(at) / end * width;
    const height = 12 / run.nodes.length;
    pen.fillStyle = colour.panel; pen.fillRect(LEFT, 2, width, 16);
    run.bands.forEach((bands, n) => {
      for (const band of bands) {
        if (band.kind !== 'leads') continue;
        pen.fillStyle = ownerColour(band.text); pen.fillRect(to(band.from), 4 + n * height, Math.max(1, to(band.to) - to(band.from)), Math.max(1.5, height - .5));
      }
    });
    pen.fillStyle = colour.link;
    if (marks().hits.length < 4000) for (const hit of marks().hits) pen.fillRect(to(hit), 14, 1.5, 4);
    pen.fillStyle = colour.bad;
    for (const finding of marks().findings) pen.fillRect(to(finding.at) - 1, 0, 3, 20);
    const left = Math.max(0, view.from / end), right = Math.min(1, view.to / end);
    ink(colour.text, 1.5); pen.strokeRect(LEFT + left * width, 1.5, Math.max(4, (right - left) * width), 17);
  }

  function drawAxis(from, to) {
    ink(colour.line);
    const mark = (px, text) => { if (px < LEFT) return; pen.strokeStyle = colour.line; line(px, AXIS, px, size.slots + 14); pen.fillStyle = colour.dim; pen.fillText(text, px + 3, AXIS - 6); };
    if (view.axis === 'time') {
      const step = roundStep((view.to - view.from) / 1e9 / (size.width / 90));
      for (let s = Math.ceil(view.from / 1e9 / step) * step; s <= view.to / 1e9; s += step) mark(LEFT + (s * 1e9 - view.from) * scale(), `${+s.toFixed(6)} s`);
      return;
    }
    const step = Math.max(1, roundStep((view.to - view.from) / (size.width / 62)));
    for (let i = Math.ceil((from + run.first) / step) * step - run.first; i <= to; i += step) if (i >= 0) mark(x(i), (run.number?.[i] ?? i + run.first).toLocaleString('en'));
  }

  // roundStep returns the next of 1, 2, 5, 10, 20, …
  function roundStep(least) {
    const ten = 10 ** Math.floor(Math.log10(least));
    return [1, 2, 5, 10].find(n => n * ten >= least * .999) * ten;
  }

  function drawLanes(from, to) {
    const height = Math.min(isSmall ? 8 : 18, size.lane * .42), half = size.lane / 2 - 2, labels = [];
    const paint = {
      silent(band, left, width, middle) {
        pen.fillStyle = colour.panel; pen.fillRect(left, middle - half, width, 2 * half);
        labels.push([band.text, left + 4, middle + half - 7, colour.dim, width]);
      },
      promised(band, left, width, middle) { pen.fillStyle = ownerColour(band.text); pen.fillRect(left, middle + height / 2 + 2, width, 3); },
      asks(band, left, width, middle) {
        pen.fillStyle = striped(ownerColour(band.text), 6); pen.fillRect(left, middle - height / 2, Math.max(1, width), height);
        labels.push(['campaigns ' + band.text, left + 2, middle - Math.max(height / 2, 8) - 7, ownerColour(band.text), width + 10]);
      },
      leads(band, left, width, middle) {
        pen.fillStyle = ownerColour(band.text); pen.fillRect(left, middle - height / 2, Math.max(1.5, width), height);
        labels.unshift(['leads ' + band.text, left + 2, middle - Math.max(height / 2, 8) - 7, ownerColour(band.text), Math.max(width + 6, to - from < 400 && left + width > LEFT ? 200 : 0)]);
        if (marks().named.includes(band.text)) { ink(colour.bad, 3); pen.strokeRect(left, middle - height / 2, Math.max(2, width), height); }
      },
      down(band, left, width, middle) {
        pen.fillStyle = colour.back; pen.fillRect(left, middle - half, width, 2 * half);
        pen.fillStyle = striped(isSmall ? colour.line : colour.dim, 5); pen.fillRect(left, middle - half, Math.max(1, width), 2 * half);
        labels.push([band.text, left + 12, middle, colour.dim, width - 12]);
      },
    };
    const each = (list, use) => {
      for (const band of list) if (band.to >= from && band.from <= to) use(band, Math.max(LEFT - 9, x(band.from)), x(band.to) - Math.max(LEFT - 9, x(band.from)));
    };
    run.bands.forEach((bands, n) => {
      ink(colour.line); line(LEFT, y(n), size.width, y(n));
      for (const kind of BANDS) each(bands.filter(b => b.kind === kind), (band, left, width) => paint[kind](band, left, width, y(n)));
    });
    each(run.cuts, (cut, left, width) => {
      ink(colour.cut, 3); pen.setLineDash(cut.slow ? [3, 3] : []); line(left, y(cut.node) - half + 1, left + Math.max(1, width), y(cut.node) - half + 1); pen.setLineDash([]);
      if (size.lane > 30) labels.push([cut.text, left + 3, y(cut.node) - half + 9, colour.cut, width]);
    });
    taken = [];
    for (const label of labels) tag(...label);
    takenByLanes = [...taken];
  }

  // drawCopy draws a message. If it did not arrive, its line ends early, with a symbol for the
  // reason.
  function drawCopy({ message, end, fate }, chosen, crowd) {
    const x1 = x(Math.max(0, message.sent)), y1 = y(run.row[message.from]), x2 = x(end), y2 = y(run.row[message.to]), arrived = fate === 'arrived';
    const part = arrived ? 1 : fate === FATES.crashed || fate === FATES.refused ? .92 : .55;
    let tipX = x1 + (x2 - x1) * part, tipY = y1 + (y2 - y1) * part;
    const unsent = fate.startsWith('never'), flying = fate.startsWith('in flight');
    if (unsent || flying) { tipX = Math.min(x2, x1 + 26) + (unsent ? 6 : 0); tipY = y1 + (y2 - y1) * (isSmall ? .4 : .25); }
    const angle = Math.atan2(tipY - y1, tipX - x1), back = (r, turn) => [tipX - r * Math.cos(angle + turn), tipY - r * Math.sin(angle + turn)];
    ink(arrived ? chosen ? colour.link : colour.message : fate === FATES.partition ? colour.cut : unsent || flying ? colour.dim : colour.bad, chosen ? 2.2 : 1);
    pen.globalAlpha = chosen || isSmall ? 1 : unsent || flying ? .5 : crowd > 300 ? .45 : .85;
    pen.setLineDash(message.copies > 1 ? [6, 3] : arrived ? [] : [2, 3]);
    line(x1, y1, ...(arrived ? back(5, 0) : [tipX, tipY])); pen.setLineDash([]);
    if (arrived) { const r = chosen ? 10 : 7; pen.beginPath(); pen.moveTo(...back(2, 0)); pen.lineTo(...back(r, .4)); pen.lineTo(...back(r, -.4)); pen.fill(); }
    else if (fate === FATES.partition) { pen.lineWidth = 3; line(tipX, tipY - 6, tipX, tipY + 6); }
    else if (fate === FATES.crashed) { pen.beginPath(); pen.arc(tipX, tipY, 4, 0, 7); pen.stroke(); }
    else if (!flying) { pen.lineWidth = 2; line(tipX - 4, tipY - 4, tipX + 4, tipY + 4); line(tipX - 4, tipY + 4, tipX + 4, tipY - 4); }
    pen.globalAlpha = 1;
    if (!chosen && (crowd > 60 || Math.hypot(tipX - x1, tipY - y1) < 40)) return;
    pen.font = chosen ? 'bold 11px system-ui' : '11px system-ui';
    const width = pen.measureText(message.type).width;
    [.5, .35, .65].some(p => tag(message.type, x1 + (tipX - x1) * p - width / 2, y1 + (tipY - y1) * p, chosen ? colour.link : colour.dim));
    pen.font = '11px system-ui';
  }

  // drawDensity replaces too many messages by histograms of events and, below them, of losses.
  function drawDensity(from, to, visible) {
    const wide = 2, columns = Math.ceil((size.width - LEFT) / wide) + 1, column = at => Math.floor((x(at) - LEFT) / wide);
    const events = run.nodes.map(() => new Uint32Array(columns)), losses = run.nodes.map(() => new Uint32Array(columns));
    for (let i = from; i <= to; i++) if (run.node[i] >= 0) events[run.node[i]][column(i)]++;
    for (const copy of visible) if (copy.fate !== 'arrived') losses[run.row[copy.message.to]][column(copy.end)]++;
    const most = lists => lists.reduce((m, list) => list.reduce((a, b) => Math.max(a, b), m), 4), high = most(events), worst = most(losses);
    run.nodes.forEach((_, n) => {
      for (let c = 0; c < columns; c++) {
        const height = 1 + events[n][c] / high * size.lane * .3;
        if (events[n][c]) { pen.globalAlpha = .45; pen.fillStyle = colour.text; pen.fillRect(LEFT + c * wide, y(n) - height / 2, wide, height); }
        if (losses[n][c]) { pen.globalAlpha = .2 + .8 * losses[n][c] / worst; pen.fillStyle = colour.bad; pen.fillRect(LEFT + c * wide, y(n) + size.lane / 2 - 5, wide, 3); }
      }
    });
    pen.globalAlpha = 1;
  }

  function drawDots(from, to) {
    for (let i = from; i <= to; i++) {
      if (run.node[i] < 0) continue;
      pen.fillStyle = run.action[i] === 'Crash' ? colour.bad : colour.text;
      pen.beginPath(); pen.arc(x(i), y(run.node[i]), to - from < 90 ? 3.5 : 2, 0, 7); pen.fill();
    }
  }

  // drawVotes labels each vote with its value, if the run lists them.
  function drawVotes() {
    for (const { at, node, text, fill } of run.votes ?? []) {
      const width = Math.min(pen.measureText(text).width + 8, 2 * scale() - 4), left = x(at) - width / 2, middle = y(run.row[node]);
      ink(colour.dim); pen.fillStyle = fill;
      pen.beginPath(); pen.roundRect(left, middle - 8, width, 16, 4); pen.fill(); pen.stroke();
      pen.fillStyle = colour.text; clipped(text, left + 4, middle + .5, width - 7);
    }
  }

  function drawCalls(from, to) {
    const inView = content().calls.filter(call => callEnd(call) >= from && call.from <= to);
    for (const call of inView.filter(call => call.row < size.rows)) {
      const end = callEnd(call);
      const left = Math.max(LEFT - 3, x(call.from)), width = Math.max(1, x(end) - left), top = size.clients + call.row * CALL;
      const outcome = call.to >= 0 ? ' → ' + call.output : call.left >= 0 ? ' — abandoned' : ' — no response';
      pen.fillStyle = call.to >= 0 ? colour.chosen : colour.back; pen.fillRect(left, top, width, CALL - 2);
      if (width > 3) { ink(call.to >= 0 ? colour.link : isSmall ? colour.message : colour.bad); pen.strokeRect(left + .5, top + .5, width - 1, CALL - 3); }
      pen.fillStyle = colour.text; pen.font = `${isSmall ? 11 : 10}px system-ui`;
      clipped(`${call.name} ${call.input.replace(/ [\w-]{60,}$/, ' …')}${outcome}`, Math.max(LEFT, left) + 3, top + CALL / 2 - .5, x(end) - Math.max(LEFT, left) - 6);
    }
    const omitted = inView.filter(call => call.row >= size.rows).map(call => call.name);
    if (omitted.length) {
      pen.fillStyle = colour.dim;
      clipped(`no room for ${omitted.length} more: ${omitted.join(' ')}`, LEFT + 3, size.clients + (size.rows + .5) * CALL, size.width - LEFT - RIGHT);
    }
    pen.font = '11px system-ui';
  }

  function drawSlots(from, to) {
    let free = 0;
    for (const { at, slot, isConflict } of run.decided) {
      if (at < from || at > to) continue;
      pen.fillStyle = isConflict ? colour.bad : colour.good;
      pen.fillRect(x(at) - .5, size.slots, 1.5, 6);
      if (x(at) < free && !isConflict) continue;
      pen.fillText(slot, x(at) + 3, size.slots + 8);
      free = x(at) + 10 + pen.measureText(slot).width;
    }
  }

  function drawFindings() {
    for (const { at } of marks().findings) {
      ink(colour.bad, 2); line(x(at), AXIS + 2, x(at), size.slots);
      pen.beginPath(); pen.moveTo(x(at), AXIS + 2); pen.lineTo(x(at) + 9, AXIS + 6); pen.lineTo(x(at), AXIS + 10); pen.fill();
      if (run.node[at] >= 0) { pen.beginPath(); pen.arc(x(at), y(run.node[at]), 9, 0, 7); pen.stroke(); }
    }
    pen.fillStyle = colour.link;
    if (marks().hits.length < 4000) for (const hit of marks().hits) pen.fillRect(x(hit) - 1, AXIS, 2, 5);
  }

  function drawSelection() {
    const { selected, related } = marks();
    for (const copy of related) if (copy.message.from !== copy.message.to && copy.message.sent >= 0) drawCopy(copy, true, 0);
    ink(colour.link, 1.5); line(x(selected), AXIS, x(selected), size.height);
    if (run.node[selected] >= 0) { pen.beginPath(); pen.arc(x(selected), y(run.node[selected]), 5, 0, 7); pen.fill(); }
  }

  // ---- moving

  function show(from, to) {
    const end = position(last()) || 1, margin = Math.min(end, to - from) * .012, width = Math.min(to - from, end + 2 * margin);
    view.from = Math.max(-margin, Math.min(from, end + margin - width));
    view.to = view.from + width;
    draw();
  }
  const showAll = () => show(-Infinity, Infinity);

  // zoom keeps one position of the axis fixed, by default that of the selected event.
  function zoom(factor, at = position(marks().selected)) {
    const least = view.axis === 'time' ? 2e5 : 4, width = Math.max(least, (view.to - view.from) * factor);
    const part = at >= view.from && at <= view.to ? (at - view.from) / (view.to - view.from) : .5;
    show(at - width * part, at + width * (1 - part));
  }

  // reveal moves the view only if the selected event is not well inside.
  function reveal() {
    const at = position(marks().selected), width = view.to - view.from;
    if (at < view.from + width * .03 || at > view.to - width * .03) show(at - width / 2, at + width / 2);
    else draw();
  }

  function setAxis(axis) {
    const from = placeAt(view.from), to = placeAt(view.to);
    view.axis = axis;
    show(position(from), Math.max(position(to), position(from) + 1));
  }

  // eventUnder returns the event that is nearest to the pointer in its lane, or -1.
  function eventUnder(pointer) {
    const node = Math.floor((pointer.offsetY - TOP) / size.lane), middle = placeAt(axisAt(pointer.offsetX));
    let best = -1, distance = 14;
    for (let i = Math.max(0, middle - 400); i <= Math.min(last(), middle + 400); i++) {
      const away = Math.abs(x(i) - pointer.offsetX);
      if ((node < 0 || node >= run.nodes.length || run.node[i] === node) && away < distance) { best = i; distance = away; }
    }
    return best;
  }

  return { view, position, scale, x, y, axisAt, overviewAt, callEnd, readColours, layOut, draw, show, showAll, zoom, reveal, setAxis, eventUnder };
}
