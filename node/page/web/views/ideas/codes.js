// Numbered codes for a round, to print. `kvarter vote codes --count` makes the same: see node/voting/src/voter.rs.
import { may } from "../../access.js";
import { CallError, change, session } from "../../api.js";
import { valueOf } from "../../map/details.js";
import { InputError } from "../../parse.js";
import { getTwins, listTwins, patch, usePolled, useWork, withCode } from "../../parts.js";
import { html } from "../../vendor/preact.js";
import { full, number, t } from "../../words.js";

const BOX = "ballot_box";
const BOXES = 512;
const ALPHABET = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";
const NUMBERED = "numbered:";
const PRINTED_MAX = 10_000;
/** The boxes of a large round have some megabytes. */
const TURNOUT_EVERY_MS = 60_000;
const SHEET_STYLE = `body { font: 10pt sans-serif } b { font: bold 15pt monospace } p { margin: 2mm 0; overflow-wrap: anywhere }
  div { display: inline-block; box-sizing: border-box; width: 50%; padding: 5mm; border: 1px dashed gray; break-inside: avoid }`;

const encoded = (/** @type {string} */ text) => new TextEncoder().encode(text);
const hexadecimal = (/** @type {Uint8Array} */ bytes) => [...bytes].map((byte) => byte.toString(16).padStart(2, "0")).join("");
const digest = async (/** @type {string} */ text) => hexadecimal(new Uint8Array(await window.crypto.subtle.digest("SHA-256", encoded(text))));
const idOf = (/** @type {string} */ name) => name.replace("city/round-", "");
const rollOf = (/** @type {import("../../types.js").Twin} */ box) => String(valueOf(box, "roll") ?? "").split(" ").filter(Boolean);

/** @param {{name: string}} round @param {AbortSignal} [signal] */
async function readBoxes({ name }, signal) {
  const { twins } = await listTwins({ parent: "districts/city", kind: BOX, consistency: {} }, { signal });
  return twins.filter((box) => valueOf(box, "round") === name);
}

/** Makes the key if the round has none. @param {import("../../types.js").Twin} round */
async function codeKey(round) {
  let key = String(valueOf(round, "codeKey") ?? "");
  if (!key && !valueOf(round, "ballotKey")) {
    key = NUMBERED + hexadecimal(window.crypto.getRandomValues(new Uint8Array(16)));
    await patch({ name: round.device.name, ifVersion: round.version, set: [{ attribute: "codeKey", value: { text: key } }] });
  }
  if (!key.startsWith(NUMBERED)) throw new InputError(t().codes.hasOtherVoters);
  return window.crypto.subtle.importKey("raw", encoded(key), { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
}

/** Adds the codes to the rolls of their boxes. @param {string} name @param {string[]} codes */
async function enrol(name, codes) {
  const rolls = new Map((await readBoxes({ name })).map((box) => [box.device.name, new Set(rollOf(box))]));
  const prefix = `city/box-${(await digest(idOf(name))).slice(0, 12)}`;
  for (const voter of await Promise.all(codes.map(digest))) {
    const box = full(`${prefix}-${parseInt(voter.slice(12, 16), 16) % BOXES}`);
    rolls.set(box, (rolls.get(box) ?? new Set()).add(voter.slice(0, 12)));
  }
  const devices = [...rolls].map(([box, roll]) => ({ name: box, kind: BOX, properties: { round: { text: name }, roll: { text: [...roll].sort().join(" ") } } }));
  for (const { error } of (await change("TwinService/BatchRegisterDevices", { devices })).registrations) {
    if (error) throw new CallError("invalid_argument", error);
  }
}

/** Lets the browser save a page of slips. @param {string} name @param {number} count @param {string} portal */
async function saveCodes(name, count, portal) {
  if (!window.isSecureContext) throw new InputError(t().codes.needsHttps);
  const [round] = await getTwins([full(name)]);
  const key = await codeKey(round);
  const tags = await Promise.all(Array.from({ length: count }, (_, index) => window.crypto.subtle.sign("HMAC", key, encoded(String(index + 1)))));
  const codes = tags.map((tag) => [...new Uint8Array(tag, 0, 16)].map((byte) => ALPHABET[byte % ALPHABET.length]).join(""));
  await enrol(name, codes);
  const escaped = (/** @type {string} */ text) => text.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
  const title = escaped(String(valueOf(round, "title") ?? ""));
  const advice = escaped(t().codes.slip(`${new URL(portal).origin}/vote/${idOf(name)}`));
  const slips = codes.map((code, index) => `<div><p>${title} · ${index + 1}</p><b>${code.replace(/(.{4})\B/g, "$1-")}</b><p>${advice}</p></div>`);
  const head = `<!doctype html><meta charset="utf-8"><title>${title}</title><style>${SHEET_STYLE}</style>`;
  const href = URL.createObjectURL(new Blob([head, ...slips], { type: "text/html" }));
  Object.assign(document.createElement("a"), { href, download: `codes-${idOf(name)}.html` }).click();
  URL.revokeObjectURL(href);
}

/** @param {{name: string}} props such as `city/round-parks` */
export function Codes({ name }) {
  const words = t().codes;
  const { isBusy, error, run } = useWork();
  const { data, again } = usePolled(readBoxes, { name }, TURNOUT_EVERY_MS);
  if (!may("read-personal", { name: full(name), kind: "idea_round" })) return html`<p class="hint">${words.needsRole}</p>`;
  const boxes = /** @type {import("../../types.js").Twin[]} */ (data ?? []);
  const ballots = boxes.reduce((sum, box) => sum + Number(valueOf(box, "ballots") ?? 0), 0);
  const submit = (/** @type {any} */ event) => {
    event.preventDefault();
    const form = new FormData(event.target);
    run(() => saveCodes(name, Number(form.get("count")), String(form.get("portal"))).then(again));
  };
  return html`<form class="stacked" onSubmit=${submit}>
    <h2>${words.title}</h2>
    ${data && html`<p>${words.turnout(number(boxes.flatMap(rollOf).length), number(ballots))}</p>`}
    ${data && boxes.length === 0 && html`<p class="notice warning">${words.none}</p>`}
    <label class="field">${words.count} <input name="count" type="number" required min="1" max=${PRINTED_MAX} /></label>
    <label class="field">${t().links.portal} <input name="portal" type="url" required pattern="https?:.*" defaultValue=${session.value?.portal ?? ""} /></label>
    <p class="hint">${withCode(words.hint(idOf(name)))}</p>
    ${error && html`<p class="error" role="alert">${error}</p>`}
    <div class="actions"><button disabled=${isBusy}>${words.save}</button></div>
  </form>`;
}
