name: bulk_order
title: {en: Order, da: Ordre}
class: record
description: One command to many devices, which the cluster sends in waves. Only the cluster writes this record; use `kvarter order`.
source: this program
closed: [completed, halted, undone]
kept_days: 14
attributes:
  - number: 1
    name: status
    title: {en: Status, da: Status}
    type: enum
    values: [running, halting, undoing, completed, halted, undone]
    value_titles:
      running: {en: Running, da: I gang}
      halting: {en: Halting, da: Standser}
      undoing: {en: Being undone, da: Fortrydes}
      completed: {en: Completed, da: Udført}
      halted: {en: Halted, da: Standset}
      undone: {en: Undone, da: Fortrudt}
  - number: 2
    name: selected
    title: {en: Devices selected, da: Valgte enheder}
    type: integer
    unit: C62
  - number: 3
    name: succeeded
    title: {en: Commands executed, da: Udførte kommandoer}
    type: integer
    unit: C62
  - number: 4
    name: checkpoint
    title: {en: Checkpoint, da: Kontrolpunkt}
    type: text
    bytes_max: 15000
    description: Where the next leader continues, in an internal format.
