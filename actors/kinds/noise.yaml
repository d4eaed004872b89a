name: noise
title: {en: Noise meter}
about: things
description: A sound level meter.
source: Smart Data Models Environment/NoiseLevelObserved 0.2.1; IEC 61672-1
attributes:
  - number: 1
    name: LAeq
    title: {en: Equivalent level}
    type: number
    unit: '2N'
    summary: decibel
    minimum: 0
    maximum: 150
    interval_s: 300
    # A meter with steps of 1 dB may show one level for some hours of a quiet night.
    plausible: {unchanged_max_s: 21600, slow_unchanged_max_s: 43200, coarse_step: 0.5}
    description: Equivalent continuous level, A-weighted decibels.
  - number: 2
    name: LAmax
    title: {en: Maximum level}
    type: number
    unit: '2N'
    summary: decibel
    minimum: 0
    maximum: 150
    interval_s: 300
    description: Highest level of the interval.
  - number: 3
    name: LAS
    title: {en: Level (slow)}
    type: number
    unit: '2N'
    summary: decibel
    minimum: 0
    maximum: 150
    interval_s: 300
    description: Slow time-weighted level.
  - number: 4
    name: sonometerClass
    title: {en: Accuracy class}
    type: enum
    values: ['0', '1', '2']
    value_titles:
      '0': {en: Class 0}
      '1': {en: Class 1}
      '2': {en: Class 2}
    property: true
  - number: 5
    name: hoursAboveLimit
    title: {en: Hours above the limit}
    type: integer
    unit: HUR
    minimum: 0
    maximum: 24
    derived: true
    description: Hours of the last day whose mean was above the limit of the service `hot_spots`.
  - number: 6
    name: suspect
    title: {en: Suspected fault}
    type: boolean
    derived: true
    description: It has disagreed with its neighbours or its own past for hours, and is probably broken.
  - number: 131
    name: unusuallyHigh
    title: {en: Unusually loud}
    type: boolean
    derived: true
    description: For two hours it has been above a limit and far above its usual level, unlike most sensors of its district.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
alarms:
  - 'episode low: unusuallyHigh = true'
  - 'suspect low: suspect = true'
alarm_titles:
  episode: {en: Unusually loud}
  suspect: {en: Suspected fault}
texts:
  rule_episode:
    en: it is much louder than usual for this place and time
  rule_suspect:
    en: its readings suggest that the sensor is defective
