name: report_category
title: {en: Category of reports}
class: record
description: What citizens can report, in the record city/category-CODE.
source: Open311 GeoReport v2 (services)
closed: [removed]
kept_days: 1
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [offered, hidden, removed]
    value_titles:
      offered: {en: Offered}
      hidden: {en: Hidden}
      removed: {en: Removed}
    description: The portal shows the offered ones. A built-in category returns after its removal, so hide it instead.
  - number: 2
    name: titleEn
    title: {en: English title}
    type: text
  - number: 3
    name: titleDa
    title: {en: Danish title}
    type: text
  - number: 4
    name: deviceKinds
    title: {en: Kinds of devices}
    type: text
    description: The kinds to which its reports are attached, separated by spaces or commas.
  - number: 5
    name: promiseDays
    title: {en: Promised days}
    type: integer
    minimum: 0
    maximum: 365
    description: What a report of today is promised; 0 for no date. The service computes it, and a person's value overrides that.
safe_state:
  status: offered
# The built-in categories, by code.
texts:
  lamp: {en: Street light}
  signal: {en: Traffic light}
  bin: {en: Litter or full bin}
  pothole: {en: Hole in road or pavement}
  flooding: {en: Flooding or blocked drain}
  leak: {en: Burst water pipe}
  sign: {en: Road sign}
  tree: {en: Tree or green area}
  graffiti: {en: Graffiti or vandalism}
  other: {en: Something else}
