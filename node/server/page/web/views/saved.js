// Lists, saves, opens and deletes the views that colleagues share.
import { may } from "../access.js";
import { present } from "../city.js";
import { Act, Heading, InlineForm, ReadStatus, usePolled } from "../parts.js";
import { Confirmed } from "../parts/confirm.js";
import { Card, Empty, Row } from "../parts/layout.js";
import { redirect } from "../place.js";
import { recordNames } from "../records.js";
import { html, useEffect, useState } from "../vendor/preact.js";
import { full, locale, t } from "../words.js";
import { KIND, PREFIX, addressOfView, readViews, saveView } from "./saved/view.js";

const EVERY_MS = 2000;
/** A title has at most 128 bytes, and a Danish letter takes two. */
const TITLE_LENGTH_MAX = 64;

const maySave = () => may("edit-records", { name: full(`${PREFIX}new`), kind: KIND });

/** Browsers offer the clipboard only to pages that are served securely. @param {{link: string}} props */
function CopyButton({ link }) {
  const [copied, setCopied] = useState("");
  if (!window.isSecureContext) return null;
  const copy = () => navigator.clipboard.writeText(link).then(() => setCopied(link));
  return html`<${Act} work=${copy}>${copied === link ? t("saved-copied") : t("saved-copy")}<//>`;
}

/** @param {{layout: "table" | "chart", query: URLSearchParams, onSaved: (name: string) => void}} props */
function SaveView({ layout, query, onSaved }) {
  const [isOpen, setOpen] = useState(false);
  const [saved, setSaved] = useState({ name: "", parameters: "" });
  if (!maySave()) return null;
  const submit = async (/** @type {FormData} */ form) => {
    const name = await saveView({ title: String(form.get("title")).trim(), layout, query, mayReplace: form.has("replace") });
    setSaved({ name, parameters: query.toString() });
    onSaved(name);
  };
  const link = saved.name && saved.parameters === query.toString() && `${window.location.origin}/saved/${saved.name}`;
  return html`<div class="save-view">
    <button type="button" aria-expanded=${isOpen} onClick=${() => setOpen(true)}>${t("saved-save-view")}</button>
    ${isOpen && html`<${InlineForm} submit=${submit} close=${() => setOpen(false)} action=${t("saved-save")}>
      <label class="field">${t("saved-name")} <input name="title" required maxlength=${TITLE_LENGTH_MAX} autocomplete="off" /></label>
      <label><input type="checkbox" name="replace" /> ${t("saved-replace")}</label>
    <//><p class="hint">${t("saved-hint")}</p>`}
    <div role="status">${link && html`<label class="field">${t("saved-link")}
      <input readonly value=${link} onFocus=${(/** @type {any} */ event) => event.target.select()} /></label><${CopyButton} link=${link} />`}</div>
  </div>`;
}

/** @param {{view: import("./saved/view.js").SavedView, again: () => void}} props */
function ViewRow({ view: { content, name, title, layout }, again }) {
  const remove = html`<${Confirmed} action=${t("saved-delete")} label=${`${t("saved-delete")}: ${title}`} question=${t("saved-delete-question", { title })}
    consequence=${t("saved-delete-consequence")} work=${() => content.set({ status: { text: "removed" } }).then(again)} />`;
  return html`<${Row} icon=${layout === "table" ? "chart-column" : "chart-line"} title=${title} subtitle=${content.title("layout")} href=${`/saved/${name}`}
    action=${maySave() && remove} />`;
}

/** @param {{layout: "table" | "chart", query: URLSearchParams | null}} props `query` has the choices that can be saved, in which `device` may have names. */
export function SavedViews({ layout, query }) {
  // The page learns of new records only with its next read of the map.
  const [added, setAdded] = useState(/** @type {string[]} */ ([]));
  const { data, error, again } = usePolled((_, signal) => readViews([...recordNames(KIND, 0), ...added], signal), present().isComplete ? {} : null, EVERY_MS);
  const onSaved = (/** @type {string} */ name) => {
    setAdded([...added, full(PREFIX + name)]);
    again();
  };
  const views = [.../** @type {import("./saved/view.js").SavedView[]} */ (data ?? [])].sort((one, other) => one.title.localeCompare(other.title, locale()));
  if (views.length === 0 && !error && !maySave()) return null;
  return html`<${Card} title=${t("saved-title")} isFlush>
    <${ReadStatus} error=${error} isPadded />
    <ul class="saved-views">${views.map((view) => html`<${ViewRow} key=${view.name} view=${view} again=${again} />`)}</ul>
    ${query && html`<${SaveView} layout=${layout} query=${query} onSaved=${onSaved} />`}
  <//>`;
}

/** @param {{name: string}} request @param {AbortSignal} signal */
async function findView({ name }, signal) {
  const [view] = await readViews([full(PREFIX + name)], signal);
  return { isFound: Boolean(view), title: view?.title, address: view && (await addressOfView(view, signal)) };
}

/** Leads on to the address that a saved view stands for. @param {{name: string}} parameters */
export function SavedLinkView({ name }) {
  const { data, error } = usePolled(findView, { name }, EVERY_MS);
  useEffect(() => {
    if (data?.address) redirect(data.address, data.title);
  }, [data]);
  return html`<section class="page">
    <${Heading}>${t("saved-title")}<//>
    <${ReadStatus} error=${error} isLoading=${!data} />
    ${data && !data.isFound && html`<${Empty} icon="search" title=${t("saved-not-found")}>${t("saved-not-found-hint")}<//>`}
    ${data?.isFound && !data.address && html`<${Empty} icon="search" title=${t("device-not-found-or-foreign")} />`}
  </section>`;
}
