name: report_comment
title: {en: Comment on a report}
class: record
description: What a citizen or another system has added to a report. Only staff see it.
source: FixMyStreet (service request updates)
closed: [read, expired]
kept_days: 30
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [new, read, expired]
    value_titles:
      new: {en: New}
      read: {en: Read}
      expired: {en: Expired}
    description: Staff mark it as read. It expires when its report is rejected or retired.
  - number: 2
    name: report
    title: {en: Report}
    type: text
    refers_to: [report]
  - number: 3
    name: description
    title: {en: Text}
    type: text
    bytes_max: 8000
    personal_days: 365
  - number: 4
    name: claim
    title: {en: Claim}
    type: enum
    values: [unsolved, solved]
    value_titles:
      unsolved: {en: The problem is still there}
      solved: {en: The problem is gone}
safe_state:
  status: new
