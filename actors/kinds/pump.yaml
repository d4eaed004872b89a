name: pump
title: {en: Stormwater pump}
about: things
description: A storm water pump that lowers the water at a level station when it is told to.
source: no Smart Data Model; named as the other kinds, with units as UN/CEFACT codes
attributes:
  - number: 1
    name: speed
    title: {en: Speed}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    writable: true
    interval_s: 300
    description: Percent of its nominal speed; 0 stands still.
  - number: 2
    name: flow
    title: {en: Flow}
    type: number
    unit: MQH
    minimum: 0
    maximum: 100000
    interval_s: 300
    description: Water lifted now.
  - number: 3
    name: activePower
    title: {en: Power}
    type: number
    unit: KWT
    minimum: 0
    maximum: 10000
    interval_s: 300
    description: Power drawn now.
  - number: 4
    name: status
    title: {en: Status}
    type: enum
    values: [ok, runningDry, blocked]
    value_titles:
      ok: {en: OK}
      runningDry: {en: Running dry}
      blocked: {en: Blocked}
    interval_s: 3600
    description: Whether it lifts water when it runs.
  - number: 101
    name: station
    title: {en: Level gauge}
    type: text
    property: true
    refers_to: [flood_level]
    description: The station whose water it lowers. Without one, the nearest within 300 m.
  - number: 111
    name: flowMax
    title: {en: Highest flow}
    type: number
    unit: MQH
    minimum: 0
    maximum: 10000000
    property: true
    description: The highest flow of its curve.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
commands:
  - name: set_speed
    title: {en: Set speed}
    description: Runs at this speed until the next order.
    arguments:
      - name: speed
        title: {en: Speed}
        type: number
        unit: P1
        minimum: 0
        maximum: 100
        description: Percent of its nominal speed; 0 stands still.
    sets:
      speed: speed
    hold_s: 14400
alarms:
  - 'dry high: status = runningDry'
  - 'blocked high: status = blocked'
alarm_titles:
  dry: {en: Pump is running dry}
  blocked: {en: Pump is blocked}
texts:
  rule_dry:
    en: the pump reports that it is running dry
  rule_blocked:
    en: the pump reports a blockage
