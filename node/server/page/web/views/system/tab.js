// What the tabs Results, Trials, Inputs and Settings share: a section for each service.
import { ReadStatus, kindName } from "../../parts.js";
import { Empty } from "../../parts/layout.js";
import { html } from "../../vendor/preact.js";
import { t } from "../../words.js";

/** @typedef {import("../../services.js").Service} Service */

/**
 * @param {{services: Service[] | null, error: Error | null, aside?: (service: Service) => any, content: (service: Service) => any}} props
 *   `aside` is at the right of the title of a service that is not retired.
 */
export function ServiceSections({ services, error, aside, content }) {
  return html`<${ReadStatus} error=${error} isLoading=${!services} isPadded />
    ${services?.length === 0 && html`<${Empty} icon="workflow" title=${t("services-no-services")} />`}
    ${services?.map((service) => html`<section key=${service.kind.name} class="service">
      <div class="service-head"><h2>${kindName(service.kind.name)}</h2>${service.twins.length > 0 ? aside?.(service) : html`<span class="small quiet">${t("services-retired")}</span>`}</div>
      ${content(service)}
    </section>`)}`;
}
