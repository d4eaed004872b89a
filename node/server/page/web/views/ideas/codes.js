// Numbered codes for a round, to print. `kvarter vote codes --count` makes the same.
import { may } from "../../access.js";
import { session } from "../../api.js";
import { Content, newRecord } from "../../content.js";
import { InputError } from "../../parse.js";
import { getTwins, listTwins, usePolled, useWork, withCode } from "../../parts.js";
import { newSecret, voterOf } from "../../secrets.js";
import { register } from "../../twins.js";
import { html } from "../../vendor/preact.js";
import { full, t } from "../../words.js";

const BOX = "ballot_box";
const NUMBERED = "numbered:";
const PRINTED_MAX = 10_000;
/** The boxes of a large round have some megabytes. */
const TURNOUT_EVERY_MS = 60_000;
const SHEET_STYLE = `body { font: 10pt sans-serif } b { font: bold 15pt monospace } p { margin: 2mm 0; overflow-wrap: anywhere }
  div { display: inline-block; box-sizing: border-box; width: 50%; padding: 5mm; border: 1px dashed gray; break-inside: avoid }`;

const idOf = (/** @type {string} */ name) => name.replace("city/round-", "");
const rollOf = (/** @type {Content<"ballot_box">} */ box) => box.text("roll").split(" ").filter(Boolean);

/** @param {{name: string}} round @param {AbortSignal} [signal] */
async function readBoxes({ name }, signal) {
  const { twins } = await listTwins({ parent: "districts/city", kind: BOX, consistency: {} }, { signal });
  return twins.map((twin) => new Content(BOX, twin)).filter((box) => box.text("round") === name);
}

/** Makes the key if the round has none. @param {Content<"idea_round">} round */
async function codeKey(round) {
  let key = round.text("codeKey");
  if (!key && !round.text("ballotKey")) {
    key = NUMBERED + newSecret();
    await round.set({ codeKey: { text: key } }, { ifVersion: round.twin.version });
  }
  if (!key.startsWith(NUMBERED)) throw new InputError(t("codes-has-other-voters"));
  return key;
}

/** Adds the voters to the rolls of their boxes. @param {string} name @param {{voter: string, box: string}[]} voters */
async function enrol(name, voters) {
  const rolls = new Map((await readBoxes({ name })).map((box) => [box.name, new Set(rollOf(box))]));
  for (const { voter, box } of voters) rolls.set(`city/${box}`, (rolls.get(`city/${box}`) ?? new Set()).add(voter));
  const devices = [...rolls].map(([box, roll]) => newRecord(BOX, full(box), { round: { text: name }, roll: { text: [...roll].sort().join(" ") } }));
  await register(...devices);
}

/** Lets the browser save a page of slips. @param {string} name @param {number} count @param {string} portal */
async function saveCodes(name, count, portal) {
  if (!window.isSecureContext) throw new InputError(t("codes-needs-https"));
  const [twin] = await getTwins([full(name)]);
  const round = new Content("idea_round", twin);
  const key = await codeKey(round);
  const voters = await Promise.all(Array.from({ length: count }, (_, index) => voterOf(key, index + 1, idOf(name))));
  await enrol(name, voters);
  const escaped = (/** @type {string} */ text) => text.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
  const title = escaped(round.text("title"));
  const advice = escaped(t("codes-slip", { address: `${new URL(portal).origin}/vote/${idOf(name)}` }));
  const slips = voters.map(({ code }, index) => `<div><p>${title} · ${index + 1}</p><b>${code}</b><p>${advice}</p></div>`);
  const head = `<!doctype html><meta charset="utf-8"><title>${title}</title><style>${SHEET_STYLE}</style>`;
  const href = URL.createObjectURL(new Blob([head, ...slips], { type: "text/html" }));
  Object.assign(document.createElement("a"), { href, download: `codes-${idOf(name)}.html` }).click();
  URL.revokeObjectURL(href);
}

/** @param {{name: string}} props such as `city/round-parks` */
export function Codes({ name }) {
  const { isBusy, error, submitting } = useWork();
  const { data, again } = usePolled(readBoxes, { name }, TURNOUT_EVERY_MS);
  if (!may("read-personal", { name: full(name), kind: "idea_round" })) return html`<p class="hint">${t("codes-needs-role")}</p>`;
  const boxes = /** @type {Content<"ballot_box">[]} */ (data ?? []);
  const ballots = boxes.reduce((sum, box) => sum + box.number("ballots"), 0);
  const submit = submitting((form) => saveCodes(name, Number(form.get("count")), String(form.get("portal"))).then(again));
  return html`<form class="stacked" onSubmit=${submit}>
    <h2>${t("codes-title")}</h2>
    ${data && html`<p>${t("codes-turnout", { codes: boxes.flatMap(rollOf).length, ballots })}</p>`}
    ${data && boxes.length === 0 && html`<p class="notice warning">${t("codes-none")}</p>`}
    <label class="field">${t("codes-count")} <input name="count" type="number" required min="1" max=${PRINTED_MAX} /></label>
    <label class="field">${t("links-portal")} <input name="portal" type="url" required pattern="https?:.*" defaultValue=${session.value?.portal ?? ""} /></label>
    <p class="hint">${withCode(t("codes-hint", { round: idOf(name) }))}</p>
    ${error && html`<p class="error" role="alert">${error}</p>`}
    <div class="actions"><button disabled=${isBusy}>${t("codes-save")}</button></div>
  </form>`;
}
