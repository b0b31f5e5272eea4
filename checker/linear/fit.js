// Porcupine makes each bar as wide as its text. This script narrows the drawing to the window, and
// makes a row taller if a text then needs several lines. All points keep their order in time.
function fitIntoWindow() {
  const [TOP, BAR_HEIGHT, ROW_HEIGHT] = [10, 30, 45] // as in Porcupine's script
  const MIN_WIDTH = 900 // In a smaller window, the drawing scrolls.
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

  // The edges of the operations divide the time axis. Its longest parts shrink to one length.
  const scrollbar = 20 // It may appear when the rows grow.
  const width = get(picture, 'width'), excess = width - Math.max(MIN_WIDTH, canvas.clientWidth - scrollbar)
  if (excess <= 0) return
  const bars = [...picture.querySelectorAll('.history-rect, .marker')]
  const ends = bars.flatMap((bar) => [get(bar, 'x'), get(bar, 'x') + get(bar, 'width')])
  const edges = [...new Set([get(picture.querySelector('.divider'), 'x1'), ...ends, width])].sort((a, b) => a - b)
  const parts = edges.slice(1).map((to, i) => ({ from: edges[i], length: to - edges[i] }))
  const saving = (limit) => sum(parts.map(({ length }) => Math.max(0, length - limit)))
  let limit = canvas.clientWidth + MIN_WIDTH
  while (limit > 40 && saving(limit) < excess) limit--
  stretch('x', 'width', parts.map((part) => ({ ...part, growth: Math.min(0, limit - part.length) })))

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
}
fitIntoWindow()
