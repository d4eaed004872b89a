name: bulk_order
title: {en: Order}
class: record
description: One command to many devices, which the cluster sends in waves. Only the cluster writes this record; use `kvarter order`.
source: this program
closed: [completed, halted, undone]
kept_days: 14
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [running, halting, undoing, completed, halted, undone]
    value_titles:
      running: {en: Running}
      halting: {en: Halting}
      undoing: {en: Being undone}
      completed: {en: Completed}
      halted: {en: Halted}
      undone: {en: Undone}
  - number: 2
    name: selected
    title: {en: Devices selected}
    type: integer
    unit: C62
  - number: 3
    name: succeeded
    title: {en: Commands executed}
    type: integer
    unit: C62
  - number: 4
    name: checkpoint
    title: {en: Checkpoint}
    type: text
    bytes_max: 15000
    description: Where the next leader continues, in an internal format.
