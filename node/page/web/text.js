// All texts, by language. Those of an area are below its name, such as `t().alarms.shelve`; the shared ones are at the top.
import { add, importing } from "./text/add.js";
import { alarms } from "./text/alarms.js";
import { inLanguage } from "./text/both.js";
import { cluster } from "./text/cluster.js";
import { codes } from "./text/codes.js";
import { connectors } from "./text/connectors.js";
import { device } from "./text/device.js";
import { devices } from "./text/devices.js";
import { forms } from "./text/forms.js";
import { frame } from "./text/frame.js";
import { gains } from "./text/gains.js";
import { ideas } from "./text/ideas.js";
import { incidents } from "./text/incidents.js";
import { indicators } from "./text/indicators.js";
import { links } from "./text/links.js";
import { map } from "./text/map.js";
import { orders } from "./text/orders.js";
import { refusals } from "./text/refusals.js";
import { reports } from "./text/reports.js";
import { search } from "./text/search.js";
import { roles } from "./text/roles.js";
import { services } from "./text/services.js";
import { shared } from "./text/shared.js";
import { system } from "./text/system.js";
import { today } from "./text/today.js";
import { work } from "./text/work.js";

const TEXTS = {
  ...shared,
  add,
  alarms,
  cluster,
  codes,
  connectors,
  device,
  devices,
  forms,
  frame,
  ideas,
  importing,
  incidents,
  indicators,
  gains,
  links,
  map,
  orders,
  refusals,
  reports,
  search,
  roles,
  services,
  system,
  today,
  work,
};

export const en = inLanguage(TEXTS, "en");
export const da = inLanguage(TEXTS, "da");
