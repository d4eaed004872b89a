name: basin
title: {en: Stormwater basin}
about: things
description: A basin for storm water.
source: terms of SWMM 5, with units as UN/CEFACT codes
attributes:
  - number: 1
    name: volume
    title: {en: Stored volume}
    type: number
    unit: MTQ
    minimum: 0
    maximum: 100000000
    interval_s: 60
  - number: 2
    name: outflow
    title: {en: Outflow}
    type: number
    unit: MQH
    minimum: 0
    maximum: 10000000
    interval_s: 60
  - number: 3
    name: opening
    title: {en: Gate opening}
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
    title: {en: Capacity}
    type: number
    unit: MTQ
    minimum: 1
    maximum: 100000000
    property: true
  - number: 5
    name: outflowMax
    title: {en: Permitted outflow}
    type: number
    unit: MQH
    minimum: 0
    maximum: 10000000
    property: true
    description: Maximum outflow into the stream below it, if there is a limit.
  - number: 6
    name: retainedVolume
    title: {en: Permanent volume}
    type: number
    unit: MTQ
    minimum: 0
    maximum: 100000000
    property: true
    description: Water that it keeps in dry weather, such as a pond.
  - number: 7
    name: catchmentArea
    title: {en: Impervious area}
    type: number
    unit: MTK
    minimum: 0
    property: true
    description: Sealed area whose rain runs into it.
  - number: 8
    name: minutesLeft
    title: {en: Time to overflow}
    type: number
    unit: MIN
    minimum: 0
    maximum: 999
    derived: true
    description: Time until it overflows at its present rate of rise; 999 if that is later or never.
  - number: 101
    name: downstream
    title: {en: Drains to}
    type: text
    property: true
    refers_to: [basin]
    description: The basin into which it drains. Without one, it drains into a stream.
  - number: 111
    name: volumeCurve
    title: {en: Volume curve}
    type: list
    bytes_max: 2000
    columns:
      - name: level
        title: {en: Level}
        type: number
        unit: MTR
      - name: volume
        title: {en: Volume}
        type: number
        unit: MTQ
    property: true
    description: The volume at levels above its bottom, interpolated linearly.
  - number: 121
    name: level
    title: {en: Water level}
    type: number
    unit: MTR
    # The sensor of an empty basin drifts around 0. Many report -1 when they fail.
    minimum: -0.5
    maximum: 1000
    interval_s: 60
    description: Water level above its bottom. With volumeCurve, it replaces volume.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
alarms:
  - 'rising medium: minutesLeft < 60 hysteresis 30'
  - 'rising_fast high: minutesLeft < 30 hysteresis 30'
  - 'above_permit medium: outflow > outflowMax for 2m clear_after 30m'
alarm_titles:
  above_permit: {en: Outflow above the permit}
  rising: {en: Water is rising}
  rising_fast: {en: Water is rising fast}
