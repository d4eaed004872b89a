// Imports a list of devices. A node reads the file as `kvarter twin import --dry-run` does, and the page registers what it has found.
import { CallError, change, readSlowly } from "../api.js";
import { Heading, useWork } from "../parts.js";
import { Icon } from "../parts/icon.js";
import { Card, Empty } from "../parts/layout.js";
import { useSettled } from "../twins.js";
import { html, useEffect, useState } from "../vendor/preact.js";
import { t } from "../words.js";
import { ImportedLists } from "./import/lists.js";
import { Columns, Defaults, NO_OPTIONS, requestOf } from "./import/options.js";
import { PreviewRow, PreviewRows, Warnings } from "./import/preview.js";
import { inPageWords } from "./import/remarks.js";

/** @typedef {import("./import/preview.js").Preview} Preview @typedef {import("./import/preview.js").ListRow} ListRow */

const FILE_BYTES_MAX = 2 << 20;
const BATCH_DEVICES = 200;
const EXCEL_ENCODING = "windows-1252";
/** So many always fit the 255 bytes of an import's title. */
const TITLE_CHARACTERS = 63;

/** @param {File} file @returns {Promise<string>} */
function base64Of(file) {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(String(reader.result).split(",")[1] ?? "");
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(file);
  });
}

/** @param {File} file @param {string} request JSON @param {AbortSignal} [signal] @returns {Promise<Preview>} */
async function previewOf(file, request, signal) {
  if (file.size > FILE_BYTES_MAX) return { problem: t("import-too-large") };
  return readSlowly("ImportService/PreviewList", { ...JSON.parse(request), content: await base64Of(file), fileName: file.name }, signal);
}

/** The last preview of `file`, and whether it is the one for `request`. @param {File} file @param {string} request */
function usePreview(file, request) {
  const settled = useSettled(request);
  const [answer, setAnswer] = useState({ request: "", preview: /** @type {Preview} */ ({}) });
  useEffect(() => {
    const abort = new AbortController();
    previewOf(file, settled, abort.signal).catch((error) => ({ problem: String(error.message) })).then((preview) => {
      if (!abort.signal.aborted) setAnswer({ request: settled, preview });
    });
    return () => abort.abort();
  }, [settled]);
  return { preview: answer.preview, isCurrent: answer.request === request };
}

/** @param {ListRow} row */
const isToRegister = ({ outcome }) => outcome === "NEW" || outcome === "CHANGED";

/** Returns the rows that are registered, and those that are refused. @param {File} file @param {string} request @param {string} importId */
async function importList(file, request, importId) {
  // A registration replaces places and labels, and others may have changed them since the preview.
  const { problem, rows = [] } = await previewOf(file, request);
  if (problem) throw new CallError("invalid_argument", problem);
  const wanted = rows.filter(isToRegister);
  const list = { importId, importTitle: [...file.name].slice(0, TITLE_CHARACTERS).join("") };
  for (let first = 0; first < wanted.length; first += BATCH_DEVICES) {
    const batch = wanted.slice(first, first + BATCH_DEVICES);
    const { registrations } = await change("TwinService/BatchRegisterDevices", { ...list, devices: batch.map((row) => row.device) });
    for (const [index, row] of batch.entries()) row.refusal = registrations[index].error;
  }
  return { registered: wanted.filter((row) => !row.refusal), refused: rows.filter((row) => row.refusal) };
}

/** @param {{registered: ListRow[], refused: ListRow[]}} props */
function Result({ registered, refused }) {
  const kinds = [...new Set(registered.map((row) => row.device?.kind))];
  return html`<${Card} isFlush>
    <div role="status"><${Empty} icon="circle-check" title=${t("import-imported", { count: registered.length })}>
      <a class="button main" href=${kinds.length === 1 ? `/devices?kind=${kinds[0]}` : "/devices"}>${t("import-show-devices")}</a>
    <//></div>
    ${refused.length > 0 && html`<h2 class="list-head">${t("import-refused-stay", { count: refused.length })}</h2>
      <ul>${refused.map((row) => html`<${PreviewRow} key=${row.number} row=${row} />`)}</ul>`}
  <//>`;
}

/** @param {{file: File, options: import("./import/options.js").Options, setOptions: (options: any) => void}} props */
function ListImport({ file, options, setOptions }) {
  const request = JSON.stringify(requestOf(options));
  const { preview, isCurrent } = usePreview(file, request);
  const [result, setResult] = useState(/** @type {Awaited<ReturnType<typeof importList>> | null} */ (null));
  // A repeat after a failure continues the same import.
  const [importId] = useState(() => crypto.randomUUID().slice(0, 8));
  const { isBusy, error, run } = useWork();
  if (result) return html`<${Result} ...${result} /><${ImportedLists} />`;
  const { problem, columns = [], rows = [] } = preview;
  const count = rows.filter(isToRegister).length;
  const refused = rows.filter((row) => row.refusal).length;
  const onChange = (/** @type {object} */ changed) => setOptions({ ...options, ...changed });
  const apply = () => run(async () => setResult(await importList(file, request, importId)));
  const needsEncoding = isCurrent && preview.problemRemark?.code === "ENCODING" && !options.encoding;
  const remark = count === 0 && refused === 0 ? t("import-nothing-to-do") : t("import-nothing-changed");
  return html`<div class="list-import">
    <${Card} icon="file-text" title=${file.name}>
      <fieldset class="stacked" disabled=${isBusy}><${Defaults} options=${options} onChange=${onChange} isWorkbook=${/\.(xlsx?|ods)$/i.test(file.name)} /></fieldset>
    <//>
    <div class=${isCurrent ? "preview" : "preview outdated"}><${Card} isFlush title=${t("import-preview")}>
      <${Warnings} preview=${preview} />
      <div class="padded verdict">
        <p role="status">${!isCurrent ? t("import-reading") : problem ? inPageWords(preview.problemRemark, problem) : `${remark} ${refused > 0 ? t("import-refused-stay", { count: refused }) : ""}`}</p>
        ${needsEncoding && html`<button type="button" class="main" onClick=${() => onChange({ encoding: EXCEL_ENCODING })}>${t("import-read-as-excel")}</button>`}
        ${isCurrent && count > 0 && html`<button type="button" class="main" disabled=${isBusy} onClick=${apply}>${t("import-apply", { count })}</button>`}
      </div>
      ${error && html`<p class="padded error" role="alert">${error} ${t("import-repeat")}</p>`}
      ${rows.length > 0 && html`<${PreviewRows} preview=${preview} />`}
    <//></div>
    ${columns.length > 0 && html`<${Card} title=${t("import-columns")}>
      <fieldset class="stacked" disabled=${isBusy}><${Columns} options=${options} onChange=${onChange} preview=${preview} /></fieldset>
    <//>`}
  </div>`;
}

export function ImportView() {
  const [{ file, round }, setChoice] = useState({ file: /** @type {File | null} */ (null), round: 0 });
  const [options, setOptions] = useState(NO_OPTIONS);
  const choose = (/** @type {any} */ { target }) => {
    if (target.files.length === 0) return;
    setChoice({ file: target.files[0], round: round + 1 });
    setOptions({ ...options, encoding: "", sheet: "", uses: {} });
    // The same file may be chosen again after it was corrected.
    target.value = "";
  };
  const input = html`<input type="file" accept=".csv,.tsv,.txt,.xlsx,.xls,.ods,.geojson,.json" onChange=${choose} />`;
  return html`<section class="page">
    <div class="title-bar">
      <${Heading}>${t("add-import-list")}<//>
      ${file && html`<label class="button file">${input}<${Icon} name="upload" />${t("import-other-file")}</label>`}
    </div>
    ${file
      ? html`<${ListImport} key=${round} file=${file} options=${options} setOptions=${setOptions} />`
      : html`<label class="file drop">${input}<${Icon} name="upload" size=${28} /><span class="button main">${t("import-choose-file")}</span><span>${t("import-formats")}</span></label>
        <${ImportedLists} />`}
  </section>`;
}
