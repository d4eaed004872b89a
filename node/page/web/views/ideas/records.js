// Citizens' ideas and their rounds, read from their records.
import { attributeOf, getTwins, kindName, patch } from "../../parts.js";
import { recordNames } from "../../records.js";
import { resolved } from "../../town.js";
import { number, plainValue, short, titleOf, valueTitle } from "../../words.js";

/**
 * @typedef {import("../../types.js").Twin} Twin @typedef {Record<string, import("../../types.js").Value>} Values
 * @typedef {ReturnType<typeof ideaOf>} Idea @typedef {ReturnType<typeof roundOf>} Round
 * @typedef {{ideas: Idea[], rounds: Round[], currency: string, again: () => void}} Town
 */

export const IDEA = "idea";
export const ROUND = "idea_round";

/** @param {{attribute: string, value?: import("../../types.js").Value}[]} values @returns {Record<string, string | undefined>} */
function textsOf(values = []) {
  return Object.fromEntries(values.map(({ attribute, value }) => [attribute, String(plainValue(value) ?? "")]));
}

/** @param {string | undefined} list @param {number} columns @returns {any[][]} */
function rowsOf(list, columns) {
  const cells = JSON.parse(list || "[]");
  return Array.from({ length: cells.length / columns }, (_, row) => cells.slice(row * columns, (row + 1) * columns));
}

/** @param {Twin} twin @param {string} firstStatus */
function recordOf(twin, firstStatus) {
  const texts = textsOf(twin.desired);
  const name = short(twin.device.name);
  const id = name.replace(/^city\/(idea|round)-/, "");
  const title = texts.title || texts.proposedTitle || `${kindName(twin.device.kind)} ${id}`;
  return { record: twin.device, version: twin.version, name, id, title, status: texts.status ?? firstStatus, texts };
}

/** @param {Twin} twin */
function ideaOf(twin) {
  const idea = recordOf(twin, "new");
  return { ...idea, round: idea.texts.round && resolved(idea.texts.round, twin), steps: rowsOf(idea.texts.steps, 2) };
}

/** Its ballot is empty until the service has fixed it. @param {Twin} twin */
function roundOf(twin) {
  const round = recordOf(twin, "planned");
  const fixed = textsOf(twin.reported);
  return { ...round, ballot: rowsOf(fixed.ballot, 3), budget: Number(fixed.ballotBudget ?? round.texts.budget ?? 0) };
}

/** The newest first. @param {object} _request @param {AbortSignal} [signal] */
export async function readIdeas(_request, signal) {
  const [ideas, rounds] = await Promise.all([IDEA, ROUND].map((kind) => getTwins(recordNames(kind, Infinity), signal)));
  return { ideas: ideas.map(ideaOf), rounds: rounds.map(roundOf) };
}

/** @param {string} kind @param {string} name */
export const labelOf = (kind, name) => titleOf(attributeOf(kind, name) ?? { name });

/** @param {Idea | Round} one */
export const statusTitle = ({ record, status }) => valueTitle(attributeOf(record.kind, "status"), status);

/** @param {number | string} value @param {Idea | Round} one Gives the currency. */
export const amount = (value, { texts }) => `${number(Number(value), 0)} ${texts.currency ?? ""}`;

/** An empty value clears its attribute. @param {Idea | Round} changed @param {Values} values @param {object} [condition] */
export function setValues({ record }, values, condition) {
  const clear = Object.keys(values).filter((attribute) => Object.keys(values[attribute]).length === 0);
  const set = Object.entries(values).filter(([attribute]) => !clear.includes(attribute)).map(([attribute, value]) => ({ attribute, value }));
  return patch({ name: record.name, set, clear, ...condition });
}

/** Fails with a conflict if `attribute` is no longer as the page shows it. @param {Idea | Round} shown @param {string} attribute @param {Values} values */
export async function setUnlessChanged(shown, attribute, values) {
  const [twin] = await getTwins([shown.record.name]);
  const isSame = twin && textsOf(twin.desired)[attribute] === shown.texts[attribute];
  return setValues(shown, values, { ifVersion: isSame ? twin.version : shown.version });
}
