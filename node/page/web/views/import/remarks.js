// The importer's remarks, in the page's language. It writes English for the command line.
import { Detail, kinds, withCode } from "../../parts.js";
import { html } from "../../vendor/preact.js";
import { optionalText, t, titleOf } from "../../words.js";

/** By the ending of their text's id; the first that fits counts. The groups are its variables, and `cause` is another remark. */
const REMARKS = {
  "refused-column": /, column (?<column>`[^`]*`)(: \d+ of \d+ values are refused.*\s+the first is in|,) \w+ (?<row>\d+): (?<cause>.*)/,
  twice: /^device (?<id>`[^`]*`).* is there twice; kept the first$/,
  "no-id": /^it has no device name$/,
  cells: /^it has (?<count>\d+) cells for (?<columns>\d+) columns/,
  "one-coordinate": /^it has only one of latitude and longitude$/,
  "not-degrees": /^the \w+ (?<value>`.*`) is not in degrees/,
  "no-latitude": /^the latitude (?<value>\S+) is not between.*swapped\?$/,
  "no-longitude": /^the longitude (?<value>\S+) is not between.*swapped\?$/,
  "no-place": /is not (a place|a location|WKT|a point, line or area)/,
  "not-number": /^(?<value>`.*`) is not a number of (?<unit>.*)/,
  "not-plain-number": /(?<value>`.*`) is not a number$/,
  "not-whole": /^(?<value>`.*`) is not a whole number$/,
  "not-boolean": /^(?<value>`.*`) is neither true nor false$/,
  "not-choice": /^(?<value>`.*`) is not one of (?<choices>.*)/,
  "not-time": /^(?<value>`.*`) is not a time: /,
  "not-id": /^(?<value>`.*`) is not a device id$/,
  "below-minimum": /^(?<value>\S+) is out of range: the minimum is (?<minimum>\S+)$/,
  "above-maximum": /^(?<value>\S+) is out of range: the maximum is (?<maximum>\S+)$/,
  "too-long": /^it has \d+ bytes, and may have (?<count>\d+)/,
  shortened: /^a spreadsheet has shortened it to (?<value>`.*`)/,
  "other-district": /^(?<value>`.*`) is not in the district /,
  "no-kind": /^there is no kind (?<kind>`[^`]*`)/,
  service: /^(?<kind>`\w+`) is a service/,
  "two-values": /^two columns give different values of (?<name>`\w+`)/,
  "wrong-unit": /and (?<unit>`.*`) cannot be converted to that/,
  "wrong-column": /^for `\w+`, correct the values .* --label '(?<column>.*)', or --skip it$/,
  "wrong-values": /^for (?<name>`\w+`), (correct the|use its) values/,
  "no-property": /^(?<column>`[^`]*`) (does not set|sets no property)/,
  "no-target": /^\w+ (?<row>\d+).*: \w+ refers to (?<target>`.*`), which is /,
  "more-targets": /^(?<count>\d+) more twins that the list refers to/,
  sum: /^\w+ (?<row>\d+) looks like a sum/,
  "no-room": /^label (?<label>\w+): left out of (?<count>\d+) /,
  "long-titles": /^title: left out of (?<count>\d+) /,
  "at-origin": /^(?<count>\d+) devices? at 0,0, the first in \w+ (?<row>\d+)$/,
  far: /^(?<count>\d+) devices? far from there, the first in \w+ (?<row>\d+) /,
  "other-sheets": /^other sheets are left out: (?<sheets>.*); choose one/,
  "no-sheet": / has no sheet (?<sheet>`.*`), only (?<sheets>.*)/,
  "column-twice": /the column (?<column>`.*`) is there twice/,
  "personal-ids": /the ids are personal data/,
  empty: / (is empty|has no GeoJSON features)$/,
  damaged: / cannot be read as /,
  encoding: /line (?<line>\d+): the text is not UTF-8/,
  "open-quote": /line (?<line>\d+): a quote is never closed/,
  "many-rows": /^the file has more than (?<count>\d+) rows/,
};

/** A remark may begin with the id of its row, and with the name of a property. */
const SUBJECTS = /^(?:(`[^`]*`): )?(?:(?!title:)(\w+): )?(.*)/s;

/** @param {string} name */
function propertyTitle(name) {
  const attributes = [...kinds.value.values()].flatMap((kind) => kind.attributes ?? []);
  return titleOf(attributes.find((one) => one.property && one.name === name) ?? { name });
}

/** Advice on an option of the command line becomes what to do here. The rest is a technical detail. @param {string} message */
function withDetail(message) {
  const option = /--(kind|district|crs|decimal|sheet|map|label)\b/.exec(message)?.[1];
  const sentence = option ? html`<strong>${optionalText(`import-option-${option}`)}</strong>` : t("import-remark-other");
  return html`${sentence} <${Detail} text=${message} />`;
}

/** @param {string} message @returns {unknown} */
export function inPageWords(message) {
  const [, id, property, remark] = SUBJECTS.exec(message) ?? [];
  const known = Object.entries(REMARKS).find(([, pattern]) => pattern.test(remark));
  if (!known) return withDetail(message);
  const [name, pattern] = known;
  const { cause, count, ...variables } = pattern.exec(remark)?.groups ?? {};
  const sentence = optionalText(`import-remark-${name}`, { ...variables, count: Number(count) });
  const words = withCode([id, property && propertyTitle(property), sentence].filter(Boolean).join(": "));
  return cause ? html`${words} ${inPageWords(cause)}` : words;
}
