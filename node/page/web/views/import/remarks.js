// The importer's usual remarks, in the page's language. It writes English for the command line; a browser test provokes each of these.
import { kinds, withCode } from "../../parts.js";
import { both } from "../../text/both.js";
import { html } from "../../vendor/preact.js";
import { language, t, titleOf } from "../../words.js";

/** @type {[RegExp, {en: string, da: string}][]} */
const REMARKS = [
  [/^device (`[^`]*`).* is there twice; kept the first$/, both("$1 is there twice; the first row counts.", "$1 står der to gange; den første række gælder.")],
  [/^it has no device name$/, both("It has no id.", "Den har intet id.")],
  [/^it has (\d+) cells for (\d+) columns.*/, both("It has $1 cells for $2 columns.", "Den har $1 celler til $2 kolonner.")],
  [/^it has only one of latitude and longitude$/, both("One coordinate is missing.", "Den ene koordinat mangler.")],
  [/^the \w+ (`.*`) is not in degrees.*/, both("$1 is not in degrees, such as 56.15.", "$1 er ikke grader, som for eksempel 56,15.")],
  [/^the latitude (\S+) is not between.*swapped\?$/, both("`$1` is no latitude. Are the coordinates swapped?", "`$1` er ikke en breddegrad. Er koordinaterne byttet om?")],
  [/^(`.*`) is not a number of (.*)/, both("$1 is not a number of $2.", "$1 er ikke et antal $2.")],
  [/^(\S+) is out of range: the minimum is (\S+)$/, both("`$1` is below the minimum, `$2`.", "`$1` er under minimum, `$2`.")],
  [/^for `\w+`, correct the values .* --label '(.*)', or --skip it$/, both(
    "Correct the values or the unit of the column `$1`, or leave it out.",
    "Ret værdierne eller enheden i kolonnen `$1`, eller udelad den.",
  )],
  [/^row (\d+) looks like a sum.*/, both("Row $1 looks like a sum, but becomes a device. Remove it.", "Række $1 ligner en sum, men bliver til en enhed. Fjern den.")],
  [/^label (\w+): left out of (\d+) .*/, both("Rows that have no room for the label `$1`: $2.", "Rækker uden plads til mærket `$1`: $2.")],
  [/^title: left out of (\d+) .*/, both("Titles that are too long, and are left out: $1.", "Titler, der er for lange og udelades: $1.")],
  [/^(\d+) devices? at 0,0, the first in row (\d+)$/, both("Devices at the position 0,0: $1, the first in row $2.", "Enheder med positionen 0,0: $1, den første i række $2.")],
  [/^(\d+) devices? far from there, the first in row (\d+) .*/, both(
    "Devices far from the others: $1, the first in row $2. Are the coordinates swapped?",
    "Enheder langt fra de andre: $1, den første i række $2. Er koordinaterne byttet om?",
  )],
];

/** A remark may begin with the id of its row, and with the name of a property. */
const SUBJECTS = /^(?:(`[^`]*`): )?(?:(?!title:)(\w+): )?(.*)/s;

/** @param {string} name */
function propertyTitle(name) {
  const attributes = [...kinds.value.values()].flatMap((kind) => kind.attributes ?? []);
  return titleOf(attributes.find((one) => one.property && one.name === name) ?? { name });
}

/** Other remarks stay English, but their advice on an option of the command line becomes what to do here. @param {string} message */
function inEnglish(message) {
  const found = /--(kind|district|crs|decimal|sheet|map|label)\b/.exec(message);
  if (!found) return withCode(message);
  const finding = /^(.*)[:;.]\s/s.exec(message.slice(0, found.index))?.[1];
  const advice = t().importing.options[/** @type {"kind"} */ (found[1])];
  return html`<strong>${advice}</strong>${finding && html`<br /><span class="small quiet" lang="en">${withCode(finding)}</span>`}`;
}

/** @param {string} message */
export function inPageWords(message) {
  const [, id, property, remark] = SUBJECTS.exec(message) ?? [];
  const known = REMARKS.find(([pattern]) => pattern.test(remark));
  if (!known) return inEnglish(message);
  const [pattern, { en, da }] = known;
  const sentence = remark.replace(pattern, language.value === "da" ? da : en);
  return withCode([id, property && propertyTitle(property), sentence].filter(Boolean).join(": "));
}
