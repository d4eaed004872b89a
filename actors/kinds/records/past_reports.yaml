name: past_reports
title: {en: Past reports, da: Tidligere henvendelser}
class: record
description: Reports from another system, from which the service reports learns how long repairs take.
source: Kvarter
closed: [learnt]
kept_days: 1
attributes:
  - number: 1
    name: status
    title: {en: Status, da: Status}
    type: enum
    values: [waiting, learnt]
    value_titles:
      waiting: {en: Waiting, da: Venter}
      learnt: {en: Learnt, da: Indlært}
  - number: 2
    name: knownUntil
    title: {en: Known until, da: Kendt indtil}
    type: integer
    description: The first day whose closings may be missing. Days and minutes count from 1970 in local time.
  - number: 3
    name: reports
    title: {en: Reports, da: Henvendelser}
    type: list
    bytes_max: 13000
    columns:
      - name: key
        title: {en: Key, da: Nøgle}
        type: integer
        description: Distinguishes the reports of one minute.
      - name: category
        title: {en: Category, da: Kategori}
        type: text
      - name: opened
        title: {en: Minute of opening, da: Minut for oprettelse}
        type: integer
      - name: days
        title: {en: Days until closed, da: Dage til lukning}
        type: integer
        description: -1 while it is open.
  - number: 4
    name: promises
    title: {en: Promises, da: Løfter}
    type: list
    bytes_max: 3000
    columns:
      - name: days
        title: {en: Days, da: Dage}
        type: integer
    description: For each report, the days that the service would have promised; 0 for no date.
safe_state:
  status: waiting
