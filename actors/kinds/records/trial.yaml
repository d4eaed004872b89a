name: trial
title: {en: Trial}
class: record
description: A comparison of a service with the town's previous control, by meters and in blocks of random order.
source: Kvarter
closed: [finished, stopped]
kept_days: 3653
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [active, finished, stopped]
    value_titles:
      active: {en: In progress}
      finished: {en: Finished}
      stopped: {en: Stopped}
    description: People can only stop a trial. The cluster finishes it.
  - number: 2
    name: plan
    title: {en: Plan}
    type: text
    bytes_max: 4000
    description: JSON with the service, the meters, the blocks and the analysis. It is written once.
  - number: 3
    name: begin
    title: {en: Start}
    type: integer
    unit: SEC
    time: true
    derived: true
    description: The local noon at which its first block begins, in seconds since 1970.
  - number: 4
    name: blocks
    title: {en: Blocks}
    type: text
    derived: true
    bytes_max: 10300
    description: A JSON list with the kWh, euros, kilograms of CO2 and marks of each block that is over.
  - number: 5
    name: result
    title: {en: Result}
    type: text
    derived: true
    bytes_max: 2000
    description: JSON with the gains and their intervals. Only a finished trial has it.
