// Chooses devices by their titles, from those that match a search.
import { ReadStatus, useList } from "../../parts.js";
import { Icon } from "../../parts/icon.js";
import { useDevices, useSettled } from "../../twins.js";
import { html, useRef, useState } from "../../vendor/preact.js";
import { short, t, titleOfName, twinTitle } from "../../words.js";

const OFFERED_MAX = 6;
/** More are read than offered, since some are chosen already or not allowed. */
const READ_MAX = 100;
const EVERY_MS = 60_000;

/**
 * @param {{
 *   label: string, kind: string, district?: string, chosen: string[], isAllowed?: (device: Device) => boolean,
 *   onPick: (device: Device) => void, onDrop: (name: string) => void,
 * }} props `chosen` has names `{district}/{device}`. An empty `kind` is any.
 */
export function Picker({ label, kind, district = "-", chosen, isAllowed = () => true, onPick, onDrop }) {
  const [text, setText] = useState("");
  const input = useRef(/** @type {HTMLElement | null} */ (null));
  const search = useSettled(text.trim());
  const selection = kind ? { kind } : { class: "KIND_CLASS_DEVICE" };
  const request = { parent: `districts/${district}`, pageSize: READ_MAX, filter: search ? { search } : undefined, ...selection };
  const { data, error } = useList(kind || search ? request : null, READ_MAX, EVERY_MS);
  const known = useDevices(chosen);
  const found = data?.twins.map(({ device }) => device).filter(isAllowed) ?? [];
  const offered = found.filter(({ name }) => !chosen.includes(short(name)));
  // The button that has the focus is about to go.
  const keepFocus = (/** @type {MouseEvent} */ event) => event.detail === 0 && input.current?.focus();
  return html`<div class="picker">
    ${chosen.length > 0 && html`<div class="chips picked">${chosen.map((name) => {
      const title = titleOfName(name, known.get(name));
      return html`<button key=${name} type="button" aria-label=${t("remove-named", { title })} onClick=${() => onDrop(name)} onClickCapture=${keepFocus}>${title}<${Icon} name="x" /></button>`;
    })}</div>`}
    <label class="field">${label} <input type="search" ref=${input} autocomplete="off" placeholder=${t("search-hint")} value=${text}
      onInput=${(/** @type {any} */ event) => setText(event.target.value)} /></label>
    <${ReadStatus} error=${error} />
    <div class="chips">${offered.slice(0, OFFERED_MAX).map((device) => html`
      <button key=${device.name} type="button" onClick=${() => onPick(device)} onClickCapture=${keepFocus}><${Icon} name="plus" />${twinTitle(device)}</button>`)}
    </div>
    <p class="small quiet" role="status">${data && found.length === 0 ? t("no-devices") : offered.length > OFFERED_MAX && t("schedules-search-more")}</p>
  </div>`;
}
