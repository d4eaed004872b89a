// Asks a node for the codes and arguments of the English texts that the cluster stores, and keeps its answers.
import { read } from "../api.js";
import { kinds } from "../parts.js";
import { computed, signal } from "../vendor/preact.js";

/**
 * @typedef {{text?: string, kind?: string, code?: string, arguments?: Record<string, TextArgument>}} TextPart
 * @typedef {{value?: string, names?: string[], omittedCount?: number, seconds?: number, parts?: TextPart[]}} TextArgument
 * @typedef {{text: string, parts: import("../vendor/preact.js").Signal<TextPart[] | null>, askAgainMs: number}} Answer
 */

/** Of one call. A character takes up to three of its 64 KiB. */
const TEXTS_MAX = 100;
const CHARACTERS_MAX = 20_000;
const KEPT_MAX = 10_000;
const RETRY_MS = 10_000;

/** What the answers depend on. The kinds are read again every minute, mostly unchanged. */
const grammar = computed(() => JSON.stringify([...kinds.value.values()].map(({ name, texts, inputs, attributes }) => [name, texts, inputs, attributes?.length])));
const kept = computed(() => ({ grammar: grammar.value, answers: /** @type {Map<string, Answer>} */ (new Map()) }));

/** @type {Answer[]} */
const waiting = [];

/** If the call fails, the texts stay English for now. @param {Answer[]} batch */
async function ask(batch) {
  const { texts } = await read("KindService/RecogniseTexts", { texts: batch.map(({ text }) => text) }).catch(() => ({}));
  for (const [index, answer] of batch.entries()) {
    if (!texts) answer.askAgainMs = Date.now() + RETRY_MS;
    answer.parts.value = texts?.[index].parts ?? [{ text: answer.text }];
  }
}

function askForWaiting() {
  while (waiting.length > 0) {
    let characters = 0;
    const count = waiting.findIndex(({ text }, index) => (characters += text.length) > CHARACTERS_MAX || index === TEXTS_MAX);
    void ask(waiting.splice(0, count < 0 ? waiting.length : Math.max(count, 1)));
  }
}

/** `null` until a node has answered. A component that calls this is then drawn again. @param {string} text @returns {TextPart[] | null} */
export function recognised(text) {
  if (!text) return [];
  if (kinds.value.size === 0) return [{ text }];
  const { answers } = kept.value;
  const answer = answers.get(text) ?? { text, parts: signal(/** @type {TextPart[] | null} */ (null)), askAgainMs: 0 };
  answers.set(text, answer);
  if (answers.size > KEPT_MAX) answers.delete(answers.keys().next().value ?? "");
  if (answer.askAgainMs <= Date.now()) {
    answer.askAgainMs = Infinity;
    if (waiting.push(answer) === 1) window.queueMicrotask(askForWaiting);
  }
  return answer.parts.value;
}
