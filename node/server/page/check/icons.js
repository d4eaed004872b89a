// Turns the Lucide icons that `vendor/icons.txt` names into path data, which both SVG and a canvas can draw.
import { readFile } from "node:fs/promises";

/** @param {number} value */
const rounded = (value) => Number(value.toFixed(3));

/** @type {Record<string, (attributes: any) => string>} */
const SHAPES = {
  // A relative start would count from the end of the shape before.
  path: ({ d }) => (d.startsWith("m") ? `M0 0${d}` : d),
  line: ({ x1, y1, x2, y2 }) => `M${x1} ${y1}L${x2} ${y2}`,
  polyline: ({ points }) => `M${points}`,
  polygon: ({ points }) => `M${points}z`,
  circle: ({ cx, cy, r }) => SHAPES.ellipse({ cx, cy, rx: r, ry: r }),
  ellipse: ({ cx, cy, rx, ry }) => `M${rounded(cx - rx)} ${cy}a${rx} ${ry} 0 1 0 ${2 * rx} 0a${rx} ${ry} 0 1 0 ${-2 * rx} 0`,
  rect: ({ x = 0, y = 0, width, height, ry = 0, rx = ry }) => {
    const across = rounded(width - 2 * rx);
    const down = rounded(height - 2 * rx);
    const corner = (/** @type {number} */ right, /** @type {number} */ below) => `a${rx} ${rx} 0 0 1 ${right * rx} ${below * rx}`;
    return `M${rounded(Number(x) + Number(rx))} ${y}h${across}${corner(1, 1)}v${down}${corner(-1, 1)}h${-across}${corner(-1, -1)}v${-down}${corner(1, -1)}z`;
  },
};

/** @param {string} name */
async function pathData(name) {
  const svg = await readFile(new URL(`node_modules/lucide-static/icons/${name}.svg`, import.meta.url), "utf8");
  const shapes = [...svg.matchAll(/<(\w+)\s([^>]*)\/>/g)].map(([, shape, attributes]) => {
    const pairs = [...attributes.matchAll(/([\w-]+)="([^"]*)"/g)].map(([, key, value]) => [key, value]);
    return SHAPES[shape](Object.fromEntries(pairs));
  });
  return shapes.join("");
}

/** The text of a module that exports `ICONS`. */
export async function iconModule() {
  const list = await readFile(new URL("vendor/icons.txt", import.meta.url), "utf8");
  const names = [...new Set(list.split("\n").filter(Boolean))].sort();
  const lines = await Promise.all(names.map(async (name) => `"${name}":${JSON.stringify(await pathData(name))},\n`));
  return `export const ICONS={\n${lines.join("")}};\n`;
}
