name: incident_step
title: {en: Step of an incident, da: Tiltag ved en hændelse}
class: record
description: One step of a playbook, as it was when its incident was opened.
source: Kvarter
closed: [done, skipped, lapsed]
kept_days: 60
attributes:
  - number: 1
    name: status
    title: {en: Status, da: Status}
    type: enum
    values: [planned, waiting, running, failed, done, skipped, lapsed]
    value_titles:
      planned: {en: Planned, da: Planlagt}
      waiting: {en: Waits for a person, da: Afventer en person}
      running: {en: Being carried out, da: Udføres}
      failed: {en: Cannot be carried out, da: Kan ikke udføres}
      done: {en: Done, da: Udført}
      skipped: {en: Skipped, da: Fravalgt}
      lapsed: {en: Not carried out, da: Ikke udført}
    description: Set by the service. It tries a failed step again until the incident is closed.
  - number: 2
    name: incident
    title: {en: Incident, da: Hændelse}
    type: text
    refers_to: [incident]
  - number: 3
    name: action
    title: {en: Action, da: Handling}
    type: text
    bytes_max: 8000
    description: The step of the playbook, as JSON.
  - number: 4
    name: decision
    title: {en: Decision, da: Beslutning}
    type: enum
    values: [approve, skip]
    value_titles:
      approve: {en: Approved, da: Godkendt}
      skip: {en: Skipped, da: Fravalgt}
    description: Set by a person.
  - number: 5
    name: devices
    title: {en: Devices, da: Enheder}
    type: integer
    minimum: 0
    description: How many devices its values are for.
  - number: 6
    name: doneAt
    title: {en: Done, da: Udført}
    type: number
    unit: SEC
    time: true
