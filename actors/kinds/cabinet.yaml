name: cabinet
title: {en: Lighting cabinet}
about: things
description: A control cabinet that feeds a group of street lights.
source: Smart Data Models Streetlighting/StreetlightControlCabinet 0.1.0; TALQ 2.6 electrical meter
attributes:
  - number: 1
    name: totalActivePower
    title: {en: Power}
    type: number
    unit: KWT
    minimum: 0
    maximum: 1000
    interval_s: 900
    description: Power of all phases.
  - number: 2
    name: energyConsumed
    title: {en: Energy consumption}
    type: number
    unit: KWH
    summary: counter
    minimum: 0
    interval_s: 3600
    description: Energy drawn since the cabinet was fitted.
  - number: 3
    name: voltageR
    title: {en: Voltage L1}
    type: number
    unit: VLT
    minimum: 0
    maximum: 500
    interval_s: 900
  - number: 4
    name: voltageS
    title: {en: Voltage L2}
    type: number
    unit: VLT
    minimum: 0
    maximum: 500
    interval_s: 900
  - number: 5
    name: voltageT
    title: {en: Voltage L3}
    type: number
    unit: VLT
    minimum: 0
    maximum: 500
    interval_s: 900
  - number: 6
    name: intensityR
    title: {en: Current L1}
    type: number
    unit: AMP
    minimum: 0
    maximum: 1000
    interval_s: 900
  - number: 7
    name: intensityS
    title: {en: Current L2}
    type: number
    unit: AMP
    minimum: 0
    maximum: 1000
    interval_s: 900
  - number: 8
    name: intensityT
    title: {en: Current L3}
    type: number
    unit: AMP
    minimum: 0
    maximum: 1000
    interval_s: 900
  - number: 9
    name: cosPhi
    title: {en: Power factor}
    type: number
    minimum: -1
    maximum: 1
    interval_s: 900
    description: Power factor.
  - number: 10
    name: frequency
    title: {en: Frequency}
    type: number
    unit: HTZ
    minimum: 40
    maximum: 70
    interval_s: 900
  - number: 11
    name: workingMode
    title: {en: Operating mode}
    type: enum
    values: [automatic, manual, semiautomatic]
    value_titles:
      automatic: {en: Automatic}
      manual: {en: Manual}
      semiautomatic: {en: Semi-automatic}
    writable: true
    interval_s: 86400
    description: StreetlightControlCabinet.workingMode
  - number: 12
    name: doorOpen
    title: {en: Door open}
    type: boolean
    interval_s: 86400
    description: Whether the door stands open (TALQ segment monitor).
  - number: 101
    name: upstream
    title: {en: Supplied from}
    type: text
    property: true
    refers_to: [any]
    description: The device through which it is supplied or connected.
commands:
  - name: switch_feeder
    title: {en: Switch feeder}
    description: Switches one feeder of the cabinet.
    arguments:
      - name: feeder
        title: {en: Feeder}
        type: integer
        minimum: 1
        maximum: 32
      - name: closed
        title: {en: Switched on}
        type: boolean
        description: Closed feeds the lamps.
alarms:
  - 'open high: doorOpen = true for 15m'
alarm_titles:
  open: {en: Door is open}
texts:
  rule_open:
    en: the door of the cabinet has been left open
