name: water_tank
title: {en: Water tank}
about: things
description: A tank or tower for drinking water.
source: terms of EPANET 2.2, with units as UN/CEFACT codes
attributes:
  - number: 1
    name: level
    title: {en: Fill level}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    interval_s: 300
    # A large reservoir with a sensor of whole percents rests for hours at night. No pump fills a tank within an hour.
    plausible: {unchanged_max_s: 21600, may_rest_at: [0, 100], change_max: 2}
    description: Percent of its capacity.
  - number: 2
    name: capacity
    title: {en: Capacity}
    type: number
    unit: MTQ
    minimum: 1
    maximum: 10000000
    property: true
  - number: 3
    name: levelMin
    title: {en: Minimum level}
    type: number
    unit: P1
    minimum: 20
    maximum: 90
    writable: true
    property: true
    description: Minimum level, needed for pressure and fire fighting.
  - number: 4
    name: levelMax
    title: {en: Maximum level}
    type: number
    unit: P1
    minimum: 50
    maximum: 99
    writable: true
    property: true
    description: Services fill it no further, unless that is less than 5 points above levelMin.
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
    name: pumpsMax
    title: {en: Most pumps at a time}
    type: integer
    summary: state
    minimum: 1
    property: true
    description: Services run no more of its pumps together. Boosters count too.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
safe_state:
  levelMax: 99
alarms:
  - 'low high: level < 20 hysteresis 5'
  - 'high_level high: level > 99.5 hysteresis 1.5 for 5m'
alarm_titles:
  low: {en: Low water level}
  high_level: {en: High water level}
