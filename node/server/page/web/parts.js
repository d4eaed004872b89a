// Pieces that several views share.
import { hasRole, mayBeDenial } from "./access.js";
import { CallError, change, read } from "./api.js";
import { city, present } from "./city.js";
import { InputError } from "./parse.js";
import { place } from "./place.js";
import { html, signal, useEffect, useLayoutEffect, useRef, useState } from "./vendor/preact.js";
import { pause, until, untilVisible } from "./wait.js";
import { PENDING, locale, optionalText, t, titleOf } from "./words.js";

/** So many twins can be read at once. */
const BATCH_MAX = 1000;
/** After a denial, a view asks this many times less often, since many denials raise an alarm. */
const DENIAL_BACKOFF = 4;
const FAILURE_PAUSE_MAX_MS = 30_000;
const DENIAL_PAUSE_MAX_MS = 120_000;

/**
 * What a method answers, read again every `everyMs`. The last answer stays while a node is looked for.
 * @param {string} method
 * @param {object | null} message `null`: nothing is read.
 * @param {number} everyMs
 * @returns {{data: any, error: Error | null, again: () => void}}
 */
export function useRead(method, message, everyMs) {
  return usePolled((request, signal) => read(method, request, signal), message, everyMs);
}

/**
 * Like `useRead`, for an answer that takes several calls. It begins anew when `message` changes, not when `load` does.
 * @param {(message: any, signal: AbortSignal) => Promise<any>} load
 * @param {object | null} message
 * @param {number} everyMs
 * @returns {{data: any, error: Error | null, again: () => void}}
 */
export function usePolled(load, message, everyMs) {
  const key = message && JSON.stringify(message);
  const [answer, setAnswer] = useState(/** @type {{key: string | null, data: any, error: Error | null}} */ ({ key: null, data: null, error: null }));
  const [round, setRound] = useState(0);
  useEffect(() => {
    if (key === null) return undefined;
    const abort = new AbortController();
    let last = "";
    let pauseMs = everyMs;
    const look = async () => {
      while (!abort.signal.aborted) {
        try {
          await untilVisible();
          abort.signal.throwIfAborted();
          const data = await load(JSON.parse(key), abort.signal);
          // A late answer would replace that of the next message.
          abort.signal.throwIfAborted();
          const text = JSON.stringify(data);
          if (text !== last) setAnswer({ key, data, error: null });
          last = text;
          pauseMs = everyMs;
        } catch (error) {
          if (abort.signal.aborted) return;
          last = "";
          pauseMs = mayBeDenial(error) ? Math.max(everyMs, Math.min(pauseMs * DENIAL_BACKOFF, DENIAL_PAUSE_MAX_MS)) : Math.min(everyMs, FAILURE_PAUSE_MAX_MS);
          setAnswer((old) => ({ key, data: old.key === key ? old.data : null, error: /** @type {Error} */ (error) }));
        }
        await pause(pauseMs);
      }
    };
    look();
    return () => abort.abort();
  }, [key, everyMs, round]);
  const isPresent = answer.key === key;
  return { data: isPresent ? answer.data : null, error: isPresent ? answer.error : null, again: () => setRound(round + 1) };
}

/**
 * The pages of a list, until there are `max` items. `member` has them in each answer.
 * @param {string} method @param {string} member @param {object} request @param {{max?: number, signal?: AbortSignal}} [options]
 */
export async function readPages(method, member, request, { max = Infinity, signal } = {}) {
  const items = [];
  let pageToken = "";
  do {
    const page = await read(method, { ...request, pageToken }, signal);
    items.push(...(page[member] ?? []));
    pageToken = page.nextPageToken ?? "";
  } while (pageToken && items.length < max);
  return { items, isMore: pageToken !== "" };
}

/** @param {object} request @param {{max?: number, signal?: AbortSignal}} [options] @returns {Promise<{twins: Twin[], isMore: boolean}>} */
export async function listTwins(request, options) {
  const { items, isMore } = await readPages("TwinService/ListTwins", "twins", { pageSize: 1000, consistency: { stalenessMaxMs: 2000 }, ...request }, options);
  return { twins: items, isMore };
}

/**
 * Like `useRead`, for `listTwins`.
 * @param {object | null} request @param {number} max @param {number} everyMs
 * @returns {{data: Awaited<ReturnType<typeof listTwins>> | null, error: Error | null}}
 */
export function useList(request, max, everyMs) {
  return usePolled((asked, signal) => listTwins(asked, { max, signal }), request, everyMs);
}

/**
 * The twins of these names that are registered.
 * @param {string[]} names in full @param {AbortSignal} [signal] @param {{stalenessMaxMs: number}} [consistency] Absent: linearizable.
 * @returns {Promise<Twin[]>}
 */
export async function getTwins(names, signal, consistency) {
  // Nodes refuse a name that is listed twice.
  const distinct = [...new Set(names)];
  const twins = [];
  for (let first = 0; first < distinct.length; first += BATCH_MAX) {
    const answer = await read("TwinService/BatchGetTwins", { names: distinct.slice(first, first + BATCH_MAX), consistency }, signal);
    twins.push(...(answer.twins ?? []));
  }
  return twins;
}

/** The catalog, by name. @type {import("./vendor/preact.js").Signal<Map<string, Kind>>} */
export const kinds = signal(new Map());

/** The kinds that the city had when the catalog was last asked for; `null` until the first answer or failure. */
export const soughtKinds = signal(/** @type {string[] | null} */ (null));

/** Whether the next reading of the catalog will bring a kind. @param {string} name */
function isAwaited(name) {
  if (kinds.value.has(name)) return false;
  return !soughtKinds.value || (present().kinds.includes(name) && !soughtKinds.value.includes(name));
}

/** The title of a kind. @param {string} name */
export function kindName(name) {
  return isAwaited(name) ? PENDING : titleOf(kinds.value.get(name) ?? { name });
}

/** @param {string} kind @param {string} name */
export function attributeOf(kind, name) {
  return kinds.value.get(kind)?.attributes?.find((attribute) => attribute.name === name);
}

/** Whether a command of the kind sets an attribute. @param {Kind | undefined} kind @param {string} attribute */
export function isCommanded(kind, attribute) {
  return (kind?.commands ?? []).some((command) => Object.values(command.sets ?? {}).includes(attribute));
}

/** Whether a kind is one of physical devices, not of services or records. @param {string} name */
export function isDeviceKind(name) {
  return (kinds.value.get(name)?.class ?? "KIND_CLASS_DEVICE") === "KIND_CLASS_DEVICE";
}

/** @param {string} kind */
export function isService(kind) {
  return kinds.value.get(kind)?.class === "KIND_CLASS_SERVICE";
}

/** @param {string} kind */
export function isRecord(kind) {
  return kinds.value.get(kind)?.class === "KIND_CLASS_RECORD";
}

/** Reads the catalog now. It never fails. */
export async function loadKinds() {
  try {
    const { kinds: all = [] } = await read("KindService/ListKinds", {});
    kinds.value = new Map(all.map((/** @type {Kind} */ kind) => [kind.name, kind]));
  } catch {
    // `followKinds` reads it again soon.
  }
}

/** Reads the catalog again from time to time, and as soon as the city has a twin of a new kind. */
export async function followKinds() {
  for (;;) {
    await until(hasRole);
    await untilVisible();
    const sought = city.value.kinds;
    await loadKinds();
    soughtKinds.value = sought;
    await until(() => present().kinds.some(isAwaited), kinds.value.size ? 60_000 : 1000);
  }
}

/** English text with ids, shown on request. @param {{text: string}} props */
export function Detail({ text }) {
  const [isOpen, setOpen] = useState(false);
  return html`<button type="button" class="plain technical-toggle" aria-expanded=${isOpen} onClick=${() => setOpen(!isOpen)}>${t("device-technical")}</button>
    ${isOpen && html` <span lang="en">${withCode(text)}</span>`}`;
}

/** Why a call has failed, in people's words. @param {Error} error */
export function errorText(error) {
  if (error instanceof InputError) return error.message;
  const sentence = error instanceof CallError ? (optionalText(`refusal-reason-${error.reason}`) ?? optionalText(`refusal-code-${error.code}`)) : undefined;
  return html`${sentence ?? t("refusal-other")} <${Detail} text=${error.message} />`;
}

/** Why nothing was read, or that it is still being read. @param {{error?: Error | null, isLoading?: boolean, isPadded?: boolean}} props */
export function ReadStatus({ error, isLoading = false, isPadded = false }) {
  const padding = isPadded ? "padded " : "";
  if (error) return html`<p class=${`${padding}error`} role="alert">${errorText(error)}</p>`;
  return isLoading && html`<p class=${`${padding}quiet`}>${t("loading")}</p>`;
}

/** Why a change has failed, or that its outcome is unknown. An `InputError` is followed by its cause. @param {unknown} error @returns {unknown} */
function failureText(error) {
  if (error instanceof InputError && error.cause) return html`${error.message} ${failureText(error.cause)}`;
  return error instanceof CallError || error instanceof InputError ? errorText(error) : t("unknown-outcome");
}

/** Runs `work` once at a time, and shows why it failed. */
export function useWork() {
  const [state, setState] = useState(/** @type {{isBusy: boolean, error: unknown}} */ ({ isBusy: false, error: "" }));
  const isBusy = useRef(false);
  /** @param {() => Promise<void>} work */
  const run = async (work) => {
    if (isBusy.current) return;
    isBusy.current = true;
    setState({ isBusy: true, error: "" });
    try {
      await work();
      setState({ isBusy: false, error: "" });
    } catch (error) {
      setState({ isBusy: false, error: failureText(error) });
    } finally {
      isBusy.current = false;
    }
  };
  /** The handler of a form, for `onSubmit`. @param {(form: FormData) => Promise<void>} work */
  const submitting = (work) => (/** @type {any} */ event) => {
    event.preventDefault();
    run(() => work(new FormData(event.target)));
  };
  return { ...state, run, submitting };
}

/**
 * A button that changes something.
 * @param {{work: () => Promise<void>, children: any, class?: string, label?: string}} props
 */
export function Act({ work, children, class: name = "", label }) {
  const { isBusy, error, run } = useWork();
  return html`<span class="act">
    <button type="button" class=${name} aria-label=${label} disabled=${isBusy} onClick=${() => run(work)}>${children}</button>
    ${error && html`<span class="error" role="alert">${error}</span>`}
  </span>`;
}

/**
 * A form that a button has opened. Its first field takes the focus, which returns to the button when the form closes.
 * @param {{submit: (form: FormData) => Promise<void>, close: () => void, action?: string, children: any}} props
 */
export function InlineForm({ submit, close, action = t("set"), children }) {
  const { isBusy, error, submitting } = useWork();
  const element = useRef(/** @type {HTMLFormElement | null} */ (null));
  useLayoutEffect(() => {
    const opener = document.activeElement;
    const field = /** @type {HTMLElement | null | undefined} */ (element.current?.querySelector("input, select, textarea, button"));
    field?.focus();
    if (field instanceof HTMLInputElement) field.select();
    return () => {
      if (opener instanceof HTMLElement) opener.focus();
    };
  }, []);
  return html`<form class="inline" ref=${element} onSubmit=${submitting((form) => submit(form).then(close))}>
    ${children}
    <button class="main" disabled=${isBusy}>${action}</button>
    <button type="button" class="plain" data-closes onClick=${close}>${t("cancel")}</button>
    ${error && html`<span class="error" role="alert">${error}</span>`}
  </form>`;
}

/** Sets desired values of a twin in the name of the operator. @param {object} request */
export function patch(request) {
  return change("TwinService/PatchDesired", { priority: "PRIORITY_OPERATOR", ...request });
}

const SHAPES = { normal: "●", warning: "▲", alarm: "◆", noContact: "○", neverReported: "○", gone: "×", outOfService: "■", silentHours: "◐" };

/** A state as shape, colour and word. @param {{state: keyof typeof SHAPES, children?: any}} props */
export function Badge({ state, children }) {
  return html`<span class=${`badge ${state}`}><span aria-hidden="true">${SHAPES[state]}</span> ${children ?? t(`state-${state}`)}</span>`;
}

/** A text in which names and commands are between backticks. @param {string} text */
export function withCode(text) {
  return text.split(/`([^`]+)`/).map((part, index) => (index % 2 ? html`<code>${part}</code>` : part));
}

/** Whether a reported value shows a fault of its sensor. @param {{quality?: string} | undefined} reported */
export function isDoubted(reported) {
  return reported?.quality === "QUALITY_UNCERTAIN" || reported?.quality === "QUALITY_OUT_OF_RANGE";
}

/** Marks a reported value that services do not use. @param {{quality?: string}} props */
export function Quality({ quality }) {
  if (quality === "QUALITY_OUT_OF_RANGE") return html` <${Badge} state="warning">${t("out-of-range")}<//>`;
  if (quality === "QUALITY_UNCERTAIN") return html` <span title=${t("uncertain-hint")}><${Badge} state="warning">${t("uncertain")}<//></span>`;
  return null;
}

/** Choices of kinds. @param {{value: string, filter?: (kind: Kind) => boolean, onChange: (kind: string) => void, id?: string, any?: string}} props */
export function KindChoice({ value, filter = () => true, onChange, id, any = t("any") }) {
  const all = [...kinds.value.values()].filter(filter).sort((one, other) => kindName(one.name).localeCompare(kindName(other.name), locale()));
  return html`<select id=${id} value=${value} onInput=${(/** @type {any} */ event) => onChange(event.target.value)}>
    <option value="">${any}</option>
    ${all.map((kind) => html`<option value=${kind.name} selected=${kind.name === value}>${kindName(kind.name)}</option>`)}
  </select>`;
}

/** The heading of a view, which takes the focus when the view opens. @param {{children: any}} props */
export function Heading({ children }) {
  const heading = useRef(/** @type {HTMLElement | null} */ (null));
  useEffect(() => {
    if (document.activeElement === document.body || document.activeElement?.closest("nav")) heading.current?.focus({ preventScroll: true });
  }, [place.value.path]);
  return html`<h1 ref=${heading} tabindex="-1">${children}</h1>`;
}
