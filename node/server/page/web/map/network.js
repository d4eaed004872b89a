// The streets as a graph: which street is at a place, and the shortest way between places. It ignores one-way streets.
import { streets } from "../streets.js";

/** @typedef {import("../streets.js").Line} Line @typedef {number[]} Point Web Mercator. */
/** @typedef {{at: Point, next: Vertex[]}} Vertex @typedef {{ends: Vertex[], line: Line}} Edge */

/** The side of the squares in which edges are looked for. A place that is further from every street is not on one. */
const CELL = 250;
/** A search gives up after so many vertices, for example between streets that are not connected. */
const VISITS_MAX = 20_000;
const WAYS_MAX = 5000;

/** @param {Point} one @param {Point} other */
const distance = (one, other) => Math.hypot(one[0] - other[0], one[1] - other[1]);

/** @param {number} x @param {number} y */
const cellAt = (x, y) => Math.floor(x / CELL) * 1e6 + Math.floor(y / CELL);

class Network {
  /** @param {Line[]} lines */
  constructor(lines) {
    this.lines = lines;
    /** @type {Map<number, Edge[]>} */
    this.cells = new Map();
    /** Those found so far. @type {Map<string, Point[]>} */
    this.ways = new Map();
    /** @type {Map<number, Vertex>} */
    const vertices = new Map();
    for (const line of lines.filter(({ area }) => !area)) {
      /** @type {Vertex | undefined} */
      let previous;
      for (let place = 0; place < line.points.length; place += 2) {
        const at = [line.points[place], line.points[place + 1]];
        const key = Math.round(at[0]) * 1e8 + Math.round(at[1]);
        const vertex = vertices.get(key) ?? { at, next: [] };
        vertices.set(key, vertex);
        if (previous && previous !== vertex) this.join(previous, vertex, line);
        previous = vertex;
      }
    }
  }

  /** @param {Vertex} one @param {Vertex} other @param {Line} line */
  join(one, other, line) {
    one.next.push(other);
    other.next.push(one);
    const edge = { ends: [one, other], line };
    const steps = Math.ceil(distance(one.at, other.at) / CELL);
    for (let step = 0; step <= steps; step += 1) {
      const [x, y] = between(one.at, other.at, step / steps);
      const edges = this.cells.get(cellAt(x, y)) ?? [];
      if (edges.at(-1) !== edge) edges.push(edge);
      this.cells.set(cellAt(x, y), edges);
    }
  }

  /** The nearest place on a street. @param {Point} point */
  nearest(point) {
    /** @type {{edge: Edge, at: Point, away: number} | undefined} */
    let best;
    const around = [-CELL, 0, CELL].flatMap((across) => [-CELL, 0, CELL].map((up) => cellAt(point[0] + across, point[1] + up)));
    for (const edge of around.flatMap((cell) => this.cells.get(cell) ?? [])) {
      const [from, to] = edge.ends.map((end) => end.at);
      const share = ((point[0] - from[0]) * (to[0] - from[0]) + (point[1] - from[1]) * (to[1] - from[1])) / distance(from, to) ** 2;
      const at = between(from, to, Math.min(1, Math.max(0, share)));
      const away = distance(at, point);
      if (away < (best?.away ?? CELL)) best = { edge, at, away };
    }
    return best;
  }

  /** Along the streets, or straight where they do not connect the places. @param {Point} from @param {Point} to */
  way(from, to) {
    if (this.ways.size > WAYS_MAX) this.ways.clear();
    const key = `${from} ${to}`;
    const way = this.ways.get(key) ?? this.search(from, to) ?? [from, to];
    this.ways.set(key, way);
    return way;
  }

  /** A*. @param {Point} from @param {Point} to */
  search(from, to) {
    const start = this.nearest(from);
    const goal = this.nearest(to);
    if (!start || !goal) return undefined;
    if (start.edge === goal.edge) return [start.at, goal.at];
    /** @typedef {{vertex: Vertex, length: number, estimate: number, before?: Step}} Step */
    /** The most promising last. @type {Step[]} */
    const open = [];
    const offer = (/** @type {Vertex} */ vertex, /** @type {Step | undefined} */ before) => {
      const length = (before?.length ?? 0) + distance(before?.vertex.at ?? start.at, vertex.at);
      const estimate = length + distance(vertex.at, goal.at);
      let place = open.length;
      while (place > 0 && open[place - 1].estimate < estimate) place -= 1;
      open.splice(place, 0, { vertex, length, estimate, before });
    };
    for (const end of start.edge.ends) offer(end, undefined);
    const visited = new Set();
    for (let step = open.pop(); step && visited.size < VISITS_MAX; step = open.pop()) {
      if (visited.has(step.vertex)) continue;
      visited.add(step.vertex);
      if (goal.edge.ends.includes(step.vertex)) {
        const way = [goal.at];
        for (let back = /** @type {Step | undefined} */ (step); back; back = back.before) way.push(back.vertex.at);
        return [start.at, ...way.reverse()];
      }
      for (const next of step.vertex.next.filter((vertex) => !visited.has(vertex))) offer(next, step);
    }
    return undefined;
  }
}

/** @param {Point} from @param {Point} to @param {number} share */
function between(from, to, share) {
  return [from[0] + (to[0] - from[0]) * share, from[1] + (to[1] - from[1]) * share];
}

let built = new Network([]);

/** It is built when it is first needed. */
function network() {
  if (built.lines !== streets.value) built = new Network(streets.value);
  return built;
}

/** @param {Point} point @param {number} awayMax */
export function streetAt(point, awayMax) {
  const found = network().nearest(point);
  return found && found.away <= awayMax ? found.edge.line : undefined;
}

/** The way through some places, as x and y in turn. @param {Point[]} places */
export function wayThrough(places) {
  return places.slice(1).flatMap((to, index) => network().way(places[index], to)).flat();
}
