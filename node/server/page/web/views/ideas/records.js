// Citizens' ideas and their rounds, read from their records.
import { Content } from "../../content.js";
import { attributeOf, getTwins, kindName } from "../../parts.js";
import { recordNames } from "../../records.js";
import { number, plainValue, valueTitle } from "../../words.js";

/**
 * @typedef {Record<string, Value>} Values
 * @typedef {ReturnType<typeof ideaOf>} Idea @typedef {ReturnType<typeof roundOf>} Round
 * @typedef {{ideas: Idea[], rounds: Round[], currency: string, again: () => void}} Town
 */

export const IDEA = "idea";
export const ROUND = "idea_round";

/** @template {"idea" | "idea_round"} K @param {K} kind @param {Twin} twin */
function recordOf(kind, twin) {
  const content = new Content(kind, twin);
  const all = Object.fromEntries(twin.desired?.map(({ attribute, value }) => [attribute, String(plainValue(value) ?? "")]) ?? []);
  const texts = /** @type {Partial<Record<keyof Kinds[K], string>>} */ (all);
  const id = content.name.replace(/^city\/(idea|round)-/, "");
  const title = all.title || all.proposedTitle || `${kindName(kind)} ${id}`;
  return { content, record: twin.device, name: content.name, id, title, status: content.status(), texts };
}

/** @param {Twin} twin */
function ideaOf(twin) {
  const idea = recordOf(IDEA, twin);
  return { ...idea, round: idea.content.target("round"), steps: idea.content.rows("steps") };
}

/** Its ballot is empty until the service has fixed it. @param {Twin} twin */
function roundOf(twin) {
  const round = recordOf(ROUND, twin);
  return { ...round, ballot: round.content.rows("ballot"), budget: round.content.number("ballotBudget") || round.content.number("budget") };
}

/** The newest first. @param {object} _request @param {AbortSignal} [signal] */
export async function readIdeas(_request, signal) {
  const [ideas, rounds] = await Promise.all([IDEA, ROUND].map((kind) => getTwins(recordNames(kind, Infinity), signal)));
  return { ideas: ideas.map(ideaOf), rounds: rounds.map(roundOf) };
}

/** @param {Idea | Round} one */
export const statusTitle = ({ record, status }) => valueTitle(attributeOf(record.kind, "status"), status);

/** @param {number | string} value @param {Idea | Round} one Gives the currency. */
export const amount = (value, { texts }) => `${number(Number(value), 0)} ${texts.currency ?? ""}`;

/**
 * Fails with a conflict if `attribute` is no longer as the page shows it.
 * @template {keyof Kinds} K
 * @param {Content<K>} shown @param {import("../../content.js").Name<K>} attribute @param {import("../../content.js").Values<K>} values
 */
export async function setUnlessChanged(shown, attribute, values) {
  const [twin] = await getTwins([shown.twin.device.name]);
  const isSame = twin && new Content(shown.kind, twin).text(attribute) === shown.text(attribute);
  return shown.set(values, { ifVersion: (isSame ? twin : shown.twin).version });
}
