name: incident_entry
title: {en: Log entry}
class: record
description: One line in the log of an incident.
source: Kvarter
closed: [written]
kept_days: 60
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [written]
    value_titles:
      written: {en: Written}
  - number: 2
    name: incident
    title: {en: Incident}
    type: text
    refers_to: [incident]
  - number: 3
    name: event
    title: {en: Event}
    type: enum
    values: [opened, alarm, report, rain, more_signs, district, stage, doubted, escalated, taken, note, step_waiting, step_approved, step_done, step_skipped, no_devices, no_receiver, warning_released, warning_updated, warning_cancelled, resumed, calm, closed]
    value_titles:
      opened: {en: Opened}
      alarm: {en: Alarm}
      report: {en: Citizen's report}
      rain: {en: Heavy rain}
      more_signs: {en: Further alarms and reports are only counted}
      district: {en: District affected}
      stage: {en: Stage}
      doubted: {en: 'Sensor is silent, frozen or implausible'}
      escalated: {en: 'Escalated, since nobody has taken the lead'}
      taken: {en: Lead taken}
      note: {en: Note}
      step_waiting: {en: Waits for a person}
      step_approved: {en: Approved}
      step_done: {en: Done}
      step_skipped: {en: Skipped}
      no_devices: {en: No device matches}
      no_receiver: {en: No notifier has a receiver for this message}
      warning_released: {en: Warning released}
      warning_updated: {en: Warning updated}
      warning_cancelled: {en: Warning cancelled}
      resumed: {en: Continued after a restart or the loss of a node}
      calm: {en: No signs any more}
      closed: {en: Closed}
  - number: 4
    name: subject
    title: {en: Subject}
    type: text
    refers_to: [any]
  - number: 5
    name: detail
    title: {en: Detail}
    type: text
    bytes_max: 2000
    description: A note, a rule, a category, a district or a number.
  - number: 6
    name: person
    title: {en: Person}
    type: text
    personal_days: 60
    description: Who acted. The author of a note is the holder of its `detail`.
