name: flood_level
title: {en: Water level gauge}
about: things
description: Measures the level of a stream, basin or sewer.
source: Smart Data Models Environment/FloodMonitoring 0.0.1
attributes:
  - number: 1
    name: currentLevel
    title: {en: Water level}
    type: number
    unit: MTR
    minimum: -50
    maximum: 100
    interval_s: 600
    # A gauge that fails to 0 must not clear the alarms. A well that runs dry passes lower levels first.
    plausible: {step_to_zero_max: 0.3}
    description: Water level above the zero of the station.
  - number: 2
    name: measuredDistance
    title: {en: Distance to water}
    type: number
    unit: MTR
    minimum: 0
    maximum: 100
    interval_s: 600
    description: From the sensor down to the water.
  - number: 3
    name: alertLevel
    title: {en: Warning level}
    type: number
    unit: MTR
    minimum: -50
    maximum: 100
    writable: true
    property: true
    description: Level from which people are warned.
  - number: 4
    name: dangerLevel
    title: {en: Danger level}
    type: number
    unit: MTR
    minimum: -50
    maximum: 100
    writable: true
    property: true
    description: Level from which it floods.
  - number: 5
    name: batteryLevel
    title: {en: Battery level}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    interval_s: 86400
    description: Charge of the sensor.
  - number: 6
    name: minutesLeft
    title: {en: Time to danger level}
    type: number
    unit: MIN
    minimum: 0
    maximum: 999
    derived: true
    description: Until it reaches dangerLevel at its present rise; 999 if that is later or never.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
alarms:
  - 'high_water high: currentLevel > alertLevel hysteresis 0.05 for 30s'
  - 'flood critical: currentLevel > dangerLevel hysteresis 0.05'
  - 'rising medium: minutesLeft < 60 hysteresis 30'
  - 'rising_fast high: minutesLeft < 30 hysteresis 30'
alarm_titles:
  high_water: {en: High water}
  flood: {en: Flood}
  rising: {en: Water is rising}
  rising_fast: {en: Water is rising fast}
