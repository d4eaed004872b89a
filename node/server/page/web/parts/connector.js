// A field that chooses a connector.
import { connectorOf } from "../connectors.js";
import { html } from "../vendor/preact.js";
import { short, t } from "../words.js";

/**
 * @param {{twins: Twin[], value: string, onChange: (connector: string) => void, none: string, isRequired?: boolean}} props
 *   `twins` are those of the connectors. `value` is a full name, and `none` is the title of the empty choice.
 */
export function ConnectorField({ twins, value, onChange, none, isRequired = false }) {
  const titles = new Map(twins.map((twin) => [connectorOf(twin), twin.device.title]));
  const names = [...new Set([...titles.keys(), value])].filter(Boolean).sort();
  return html`<label class="field">${t("binding-connector")}
    <select value=${value} required=${isRequired} onInput=${(/** @type {any} */ event) => onChange(event.target.value)}>
      <option value="">${none}</option>
      ${names.map((name) => html`<option key=${name} value=${name} translate=${false}>${[short(name), titles.get(name)].filter(Boolean).join(" · ")}</option>`)}
    </select>
  </label>`;
}
