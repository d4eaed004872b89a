name: past_reports
title: {en: Past reports}
class: record
description: Reports from another system, from which the service reports learns how long repairs take.
source: Kvarter
closed: [learnt]
kept_days: 1
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [waiting, learnt]
    value_titles:
      waiting: {en: Waiting}
      learnt: {en: Learnt}
  - number: 2
    name: knownUntil
    title: {en: Known until}
    type: integer
    description: The first day whose closings may be missing. Days and minutes count from 1970 in local time.
  - number: 3
    name: reports
    title: {en: Reports}
    type: list
    bytes_max: 13000
    columns:
      - name: key
        title: {en: Key}
        type: integer
        description: Distinguishes the reports of one minute.
      - name: category
        title: {en: Category}
        type: text
      - name: opened
        title: {en: Minute of opening}
        type: integer
      - name: days
        title: {en: Days until closed}
        type: integer
        description: -1 while it is open.
  - number: 4
    name: promises
    title: {en: Promises}
    type: list
    bytes_max: 3000
    columns:
      - name: days
        title: {en: Days}
        type: integer
    description: For each report, the days that the service would have promised; 0 for no date.
safe_state:
  status: waiting
