// Who has set a value, in people's words. The cluster names people by pseudonyms, and tells their names only to those who may read personal data.
import { caller, maySome } from "./access.js";
import { read } from "./api.js";
import { isService, kindName, useRead } from "./parts.js";
import { recordOf, scheduleOf, scheduleTitle } from "./schedules.js";
import { html, signal } from "./vendor/preact.js";
import { PENDING, optionalText, t, titleOf } from "./words.js";

const NAMES_EVERY_MS = 60_000;
const TITLES_EVERY_MS = 60_000;
/** So much of a pseudonym tells colleagues apart. */
const PSEUDONYM_SHOWN = 6;

/** By subject. @type {import("./vendor/preact.js").Signal<Map<string, string | undefined>>} */
const names = signal(new Map());
/** When each name was last asked for. An erased name must not stay on an open page. @type {Map<string, number>} */
const askedMs = new Map();

/** Absent until the cluster has answered. @param {string} subject */
function nameOf(subject) {
  if (!maySome("read-personal") && !maySome("audit")) return undefined;
  if (Date.now() - (askedMs.get(subject) ?? 0) > NAMES_EVERY_MS) {
    askedMs.set(subject, Date.now());
    // Without an answer, the pseudonym stays.
    read("AccessService/GetPerson", { subject }).then(({ name }) => (names.value = new Map(names.value).set(subject, name)), () => {});
  }
  return names.value.get(subject);
}

/** The kind of the service that a holder names; empty for other holders. @param {string} [holder] */
export function serviceOf(holder = "") {
  const kind = holder.split("/")[1]?.replaceAll("-", "_");
  return isService(kind) ? kind : "";
}

/** The words that follow "by". @param {string} [holder] See `DesiredValue.holder`. */
export function holderTitle(holder = "") {
  if (holder === caller.value?.subject) return t("device-you");
  if (holder.startsWith("client:")) return holder.slice("client:".length);
  if (holder.startsWith("command ")) return t("device-a-command");
  if (holder.startsWith("person:")) return nameOf(holder) ?? t("device-a-colleague", { code: holder.slice("person:".length).slice(0, PSEUDONYM_SHOWN) });
  if (scheduleOf(holder)) return t("device-the-schedule", { title: scheduleTitle({ name: scheduleOf(holder) }) });
  if (holder.includes("/")) return serviceOf(holder) ? kindName(serviceOf(holder)) : titleOf({ name: holder.split("/")[1] });
  return optionalText(`holder-${holder.replace(" ", "-")}`) ?? (holder || t("device-a-client"));
}

/** The title of a schedule, as a link if the user may read it. @param {{name: string}} props `{district}/{name}` */
export function ScheduleLink({ name }) {
  // `GetSchedule` would count as a denial for one that the user may not read.
  const { data, error } = useRead("TwinService/BatchGetTwins", { names: [recordOf(name)] }, TITLES_EVERY_MS);
  const record = /** @type {Device | undefined} */ (data?.twins?.[0]?.device);
  if (record) return html`<a href=${`/schedules/${name}`}>${scheduleTitle({ name, title: record.title })}</a>`;
  return data || error ? scheduleTitle({ name }) : PENDING;
}

/** The user's own name, as others would type it. */
export function ownName() {
  return caller.value?.name || (caller.value?.subject ?? "").replace(/^client:/, "");
}
