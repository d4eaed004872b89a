// Turns what is typed into the API's values, and back.
import { parseLocalTime } from "./clock.js";
import { columnsOf, listOf } from "./list.js";
import { decimalSign, number, plainValue, t, titleOf, unitOf, valueTitle } from "./words.js";

/** Something was typed that cannot be sent. The message says why, in the page's language. */
export class InputError extends Error {}

const NUMBER = /^[-+]?(\d+[.,]?\d*|[.,]\d+)(e[-+]?\d+)?$/i;

/** The text that `parseValue` turns into `value` again. @param {Value | undefined} value */
export function editable(value) {
  if (value?.point) return `${value.point.latitude ?? 0}, ${value.point.longitude ?? 0}`;
  if (value?.number !== undefined) return String(value.number).replace(".", decimalSign());
  return value?.integer ?? String(plainValue(value) ?? "");
}

/** The name of the fields of a list's column. @param {Attribute} list @param {Attribute} column */
export function fieldName(list, column) {
  return `${list.name}.${column.name}`;
}

/**
 * The value in the fields of `attribute`, within its range.
 * @param {FormData} form @param {Attribute} attribute @param {string} [label] The field's name in messages.
 * @throws {InputError}
 */
export function typedValue(form, attribute, label = titleOf(attribute)) {
  if (attribute.type === "VALUE_TYPE_LIST") return typedList(form, attribute);
  return parseInRange(attribute, String(form.get(attribute.name)), label);
}

/** The arguments of a command, from their fields. @param {FormData} form @param {CommandKind} command @throws {InputError} */
export function typedArguments(form, command) {
  return (command.arguments ?? []).map((one) => ({ name: one.name, value: typedValue(form, one) }));
}

/** @param {FormData} form @param {Attribute} list */
function typedList(form, list) {
  const { shared, own } = columnsOf(list);
  const textsOf = (/** @type {Attribute} */ column) => form.getAll(fieldName(list, column)).map(String);
  const texts = own.map(textsOf);
  const rows = texts[0].map((_, row) => own.map((column, index) => parseInRange(column, texts[index][row], t("forms-cell", { column: titleOf(column), row: String(row + 1) }))));
  if (rows.length === 0) return listOf({ shared: [], rows });
  return listOf({ shared: shared.map((column) => parseInRange(column, textsOf(column)[0], titleOf(column))), rows });
}

/** @param {Attribute} attribute @param {string} typed @param {string} label */
function parseInRange(attribute, typed, label) {
  const value = parseValue(attribute, typed, label);
  const { minimum = -Infinity, maximum = Infinity } = attribute;
  const amount = Number(value.number ?? value.integer);
  if (amount < minimum) throw new InputError(t("forms-at-least", { label, limit: number(minimum, 6) }));
  if (amount > maximum) throw new InputError(t("forms-at-most", { label, limit: number(maximum, 6) }));
  return value;
}

/** "70" of "70 %", if that is the attribute's unit. Letter case matters: mW is not MW. @param {string} text @param {Attribute} attribute */
function withoutUnit(text, attribute) {
  const symbol = unitOf(attribute);
  const amount = text.slice(0, text.length - symbol.length).trim();
  return text.endsWith(symbol) && NUMBER.test(amount) ? amount : text;
}

/** @param {Attribute} attribute @param {string} typed @param {string} label @returns {Value} @throws {InputError} */
export function parseValue(attribute, typed, label) {
  const text = withoutUnit(typed.trim(), attribute);
  const field = { label, typed: text };
  // A time may also be given as it is stored, in seconds since 1970.
  if (attribute.time && !/^\d+([.,]\d+)?$/.test(text)) {
    const seconds = parseTime(text);
    if (seconds === null) throw new InputError(t("forms-not-time", field));
    return attribute.type === "VALUE_TYPE_INTEGER" ? { integer: String(seconds) } : { number: seconds };
  }
  switch (attribute.type) {
    case "VALUE_TYPE_NUMBER": {
      const amount = Number(text.replace(",", "."));
      if (!NUMBER.test(text) || !Number.isFinite(amount)) throw new InputError(t("forms-not-number", field));
      // 1,500 is a thousand times as much in English as in Danish.
      const mayBeThousands = /^[-+]?[1-9]\d{0,2}[.,]\d{3}$/.test(text) && !text.includes(decimalSign());
      if (mayBeThousands) throw new InputError(t("forms-ambiguous", { ...field, large: text.replace(/[.,]/, ""), small: text.replace(/[.,]/, decimalSign()) }));
      return { number: amount };
    }
    case "VALUE_TYPE_INTEGER":
      if (!/^[-+]?\d+$/.test(text)) throw new InputError(t("forms-not-integer", field));
      return { integer: String(BigInt(text)) };
    case "VALUE_TYPE_BOOLEAN":
      if (["true", t("yes")].includes(text)) return { boolean: true };
      if (["false", t("no")].includes(text)) return { boolean: false };
      throw new InputError(t("forms-not-one-of", { ...field, values: [t("yes"), t("no")].join(", ") }));
    case "VALUE_TYPE_ENUM": {
      const { values = [] } = attribute;
      const value = values.find((one) => one === typed) ?? values.find((one) => isTitle(text, attribute.valueTitles?.[one]?.title ?? { en: valueTitle(attribute, one) }));
      if (value === undefined) throw new InputError(t("forms-not-one-of", { ...field, values: values.map((one) => valueTitle(attribute, one)).join(", ") }));
      return { text: value };
    }
    case "VALUE_TYPE_POINT": {
      const found = /^(-?\d+(?:\.\d+)?)\s*,\s*(-?\d+(?:\.\d+)?)$/.exec(text);
      if (!found) throw new InputError(t("forms-not-point", field));
      return { point: { latitude: Number(found[1]), longitude: Number(found[2]) } };
    }
    // An item of a list without columns. Quotes keep a text such as "12" from becoming a number.
    case "VALUE_TYPE_UNSPECIFIED":
      if (NUMBER.test(text)) return parseValue({ ...attribute, type: "VALUE_TYPE_NUMBER" }, text, label);
      if (text === "true" || text === "false") return { boolean: text === "true" };
      return { text: /^"(.*)"$/s.exec(text)?.[1] ?? typed };
    default:
      return { text: attribute.refersTo ? text : typed };
  }
}

/** Like `editable`, for an item of a list without columns. @param {Value | undefined} item */
export function editableItem(item) {
  const text = item?.text?.trim() ?? "";
  const isMisread = NUMBER.test(text) || /^(true|false|".*")$/s.test(text);
  return isMisread ? `"${item?.text}"` : editable(item);
}

/** Whether a text is the title in any language, in any letter case. @param {string} text @param {Title} [title] */
export function isTitle(text, title = {}) {
  return Object.values(title).some((one) => one.toLowerCase() === text.toLowerCase());
}

/** Seconds since 1970 of a local time such as `2026-12-01 14:00`; `null` if there is no such time. @param {string} text */
function parseTime(text) {
  const found = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d)[:.](\d\d)(?:[:.](\d\d))?)?$/.exec(text);
  if (!found) return null;
  const [, date, hour = "00", minute = "00", second = "00"] = found;
  const ms = parseLocalTime(`${date}T${hour}:${minute}:${second}`);
  return Number.isNaN(ms) ? null : ms / 1000;
}
