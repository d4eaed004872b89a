name: report_follower
title: {en: Follower of a report}
class: record
description: A person who gets the updates of a report by e-mail. The portal keeps these records.
source: Kvarter
closed: [ended]
kept_days: 1
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [unconfirmed, active, ended]
    value_titles:
      unconfirmed: {en: Unconfirmed}
      active: {en: Active}
      ended: {en: Ended}
  - number: 2
    name: report
    title: {en: Report}
    type: text
    refers_to: [report]
  - number: 3
    name: email
    title: {en: E-mail address}
    type: text
    personal_days: 365
  - number: 4
    name: language
    title: {en: Language}
    type: text
    description: A code such as da or en.
  - number: 5
    name: mailedUpdate
    title: {en: Last update sent}
    type: integer
    minimum: 0
    description: A number from the report's updates.
  - number: 6
    name: secret
    title: {en: Secret}
    type: text
    personal_days: 365
    description: Part of the link in the mails, which confirms or ends them.
  - number: 7
    name: attempts
    title: {en: Attempts}
    type: integer
    minimum: 0
    description: Attempts to send the mail that is due.
  - number: 8
    name: retryAt
    title: {en: Next attempt}
    type: number
    unit: SEC
    time: true
    description: No other portal sends that mail before this time, seconds since 1970.
