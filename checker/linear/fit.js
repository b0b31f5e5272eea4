// Porcupine makes each bar as wide as its text. This script narrows the bars until the drawing fits
// into the window, and makes a row taller if a text then needs several lines. All points keep their
// order in time. A drawing whose bars would get too narrow to read stays as it is, and scrolls.
function fitIntoWindow() {
  const [TOP, BAR_HEIGHT, ROW_HEIGHT, GAP] = [10, 30, 45, 20] // as in Porcupine's script
  const MIN_BAR = 110, MIN_SCALE = 0.7
  const get = (shape, name) => Number(shape.getAttribute(name))
  const sum = (numbers) => numbers.reduce((a, b) => a + b, 0)
  const clamp = (share) => Math.max(0, Math.min(1, share))

  // stretch moves all shapes along an axis. Each part of the axis grows by some pixels, or shrinks.
  const stretch = (axis, size, parts) => {
    const moved = (at) => at + sum(parts.map(({ from, length, growth }) => growth * clamp((at - from) / length)))
    for (const shape of [picture, ...picture.querySelectorAll('rect, line, text, foreignObject')]) {
      const start = get(shape, axis)
      if (shape.hasAttribute(size)) shape.setAttribute(size, moved(start + get(shape, size)) - moved(start))
      for (const name of [axis, axis + '1', axis + '2']) {
        if (shape.hasAttribute(name)) shape.setAttribute(name, moved(get(shape, name)))
      }
    }
  }

  // The edges of the bars divide the time axis. layOut moves each edge as far to the left as it can
  // go, if no bar needs more than a given width.
  const bars = [...picture.querySelectorAll('.history-rect, .client-annotation-rect')].map((bar) => (
    { from: get(bar, 'x'), to: get(bar, 'x') + get(bar, 'width'), text: bar.nextElementSibling.getBBox().width + GAP }))
  const edges = [...new Set(bars.flatMap(({ from, to }) => [from, to]))].sort((a, b) => a - b)
  const endingAt = Map.groupBy(bars, ({ to }) => to)
  const layOut = (barWidth) => edges.reduce((moved, edge, i) => moved.set(edge, i === 0 ? edge : Math.max(
    moved.get(edges[i - 1]) + Math.min(GAP, edge - edges[i - 1]),
    ...(endingAt.get(edge) ?? []).map(({ from, text }) => moved.get(from) + Math.min(text, barWidth)))), new Map())

  const room = canvas.clientWidth - TOP - 20 // A scroll bar may appear when the rows grow.
  const fits = (barWidth) => layOut(barWidth).get(edges.at(-1)) <= room
  if (edges.at(-1) <= room || !fits(MIN_BAR)) return
  let barWidth = room
  while (!fits(barWidth)) barWidth -= 5
  const moved = layOut(barWidth)
  stretch('x', 'width', edges.slice(1).map((to, i) => (
    { from: edges[i], length: to - edges[i], growth: moved.get(to) - moved.get(edges[i]) - (to - edges[i]) })))

  // SVG cannot wrap a text, so HTML replaces each text that has become too long for its bar.
  const growths = []
  for (const text of picture.querySelectorAll('text.history-text')) {
    const bar = text.previousElementSibling
    if (text.getComputedTextLength() + 12 <= get(bar, 'width')) continue
    const frame = document.createElementNS(picture.namespaceURI, 'foreignObject')
    for (const name of ['x', 'y', 'width', 'height']) frame.setAttribute(name, get(bar, name))
    const label = frame.appendChild(document.createElement('div'))
    Object.assign(label, { className: 'history-text', textContent: text.textContent })
    text.replaceWith(frame)
    const row = Math.round((get(bar, 'y') - TOP) / ROW_HEIGHT)
    growths[row] = Math.max(growths[row] ?? 0, label.offsetHeight - BAR_HEIGHT)
  }
  stretch('y', 'height', growths.map((growth, row) => ({ from: TOP + row * ROW_HEIGHT, length: BAR_HEIGHT, growth })))

  // If the taller rows end below the first screen, the whole drawing gets smaller.
  const [width, height] = [get(picture, 'width'), get(picture, 'height')]
  const scale = Math.max(MIN_SCALE, clamp((innerHeight - picture.getBoundingClientRect().top - scrollY) / height))
  picture.setAttribute('viewBox', [0, 0, width, height].join(' '))
  Object.assign(picture.style, { width: scale * width + 'px', height: scale * height + 'px' })
}
fitIntoWindow()
