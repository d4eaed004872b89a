name: rota
title: {en: On-call rota}
class: record
description: Which receiver of alarms is on duty. The receivers' addresses are in the notifier's configuration.
source: Kvarter
closed: [removed]
kept_days: 30
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [active, removed]
    value_titles:
      active: {en: In use}
      removed: {en: Removed}
  - number: 2
    name: dutyPlan
    title: {en: Duty plan}
    type: text
    bytes_max: 13000
    description: JSON. The cluster checks it when it is written.
