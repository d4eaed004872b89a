name: incident_entry
title: {en: Log entry, da: Logpost}
class: record
description: One line in the log of an incident.
source: Kvarter
closed: [written]
kept_days: 60
attributes:
  - number: 1
    name: status
    title: {en: Status, da: Status}
    type: enum
    values: [written]
    value_titles:
      written: {en: Written, da: Skrevet}
  - number: 2
    name: incident
    title: {en: Incident, da: Hændelse}
    type: text
    refers_to: [incident]
  - number: 3
    name: event
    title: {en: Event, da: Begivenhed}
    type: enum
    values: [opened, alarm, report, rain, more_signs, district, stage, doubted, escalated, taken, note, step_waiting, step_approved, step_done, step_skipped, no_devices, no_receiver, warning_released, warning_updated, warning_cancelled, resumed, calm, closed]
    value_titles:
      opened: {en: Opened, da: Oprettet}
      alarm: {en: Alarm, da: Alarm}
      report: {en: Citizen's report, da: Henvendelse fra en borger}
      rain: {en: Heavy rain, da: Kraftig regn}
      more_signs: {en: Further alarms and reports are only counted, da: Yderligere alarmer og henvendelser tælles kun}
      district: {en: District affected, da: Kvarter berørt}
      stage: {en: Stage, da: Trin}
      doubted: {en: 'Sensor is silent, frozen or implausible', da: 'Måleren er tavs, fastlåst eller usandsynlig'}
      escalated: {en: 'Escalated, since nobody has taken the lead', da: 'Eskaleret, da ingen har taget ledelsen'}
      taken: {en: Lead taken, da: Ledelsen overtaget}
      note: {en: Note, da: Notat}
      step_waiting: {en: Waits for a person, da: Afventer en person}
      step_approved: {en: Approved, da: Godkendt}
      step_done: {en: Done, da: Udført}
      step_skipped: {en: Skipped, da: Fravalgt}
      no_devices: {en: No device matches, da: Ingen enheder passer}
      no_receiver: {en: No notifier has a receiver for this message, da: Ingen afsender har en modtager til beskeden}
      warning_released: {en: Warning released, da: Varsel udsendt}
      warning_updated: {en: Warning updated, da: Varsel opdateret}
      warning_cancelled: {en: Warning cancelled, da: Varsel aflyst}
      resumed: {en: Continued after a restart or the loss of a node, da: Fortsat efter en genstart eller tab af en node}
      calm: {en: No signs any more, da: Ikke flere tegn}
      closed: {en: Closed, da: Afsluttet}
  - number: 4
    name: subject
    title: {en: Subject, da: Emne}
    type: text
    refers_to: [any]
  - number: 5
    name: detail
    title: {en: Detail, da: Detalje}
    type: text
    bytes_max: 2000
    description: A note, a rule, a category, a district or a number.
  - number: 6
    name: person
    title: {en: Person, da: Person}
    type: text
    personal_days: 60
    description: Who acted. The author of a note is the holder of its `detail`.
