name: schedule
title: {en: Schedule}
class: record
description: Values that devices get by the calendar, the clock, the sun or conditions on readings.
source: Kvarter
closed: [removed]
kept_days: 30
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [active, paused, removed]
    value_titles:
      active: {en: In use}
      paused: {en: Paused}
      removed: {en: Removed}
  - number: 2
    name: document
    title: {en: Document}
    type: text
    bytes_max: 13000
    description: JSON. The cluster checks it, and the rights of its author, when it is written.
  - number: 3
    name: state
    title: {en: State}
    type: enum
    derived: true
    values: ['on', 'off', handedBack]
    value_titles:
      'on': {en: 'On'}
      'off': {en: 'Off'}
      handedBack: {en: Handed back}
    description: It is on while its times and its conditions hold. It hands its devices back while it is paused or cannot trust a reading.
  - number: 4
    name: devices
    title: {en: Devices}
    type: integer
    derived: true
    minimum: 0
    description: The number of devices that it selects.
  - number: 5
    name: problem
    title: {en: Problem}
    type: text
    derived: true
    bytes_max: 1000
    description: Why it cannot steer. Empty while it works.
  - number: 6
    name: conditions
    title: {en: Conditions}
    type: list
    derived: true
    bytes_max: 2000
    columns:
      - name: condition
        title: {en: Condition}
        type: text
      - name: met
        title: {en: Met}
        type: boolean
      - name: trusted
        title: {en: Reading is trusted}
        type: boolean
      - name: changingSince
        title: {en: Changing since}
        type: integer
        unit: SEC
        time: true
    description: The state of each condition, with its hysteresis. `changingSince` is the start of its delay in seconds since 1970, or else 0.
texts:
  without_devices:
    en: selects no device
  handed_back:
    en: 'has handed its devices back: {fault:text}'
  unreadable:
    en: '{twin:name} cannot be read, since its shard does not answer'
  invalid:
    en: 'must be put again: {cause:detail}'
