// The rules that the page needs without a call. Pure. Rust has the same, and both are tested with `node/tests/shared-rules.json`.

/** @typedef {import("./gains.js").Gain} Gain */

/** Below this share of a gain, a part without money is not mentioned: the money may have been rounded to 0. */
const UNPRICED_SHARE_MIN = 0.005;

/** @param {Gain[]} gains @returns {Gain} */
export function sum(gains) {
  const add = (/** @type {number | null} */ one, /** @type {number | null} */ other) => (one === null ? other : one + (other ?? 0));
  return gains.reduce((all, gain) => ({
    amount: all.amount + gain.amount,
    unpriced: all.unpriced + gain.unpriced,
    money: add(all.money, gain.money),
    co2: add(all.co2, gain.co2),
  }), { amount: 0, unpriced: 0, money: null, co2: null });
}

/** @param {Gain} gain */
export function hasUnpricedPart({ amount, unpriced }) {
  return Math.abs(unpriced) > UNPRICED_SHARE_MIN * Math.abs(amount);
}

/** @param {"report" | "idea"} kind @param {string} answer @returns {import("./content.js").Values<"report">} */
export function rejection(kind, answer) {
  const values = { status: { text: "rejected" }, answer: { text: answer } };
  return kind === "report" ? { ...values, published: { boolean: false } } : values;
}

/** The service opens the report in its next run. @param {number} nowMs @returns {import("./content.js").Values<"report">} */
export function reopening(nowMs) {
  return { reopenedAt: { number: Math.ceil(nowMs / 1000) }, status: {}, duplicateOf: {}, forwardedTo: {}, answer: {} };
}

/** @param {{texts: {cost?: string, currency?: string}}} idea @param {{budget: number, texts: {currency?: string}}} round */
export function fits({ texts }, round) {
  return Number(texts.cost) <= round.budget && (!texts.currency || texts.currency === round.texts.currency);
}
