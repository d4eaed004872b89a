// The queue of a driver's taps. It is stored in the browser, so it outlasts a dead spot and a reload.

/**
 * @typedef {{task: string, title: string, state: string, at: number, sentAt?: number, refusal?: string}} Tap
 *   A tap names the state that its task is to have, so sending it twice does no harm.
 */

export const TIMEOUT_MS = 15_000;
/** A sent tap is shown for this long in place of the page's state, since the portal's copy of the city may be behind. */
const SETTLED_MS = 20_000;
const KEY = `taps ${location.pathname}`;

/** Replaces the storage where the browser refuses that. @type {Tap[] | null} */
let unstored = null;

/** The oldest first, and one for each task. @returns {Tap[]} */
export function taps() {
  try {
    return unstored ?? JSON.parse(localStorage.getItem(KEY) ?? "[]");
  } catch {
    return [];
  }
}

/** @param {Tap[]} all */
function store(all) {
  try {
    if (all.length > 0) localStorage.setItem(KEY, JSON.stringify(all));
    else localStorage.removeItem(KEY);
    unstored = null;
  } catch {
    unstored = all;
  }
}

/** @param {Tap} tap */
export const addTap = (tap) => store([...taps().filter(({ task }) => task !== tap.task), tap]);
export const forgetRefused = () => store(taps().filter(({ refusal }) => !refusal));
export const forgetSettled = () => store(taps().filter(({ sentAt }) => !sentAt || Date.now() - sentAt < SETTLED_MS));
export const nextUnsent = () => taps().find(({ sentAt, refusal }) => !sentAt && !refusal);

/** Whether the link is expired, revoked or unknown. @param {Response} response */
export const hasEnded = ({ status }) => status === 403 || status === 404;

/** Sends the taps in their order. Throws if one has to be tried again. */
export async function sendTaps() {
  for (let tap = nextUnsent(); tap; tap = nextUnsent()) {
    const { task, state, at } = tap;
    const body = new URLSearchParams({ task, state, at: String(at) });
    const response = await fetch(`?lang=${document.documentElement.lang}`, { method: "POST", body, signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (hasEnded(response)) return;
    // The login page of a hotspot answers with 200.
    if (response.status !== 204 && response.status !== 409) throw new Error(`status ${response.status}`);
    const outcome = response.ok ? { sentAt: Date.now() } : { refusal: await response.text() };
    store(taps().map((other) => (other.task === task && other.at === at ? { ...other, ...outcome } : other)));
  }
}
