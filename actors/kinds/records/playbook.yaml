name: playbook
title: {en: Playbook, da: Indsatsplan}
class: record
description: The signs of one cause of incidents, and the steps that the town takes then.
source: Kvarter
closed: [removed]
kept_days: 30
attributes:
  - number: 1
    name: status
    title: {en: Status, da: Status}
    type: enum
    values: [active, removed]
    value_titles:
      active: {en: In use, da: I brug}
      removed: {en: Removed, da: Fjernet}
  - number: 2
    name: document
    title: {en: Document, da: Dokument}
    type: text
    bytes_max: 15000
    description: YAML. The cluster checks it, and the rights of its author, when it is written.
