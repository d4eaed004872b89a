name: report_follower
title: {en: Follower of a report, da: Følger af en henvendelse}
class: record
description: A person who gets the updates of a report by e-mail. The portal keeps these records.
source: Kvarter
closed: [ended]
kept_days: 1
attributes:
  - number: 1
    name: status
    title: {en: Status, da: Status}
    type: enum
    values: [unconfirmed, active, ended]
    value_titles:
      unconfirmed: {en: Unconfirmed, da: Ubekræftet}
      active: {en: Active, da: Aktiv}
      ended: {en: Ended, da: Afsluttet}
  - number: 2
    name: report
    title: {en: Report, da: Henvendelse}
    type: text
    refers_to: [report]
  - number: 3
    name: email
    title: {en: E-mail address, da: E-mailadresse}
    type: text
    personal_days: 365
  - number: 4
    name: language
    title: {en: Language, da: Sprog}
    type: text
    description: A code such as da or en.
  - number: 5
    name: mailedUpdate
    title: {en: Last update sent, da: Senest sendte opdatering}
    type: integer
    minimum: 0
    description: A number from the report's updates.
  - number: 6
    name: secret
    title: {en: Secret, da: Hemmelighed}
    type: text
    personal_days: 365
    description: Part of the link in the mails, which confirms or ends them.
  - number: 7
    name: attempts
    title: {en: Attempts, da: Forsøg}
    type: integer
    minimum: 0
    description: Attempts to send the mail that is due.
  - number: 8
    name: retryAt
    title: {en: Next attempt, da: Næste forsøg}
    type: number
    unit: SEC
    time: true
    description: No other portal sends that mail before this time, seconds since 1970.
