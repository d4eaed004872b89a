name: basin
title: {en: Stormwater basin, da: Regnvandsbassin}
about: things
description: A basin for storm water.
source: terms of SWMM 5, with units as UN/CEFACT codes
attributes:
  - number: 1
    name: volume
    title: {en: Stored volume, da: Vandmængde}
    type: number
    unit: MTQ
    minimum: 0
    maximum: 100000000
    interval_s: 60
  - number: 2
    name: outflow
    title: {en: Outflow, da: Udløbsflow}
    type: number
    unit: MQH
    minimum: 0
    maximum: 10000000
    interval_s: 60
  - number: 3
    name: opening
    title: {en: Gate opening, da: Spjældåbning}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    writable: true
    interval_s: 60
    change_max: 60
    description: Opening of its gate. A basin that does not report it is not controlled.
  - number: 4
    name: capacity
    title: {en: Capacity, da: Kapacitet}
    type: number
    unit: MTQ
    minimum: 1
    maximum: 100000000
    property: true
  - number: 5
    name: outflowMax
    title: {en: Permitted outflow, da: Tilladt udledning}
    type: number
    unit: MQH
    minimum: 0
    maximum: 10000000
    property: true
    description: Maximum outflow into the stream below it, if there is a limit.
  - number: 6
    name: retainedVolume
    title: {en: Permanent volume, da: Vådvolumen}
    type: number
    unit: MTQ
    minimum: 0
    maximum: 100000000
    property: true
    description: Water that it keeps in dry weather, such as a pond.
  - number: 7
    name: catchmentArea
    title: {en: Impervious area, da: Befæstet areal}
    type: number
    unit: MTK
    minimum: 0
    property: true
    description: Sealed area whose rain runs into it.
  - number: 8
    name: minutesLeft
    title: {en: Time to overflow, da: Tid til overløb}
    type: number
    unit: MIN
    minimum: 0
    maximum: 999
    derived: true
    description: Time until it overflows at its present rate of rise; 999 if that is later or never.
  - number: 101
    name: downstream
    title: {en: Drains to, da: Afløb til}
    type: text
    property: true
    refers_to: [basin]
    description: The basin into which it drains. Without one, it drains into a stream.
  - number: 111
    name: volumeCurve
    title: {en: Volume curve, da: Volumenkurve}
    type: list
    bytes_max: 2000
    columns:
      - name: level
        title: {en: Level, da: Vandstand}
        type: number
        unit: MTR
      - name: volume
        title: {en: Volume, da: Volumen}
        type: number
        unit: MTQ
    property: true
    description: The volume at levels above its bottom, interpolated linearly.
  - number: 121
    name: level
    title: {en: Water level, da: Vandstand}
    type: number
    unit: MTR
    minimum: 0
    maximum: 1000
    interval_s: 60
    description: Water level above its bottom. With volumeCurve, it replaces volume.
  - number: 200
    name: reason
    title: {en: Reason, da: Begrundelse}
    type: text
    derived: true
    description: Why its service decided as it did.
alarms:
  - 'rising medium: minutesLeft < 60 hysteresis 30'
  - 'rising_fast high: minutesLeft < 30 hysteresis 30'
alarm_titles:
  rising: {en: Water is rising, da: Vandet stiger}
  rising_fast: {en: Water is rising fast, da: Vandet stiger hurtigt}
