// Texts of alarms.
import { both, countDa, countEn } from "./both.js";

export const alarms = {
  alarmGroups: {
    open: both("Open", "Åbne"),
    shelved: both("Shelved", "Udsatte"),
    cleared: both("Cleared", "Ophørte"),
  },
  members: both(
    (/** @type {number} */ count) => `and ${countEn(count, "device", "devices")} behind it`,
    (count) => `og ${countDa(count, "enhed", "enheder")} bag den`,
  ),
  behindGateway: both((/** @type {string} */ name) => `behind the gateway “${name}”`, (name) => `bag gatewayen »${name}«`),
  affected: both("Affected devices", "Berørte enheder"),
  causes: both("Causes", "Årsager"),
  selectAll: both((/** @type {number} */ count) => `Select all ${count.toLocaleString("en-GB")}`, (count) => `Vælg alle ${count.toLocaleString("da-DK")}`),
  select: both((/** @type {string} */ alarm) => `Select ${alarm}`, (alarm) => `Vælg ${alarm}`),
  selected: both((/** @type {number} */ count) => `${count.toLocaleString("en-GB")} selected`, (count) => `${count.toLocaleString("da-DK")} valgt`),
  acknowledge: both("Acknowledge", "Kvittér"),
  shelve: both("Shelve", "Udsæt"),
  shelveFor: both("Shelve for", "Udsæt i"),
  unshelve: both("End shelving", "Ophæv udsættelsen"),
  shelveHint: both("No notifications are sent until then.", "Ingen får besked om dem indtil da."),
  acknowledgedBy: both(
    (/** @type {string} */ who, /** @type {string} */ time) => `Acknowledged by ${who}, ${time}`,
    (who, time) => `Kvitteret af ${who}, ${time}`,
  ),
  shelvedBy: both((/** @type {string} */ who, /** @type {string} */ time) => `Shelved by ${who} until ${time}`, (who, time) => `Udsat af ${who} til ${time}`),
  clearedAt: both((/** @type {string} */ time) => `Cleared ${time}`, (time) => `Ophørt ${time}`),
  someFailed: both(
    (/** @type {number} */ count) => `${countEn(count, "alarm is", "alarms are")} left.`,
    (count) => `${countDa(count, "alarm", "alarmer")} mangler.`,
  ),
};
