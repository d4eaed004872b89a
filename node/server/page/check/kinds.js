// Declares the attributes and columns of the built-in kinds for the compiler, so that a mistyped one fails the check.
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { parse } from "yaml";

/** @typedef {{name: string, type: string, attributes?: Item[], columns?: Item[]}} Item A kind, an attribute or a column. */

const KINDS = new URL("../../../../actors/kinds/", import.meta.url);
/** @type {Record<string, string>} */
const CELL_TYPES = { number: "number", integer: "number", boolean: "boolean" };

/** @param {Item[]} items @param {(item: Item) => string} typeOf */
const members = (items, typeOf) => `{ ${items.map((item) => `${item.name}: ${typeOf(item)};`).join(" ")} }`;

/** @param {Item} attribute */
const rowOf = ({ columns }) => (columns ? members(columns, ({ type }) => CELL_TYPES[type] ?? "string") : "unknown");

const files = readdirSync(KINDS, { recursive: true, encoding: "utf8" }).filter((name) => name.endsWith(".yaml"));
const kinds = files.map((name) => parse(readFileSync(new URL(name, KINDS), "utf8")));
writeFileSync(new URL("kinds.d.ts", import.meta.url), `interface Kinds ${members(kinds, ({ attributes = [] }) => members(attributes, rowOf))}\n`);
