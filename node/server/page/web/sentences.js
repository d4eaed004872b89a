// What the cluster says, in the page's language and with titles for twins, attributes and kinds. The sentences themselves are in the kinds.
import { city, isCityAwaited, present } from "./city.js";
import { Detail, kindName, kinds } from "./parts.js";
import { allIn, namesOfTwins, partsOf, split } from "./sentences/templates.js";
import { districtOf } from "./town.js";
import { isTwinName, useDevices } from "./twins.js";
import { html, useMemo } from "./vendor/preact.js";
import { PENDING, districtTitle, duration, moment, number, ownText, shown, t, titleOf, titleOfName, translated, twinTitle, valueTitle } from "./words.js";

/**
 * @typedef {import("./sentences/templates.js").Part} Part
 * @typedef {{kinds: string[], twin: (id: string) => {name: string, device?: Device | null}}} Context
 *   `kinds`: those whose attributes a text may mean, the likeliest first.
 */

/** What may be the name of a twin, such as `basin-4`, in words that no template fits. */
const ID = /((?:[a-z0-9-]+\/)?\b[a-z][a-z0-9]*(?:-[a-z0-9]+)+\b)/;

/**
 * `{district}/{device}`. Services of the whole city may leave out the district of a twin.
 * @param {string} id @param {string} district @param {(kind: string) => boolean} [fits] Tells equal ids of several districts apart.
 */
export function nameOf(id, district, fits = () => true) {
  if (id.includes("/")) return id;
  const own = `${district}/${id}`;
  if (!district || city.value.numberOf(own) >= 0) return own;
  const ending = `/${id}`;
  const found = city.value.names.filter((name, device) => name.endsWith(ending) && fits(city.value.kinds[city.value.kind[device]]));
  return found.length === 1 ? found[0] : own;
}

/** What may be names of twins. @param {Part[]} parts */
export function idsIn(parts) {
  const guessed = parts.flatMap((part) => (typeof part === "string" ? part.split(ID).filter((_, index) => index % 2) : []));
  return [...namesOfTwins(allIn(parts)), ...guessed];
}

/** The twins that a text names. @param {string} text @param {string} district */
export function twinsIn(text, district) {
  return idsIn(partsOf(text) ?? []).map((id) => nameOf(id, district));
}

/** The attributes of some kinds, then those of their inputs' kinds. @param {string[]} names */
function attributesOf(names) {
  const inputs = names.flatMap((name) => kinds.value.get(name)?.inputs?.map(({ kind }) => kind) ?? []);
  return [...new Set([...names, ...inputs])].flatMap((name) => kinds.value.get(name)?.attributes ?? []);
}

/** The title of an attribute or an enum's value, in quotes. @param {string} name @param {Attribute[]} attributes */
function quotedTitle(name, attributes) {
  const attribute = attributes.find((one) => one.name === name);
  if (attribute) return t("services-quoted", { title: titleOf(attribute) });
  const choice = attributes.find(({ values }) => values?.includes(name));
  return choice && t("services-quoted", { title: valueTitle(choice, name) });
}

/** Words with titles for the attributes and enum values between backticks. Others, such as commands, stay code. @param {string} words @param {Attribute[]} attributes */
function withTitles(words, attributes) {
  return words.split(/`([^`]+)`/).map((part, index) => (index % 2 === 0 ? part.replaceAll("`", "") : (quotedTitle(part, attributes) ?? html`<code>${part}</code>`)));
}

/** Why a service decided as it did about a twin of a kind. The reason's value begins with that service. @param {string} kind @param {{value?: Value, sentences?: Title}} [reason] */
export function reasonText(kind, { value, sentences } = {}) {
  const service = value?.text?.split(".")[0] ?? "";
  return translated(sentences)?.replace(/`([^`]*)`/g, (_, name) => quotedTitle(name, attributesOf([kind, service])) ?? name);
}

/** @param {Twin | undefined} twin */
export function reasonOf(twin) {
  return twin && reasonText(twin.device.kind, twin.reported?.find((one) => one.attribute === "reason" && one.sentences) ?? { sentences: twin.scheduleSentences });
}

/** @param {string} id @param {Context} context @param {unknown} otherwise */
function link(id, context, otherwise) {
  const { name, device } = context.twin(id);
  return device ? html`<a class="in-text" href=${`/device/${name}`}>${twinTitle(device)}</a>` : otherwise;
}

/** @param {import("./sentences/recognised.js").TextArgument} list @param {Context} context */
function links({ names = [], omittedCount = 0 }, context) {
  const unlinked = (/** @type {string} */ id) => {
    const { device } = context.twin(id);
    // A former name may differ from the present one only in its district.
    return device === null && id.includes("/") ? html`<code>${id}</code>` : titleOfName(id, device);
  };
  const titled = names.map((id, index) => [index > 0 && "; ", link(id, context, unlinked(id))]);
  return [titled, omittedCount > 0 && ` ${t("services-and-more", { count: omittedCount })}`];
}

/**
 * A placeholder within a command gets its value as it was stored, so that the command can be copied. A placeholder that is alone
 * between backticks loses them, since it is shown with a title.
 * @param {string} template @param {Record<string, string>} values
 */
function withCodeFilled(template, values) {
  return template.replace(/`([^`]*)`/g, (span, code) => {
    if (/^\{[^}]*\}$/.test(code)) return code;
    return span.replace(/\{(\w+)[^}]*\}/g, (_, name) => values[name].replace(/[{}`]/g, ""));
  });
}

/** @param {Part} part @param {Context} outer @returns {unknown} */
function written(part, outer) {
  if (typeof part === "string") {
    return part.split(ID).map((one, index) => (index % 2 ? link(one, outer, one) : html`<span lang="en">${withTitles(one, attributesOf(outer.kinds))}</span>`));
  }
  const { template, values, details, nested } = part;
  const named = namesOfTwins([part]).flatMap((id) => city.value.kindOf(outer.twin(id).name) || []);
  const context = { ...outer, kinds: [...named, ...outer.kinds] };
  const attributes = attributesOf([...context.kinds, template.kind]);
  const attribute = (/** @type {string} */ name) => attributes.find((one) => one.name === name);
  const filled = (/** @type {import("./sentences/templates.js").Slot} */ { name, format }) => {
    const value = values[name];
    const { names = [], seconds = 0 } = details[name] ?? {};
    switch (format) {
      case "text": return nested[name].map((one) => written(one, context));
      case "name": return links(details[name], context);
      case "attribute": {
        const title = titleOf(attribute(value) ?? { name: value });
        const isSubject = !template.before && template.slots[0].name === name;
        return isSubject ? title : t("services-quoted", { title });
      }
      case "value": return Number.isNaN(Number(value)) ? valueTitle(attribute(values.attribute), value) : shown({ number: Number(value) }, attribute(values.attribute));
      case "kind": return names.map((kind) => t("services-quoted", { title: kindName(kind) })).join(" / ");
      case "district": return names.map(districtTitle).join(", ");
      case "duration": return duration(seconds * 1000);
      case "time": return moment(Date.parse(value));
      case "detail": return html`<${Detail} text=${value} />`;
      case "word": return value;
      default: return number(Number(value), 3);
    }
  };
  const translation = translated(template.title) ?? "";
  // A `without` has no placeholders, even if it has braces.
  const { before, slots } = template.slots.length > 0 ? split(withCodeFilled(translation, values)) : { before: translation, slots: [] };
  const words = [withTitles(before, attributes), slots.map((slot) => [filled(slot), withTitles(slot.after, attributes)])];
  return ownText(template.title) ? words : html`<span lang="en">${words}</span>`;
}

/**
 * A text that the cluster has stored in English.
 * @param {{text: string, kind?: string, district?: string, devices?: ReturnType<typeof useDevices>}} props
 *   `kind` and `district`: of the twin that it is about. `devices`: those of `twinsIn`, if the caller reads them for many texts at once.
 */
export function Sentences({ text, kind = "", district = "", devices }) {
  const parts = partsOf(text);
  const ids = idsIn(parts ?? []);
  const names = useMemo(() => new Map(ids.map((id) => [id, nameOf(id, district)])), [String(ids), district, present().count]);
  const read = useDevices(devices ? [] : [...names.values()]);
  if (!parts || (names.size > 0 && isCityAwaited.value)) return PENDING;
  const twin = (/** @type {string} */ id) => {
    const name = names.get(id) ?? "";
    return { name, device: (devices ?? read).get(name) };
  };
  // Titles have commas of their own.
  const separated = parts.map((part, index) => (part === ", " && typeof parts[index - 1] === "object" && typeof parts[index + 1] === "object" ? "; " : part));
  return html`${separated.map((part) => written(part, { kinds: [kind], twin }))}`;
}

/** Whether a service has set a value. What people write is not translated. @param {string} [holder] */
export function isByService(holder = "") {
  return isTwinName(holder);
}

/** The description of a record. @param {{twin: Twin, text: string}} props */
export function RecordText({ twin: { device, desired }, text }) {
  if (!isByService(desired?.find(({ attribute }) => attribute === "description")?.holder)) return text;
  return html`<${Sentences} text=${text} kind=${device.labels?.about_kind} district=${districtOf(device)} />`;
}

/** A description from a kind. @param {{english?: string, others?: Title, kinds: string[]}} props */
export function Prose({ english = "", others = {}, kinds: meant }) {
  const own = ownText(others);
  return html`<span lang=${own ? undefined : "en"}>${withTitles(own ?? english, attributesOf(meant))}</span>`;
}
