// A button that asks before it does something that cannot be undone.
import { useWork } from "../parts.js";
import { html, useEffect, useRef, useState } from "../vendor/preact.js";
import { t } from "../words.js";

/**
 * `action` is on both buttons. `readDetails` runs when the dialog opens, which cannot be confirmed meanwhile.
 * @typedef {{question: string, consequence: string, action: string, work: () => Promise<void>, readDetails?: () => Promise<unknown>}} Props
 */

/** @param {Props & {close: () => void, other?: {action: string, work: () => Promise<void>}}} props `other` is a second way to confirm. */
export function Question({ question, consequence, readDetails, action, work, other, close }) {
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  const { isBusy, error, run } = useWork();
  const [details, setDetails] = useState(/** @type {unknown} */ (null));
  useEffect(() => {
    if (readDetails) run(() => readDetails().then(setDetails));
    dialog.current?.showModal();
  }, []);
  /** @param {() => Promise<void>} chosen */
  const confirm = (chosen) => run(async () => {
    await chosen();
    dialog.current?.close();
  });
  return html`<dialog class="confirm" ref=${dialog} onClose=${close} aria-label=${question}>
    <h2>${question}</h2>
    <p>${consequence}</p>
    ${readDetails && html`<div role="status">${details ?? (isBusy && html`<p>${t("loading")}</p>`)}</div>`}
    ${error && html`<p class="error" role="alert">${error}</p>`}
    <div class="actions">
      <button type="button" onClick=${() => dialog.current?.close()}>${t("cancel")}</button>
      ${other && html`<button type="button" disabled=${isBusy} onClick=${() => confirm(other.work)}>${other.action}</button>`}
      <button type="button" class="danger" disabled=${isBusy} onClick=${() => confirm(work)}>${action}</button>
    </div>
  </dialog>`;
}

/** @param {Props & {label?: string}} props `label` names the first button for screen readers. */
export function Confirmed({ label, ...props }) {
  const [isAsking, setAsking] = useState(false);
  return html`<button type="button" aria-label=${label} aria-haspopup="dialog" onClick=${() => setAsking(true)}>${props.action}</button>
    ${isAsking && html`<${Question} ...${props} close=${() => setAsking(false)} />`}`;
}
