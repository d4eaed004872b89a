name: report_category
title: {en: Category of reports, da: Kategori af henvendelser}
class: record
description: What citizens can report, in the record city/category-CODE.
source: Open311 GeoReport v2 (services)
closed: [removed]
kept_days: 1
attributes:
  - number: 1
    name: status
    title: {en: Status, da: Status}
    type: enum
    values: [offered, hidden, removed]
    value_titles:
      offered: {en: Offered, da: Tilbydes}
      hidden: {en: Hidden, da: Skjult}
      removed: {en: Removed, da: Fjernet}
    description: The portal shows the offered ones. A built-in category returns after its removal, so hide it instead.
  - number: 2
    name: titleEn
    title: {en: English title, da: Engelsk titel}
    type: text
  - number: 3
    name: titleDa
    title: {en: Danish title, da: Dansk titel}
    type: text
  - number: 4
    name: deviceKinds
    title: {en: Kinds of devices, da: Enhedstyper}
    type: text
    description: The kinds to which its reports are attached, separated by spaces or commas.
  - number: 5
    name: promiseDays
    title: {en: Promised days, da: Lovede dage}
    type: integer
    minimum: 0
    maximum: 365
    description: What a report of today is promised; 0 for no date. The service computes it, and a person's value overrides that.
safe_state:
  status: offered
# The built-in categories, by code.
texts:
  lamp: {en: Street light, da: Gadelys}
  signal: {en: Traffic light, da: Trafiklys}
  bin: {en: Litter or full bin, da: Affald eller fuld skraldespand}
  pothole: {en: Hole in road or pavement, da: Hul i vej eller fortov}
  flooding: {en: Flooding or blocked drain, da: Oversvømmelse eller stoppet rist}
  leak: {en: Burst water pipe, da: Brud på vandledning}
  sign: {en: Road sign, da: Vejskilt}
  tree: {en: Tree or green area, da: Træ eller grønt område}
  graffiti: {en: Graffiti or vandalism, da: Graffiti eller hærværk}
  other: {en: Something else, da: Noget andet}
