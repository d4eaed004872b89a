name: presence_sensor
title: {en: Presence sensor}
about: people
counted: presence
description: Detects people, cyclists and vehicles on a path or a street. It may be part of a lamp.
source: TALQ 2.6 presence sensor
attributes:
  - number: 1
    name: presence
    title: {en: Presence}
    type: boolean
    interval_s: 3600
    description: Whether it detects somebody. It reports each change, and repeats its value at least once an hour.
  - number: 101
    name: upstream
    title: {en: Supplied from}
    type: text
    property: true
    refers_to: [any]
    description: The device through which it is supplied or connected.
  - number: 151
    name: offline
    title: {en: Offline}
    type: boolean
    description: Its network says that it cannot be reached.
alarms:
  - 'offline medium: offline = true for 30s'
alarm_titles:
  offline: {en: No contact with the device}
texts:
  rule_offline:
    en: its network cannot reach it
