// The geometry of the picture, in pixels from its top left corner.

/**
 * Spreads nodes over a polygon that fills the picture, with the first at the top.
 * @param {number} count
 * @param {number} width
 * @param {number} height
 * @param {Point} margin the distance of the outermost centers from the edges
 * @returns {Point[]}
 */
export function placeNodes(count, width, height, margin) {
  const corners = Array.from({ length: count }, (_, i) => {
    const angle = 2 * Math.PI * i / count;
    return { x: -Math.sin(angle), y: -Math.cos(angle) };
  });
  const stretch = (/** @type {'x' | 'y'} */ axis, /** @type {Point} */ corner, /** @type {number} */ size) => {
    const values = corners.map(other => other[axis]);
    const [low, high] = [Math.min(...values), Math.max(...values)];
    const fraction = high - low < 0.01 ? 0.5 : (corner[axis] - low) / (high - low);
    return margin[axis] + (size - 2 * margin[axis]) * fraction;
  };
  return corners.map(corner => ({ x: stretch('x', corner, width), y: stretch('y', corner, height) }));
}

/**
 * Returns a point on the way from one node to another. Messages keep to the right, so that those in
 * opposite directions do not meet. A message to the node itself makes a loop at its side.
 * @param {Box} from
 * @param {Box} to
 * @param {number} progress from 0 to 1
 * @param {number} middle the x of the picture's center
 * @returns {Point}
 */
export function pointOnWay(from, to, progress, middle) {
  if (from === to) {
    const side = from.x < middle - 1 ? -1 : 1;
    return { x: from.x + side * (from.width / 2 + 54) * Math.sin(Math.PI * progress), y: from.y };
  }
  const [dx, dy] = [to.x - from.x, to.y - from.y];
  const lane = 24 / Math.hypot(dx, dy);
  return { x: from.x + dx * progress - dy * lane, y: from.y + dy * progress + dx * lane };
}

/**
 * @param {Box} a
 * @param {Box} b
 */
function overlap(a, b) {
  const gap = 3;
  return Math.abs(a.x - b.x) < (a.width + b.width) / 2 + gap && Math.abs(a.y - b.y) < (a.height + b.height) / 2 + gap;
}

/** Offsets from a point, the nearest first. */
const OFFSETS = Array.from({ length: 37 * 37 }, (_, i) =>
  ({ x: 9 * (i % 37 - 18), y: 9 * (Math.floor(i / 37) - 18) }))
  .sort((a, b) => Math.hypot(a.x, a.y) - Math.hypot(b.x, b.y));

/**
 * Returns the free place that is nearest to the wanted one, or nothing if all near it are taken.
 * @param {Box} wanted
 * @param {Box[]} taken
 * @param {number} width
 * @param {number} height
 */
export function findFreePlace(wanted, taken, width, height) {
  // On a narrow screen, the only free place may touch an edge, and lie between two offsets.
  /** @type {(center: number, size: number, room: number) => number} */
  const inside = (center, size, room) => Math.max(size / 2 + 2, Math.min(center, room - size / 2 - 2));
  for (const offset of OFFSETS) {
    const x = inside(wanted.x + offset.x, wanted.width, width);
    const y = inside(wanted.y + offset.y, wanted.height, height);
    const box = { ...wanted, x, y };
    if (!taken.some(other => overlap(box, other))) return box;
  }
  return undefined;
}
