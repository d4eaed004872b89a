name: report_comment
title: {en: Comment on a report, da: Kommentar til en henvendelse}
class: record
description: What a citizen or another system has added to a report. Only staff see it.
source: FixMyStreet (service request updates)
closed: [read, expired]
kept_days: 30
attributes:
  - number: 1
    name: status
    title: {en: Status, da: Status}
    type: enum
    values: [new, read, expired]
    value_titles:
      new: {en: New, da: Ny}
      read: {en: Read, da: Læst}
      expired: {en: Expired, da: Udløbet}
    description: Staff mark it as read. It expires when its report is rejected or retired.
  - number: 2
    name: report
    title: {en: Report, da: Henvendelse}
    type: text
    refers_to: [report]
  - number: 3
    name: description
    title: {en: Text, da: Tekst}
    type: text
    bytes_max: 8000
    personal_days: 365
  - number: 4
    name: claim
    title: {en: Claim, da: Melding}
    type: enum
    values: [unsolved, solved]
    value_titles:
      unsolved: {en: The problem is still there, da: Problemet er der stadig}
      solved: {en: The problem is gone, da: Problemet er løst}
safe_state:
  status: new
