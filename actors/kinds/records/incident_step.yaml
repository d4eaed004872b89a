name: incident_step
title: {en: Step of an incident}
class: record
description: One step of a playbook, as it was when its incident was opened.
source: Kvarter
closed: [done, skipped, lapsed]
kept_days: 60
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [planned, waiting, running, failed, done, skipped, lapsed]
    value_titles:
      planned: {en: Planned}
      waiting: {en: Waits for a person}
      running: {en: Being carried out}
      failed: {en: Cannot be carried out}
      done: {en: Done}
      skipped: {en: Skipped}
      lapsed: {en: Not carried out}
    description: Set by the service. It tries a failed step again until the incident is closed.
  - number: 2
    name: incident
    title: {en: Incident}
    type: text
    refers_to: [incident]
  - number: 3
    name: action
    title: {en: Action}
    type: text
    bytes_max: 8000
    description: The step of the playbook, as JSON.
  - number: 4
    name: decision
    title: {en: Decision}
    type: enum
    values: [approve, skip]
    value_titles:
      approve: {en: Approved}
      skip: {en: Skipped}
    description: Set by a person.
  - number: 5
    name: devices
    title: {en: Devices}
    type: integer
    minimum: 0
    description: How many devices its values are for.
  - number: 6
    name: doneAt
    title: {en: Done}
    type: number
    unit: SEC
    time: true
