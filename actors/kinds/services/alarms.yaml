name: alarms
title: {en: Alarm monitoring}
class: service
description: Raises alarms for faults of devices and nodes, one for each cause.
source: own rule; IEC 62682 (alarm systems)
headline: 'has {active} active alarm(s)'
attributes:
  - number: 10
    name: active
    title: {en: Active alarms}
    type: integer
    minimum: 0
    description: Active alarms, excluding shelved ones.
  - number: 11
    name: unacknowledged
    title: {en: Unacknowledged alarms}
    type: integer
    minimum: 0
    description: Active alarms that nobody has acknowledged.
  - number: 12
    name: escalateAfter
    title: {en: Escalate after}
    type: number
    unit: SEC
    minimum: 60
    maximum: 86400
    writable: true
    description: An alarm that nobody acknowledges in this time escalates.
safe_state:
  mode: automatic
  escalateAfter: 900
