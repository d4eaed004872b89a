// Shows which connector serves a device, and gives the device to another one.
import { KIND as CONNECTOR, bind, mayBind, twinOfConnector, useConnectors } from "../../connectors.js";
import { hasTag, usesModbus } from "../../fieldbus.js";
import { ReadStatus, useWork, withCode } from "../../parts.js";
import { ConnectorField } from "../../parts/connector.js";
import { Card } from "../../parts/layout.js";
import { html, useEffect, useRef, useState } from "../../vendor/preact.js";
import { pause } from "../../wait.js";
import { short, t, twinTitle } from "../../words.js";

/** @typedef {import("../../connectors.js").BindingOutcome} BindingOutcome */

/** A connector that works stops within a few seconds. After this time, the person may stop it by other means. */
const WAIT_MAX_MS = 30_000;
const WAIT_STEP_MS = 1000;

/** @param {ConnectorBinding} binding */
function ownerOf({ connector, client = "" }) {
  return connector ? short(connector) : client;
}

/** @param {{twin: Twin}} props */
function Binding({ twin }) {
  const { binding } = twin;
  if (!binding) return html`<p class="quiet">${t("binding-unbound")}</p>`;
  const { address, next } = binding;
  return html`<p>${withCode(t("binding-bound", { connector: ownerOf(binding) }))}</p>
    ${address && html`<p class="small quiet">${withCode(hasTag(twin) ? t("binding-tag", { address }) : t("binding-address", { address }))}</p>`}
    ${!address && hasTag(twin) && html`<p data-tone="warning">${t("binding-no-tag")}</p>`}
    ${next && html`<p data-tone="warning">${withCode(t("binding-pending", { connector: ownerOf(next) }))}</p>`}`;
}

/** Says why the device is not bound as requested, and asks for a confirmation if that helps. @param {{outcome: BindingOutcome, isBusy: boolean}} props */
function Obstacle({ outcome: { state, error }, isBusy }) {
  const isWaiting = state === "BINDING_STATE_WAITING";
  if (isWaiting && isBusy) return html`<p role="status">${t("binding-waiting")}</p>`;
  if (!isWaiting && state !== "BINDING_STATE_UNCONFIRMED") {
    return html`<p class="error" role="alert">${t("binding-refused")}<br /><span class="small" lang="en">${withCode(error ?? "")}</span></p>`;
  }
  return html`<p data-tone="warning" role="alert">${isWaiting ? t("binding-overdue") : t("binding-unconfirmed")} ${t("binding-stop-it")}</p>
    <label><input type="checkbox" name="confirmed" required /> ${t("binding-confirm")}</label>`;
}

/** @param {{twin: Twin, suggested?: {connector: string, address: string}, close: () => void}} props `suggested` fills in the form. */
export function BindingDialog({ twin, suggested, close }) {
  const { device, binding } = twin;
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  const { isBusy, error, submitting } = useWork();
  const connectors = useConnectors();
  const [connector, setConnector] = useState((suggested ?? binding?.next ?? binding)?.connector ?? "");
  const [address, setAddress] = useState(suggested?.address ?? "");
  const [outcome, setOutcome] = useState(/** @type {BindingOutcome | null} */ (null));
  const title = t("binding-question", { title: twinTitle(device) });
  const isTag = hasTag(connector === binding?.connector ? twin : twinOfConnector(connector, connectors.data?.twins));
  useEffect(() => dialog.current?.showModal(), []);
  useEffect(() => setOutcome(null), [connector]);
  const submit = async (/** @type {FormData} */ form) => {
    const request = { device: device.name, connector, address, confirmed: form.has("confirmed") };
    const endMs = Date.now() + WAIT_MAX_MS;
    let latest = await bind(request);
    while (latest.state === "BINDING_STATE_WAITING" && dialog.current?.open && Date.now() < endMs) {
      setOutcome(latest);
      await pause(WAIT_STEP_MS);
      // A dry run adds nothing to the audit log, and does not renew a request that somebody has withdrawn.
      latest = await bind({ ...request, dryRun: true });
    }
    if (latest.state === "BINDING_STATE_DONE") dialog.current?.close();
    else setOutcome(latest);
  };
  return html`<dialog class="confirm repair" ref=${dialog} onClose=${close} aria-label=${title}>
    <form onSubmit=${submitting(submit)}>
      <h2>${title}</h2>
      <${Binding} twin=${twin} />
      <p>${t("binding-consequence")} ${binding?.next && t("binding-withdraw")}</p>
      <fieldset class="stacked" disabled=${isBusy}>
        <${ConnectorField} twins=${connectors.data?.twins ?? []} value=${connector} onChange=${setConnector} none=${t("add-choose")} isRequired />
        ${(isTag || !usesModbus(twin)) && html`<label class="field">${isTag ? t("binding-new-tag") : t("binding-new-address")}
          <input value=${address} placeholder=${isTag === hasTag(twin) ? binding?.address : ""} autocomplete="off" autocapitalize="off" spellcheck=${false} onInput=${(/** @type {any} */ event) => setAddress(event.target.value)} />
        </label>`}
      </fieldset>
      <${ReadStatus} error=${connectors.error} />
      ${connectors.data?.twins.length === 0 && html`<p class="small quiet">${t("binding-no-connectors")}</p>`}
      ${outcome && html`<${Obstacle} outcome=${outcome} isBusy=${isBusy} />`}
      ${error && html`<p class="error" role="alert">${error}</p>`}
      <div class="actions">
        <button type="button" onClick=${() => dialog.current?.close()}>${outcome?.state === "BINDING_STATE_WAITING" ? t("close") : t("cancel")}</button>
        <button class="main" disabled=${isBusy}>${t("binding-bind")}</button>
      </div>
    </form>
  </dialog>`;
}

/** @param {{shown: import("./twin.js").Shown}} props */
export function BindingCard({ shown: { twin, again } }) {
  const [isOpen, setOpen] = useState(false);
  const isOffered = mayBind(twin);
  // The twin of a connector always stays with that connector.
  if (twin.device.kind === CONNECTOR || (!twin.binding && !isOffered)) return null;
  const close = () => {
    setOpen(false);
    again();
  };
  return html`<${Card} title=${t("binding-connector")}>
    <${Binding} twin=${twin} />
    ${isOffered && html`<p><button type="button" aria-haspopup="dialog" onClick=${() => setOpen(true)}>${twin.binding ? t("binding-change") : t("binding-first")}</button></p>`}
    ${isOpen && html`<${BindingDialog} twin=${twin} close=${close} />`}
  <//>`;
}
