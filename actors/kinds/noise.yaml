name: noise
title: {en: Noise meter, da: Støjmåler}
about: things
description: A sound level meter.
source: Smart Data Models Environment/NoiseLevelObserved 0.2.1; IEC 61672-1
attributes:
  - number: 1
    name: LAeq
    title: {en: Equivalent level, da: Ækvivalent støjniveau}
    type: number
    unit: '2N'
    summary: decibel
    minimum: 0
    maximum: 150
    interval_s: 300
    # A meter with steps of 1 dB may show one level for some hours of a quiet night.
    plausible: {unchanged_max_s: 21600}
    description: Equivalent continuous level, A-weighted decibels.
  - number: 2
    name: LAmax
    title: {en: Maximum level, da: Maksimalt støjniveau}
    type: number
    unit: '2N'
    summary: decibel
    minimum: 0
    maximum: 150
    interval_s: 300
    description: Highest level of the interval.
  - number: 3
    name: LAS
    title: {en: Level (slow), da: Støjniveau (slow)}
    type: number
    unit: '2N'
    summary: decibel
    minimum: 0
    maximum: 150
    interval_s: 300
    description: Slow time-weighted level.
  - number: 4
    name: sonometerClass
    title: {en: Accuracy class, da: Nøjagtighedsklasse}
    type: enum
    values: ['0', '1', '2']
    value_titles:
      '0': {en: Class 0, da: Klasse 0}
      '1': {en: Class 1, da: Klasse 1}
      '2': {en: Class 2, da: Klasse 2}
    property: true
  - number: 5
    name: hoursAboveLimit
    title: {en: Hours above the limit, da: Timer over grænseværdien}
    type: integer
    unit: HUR
    minimum: 0
    maximum: 24
    derived: true
    description: Hours of the last day whose mean was above the limit of the service `hot_spots`.
  - number: 6
    name: suspect
    title: {en: Suspected fault, da: Formodet fejl}
    type: boolean
    derived: true
    description: It has disagreed with its neighbours for hours, and is probably broken.
  - number: 131
    name: unusuallyHigh
    title: {en: Unusually loud, da: Usædvanlig meget støj}
    type: boolean
    derived: true
    description: For two hours it has been above a limit and far above its usual level, unlike most sensors of its district.
  - number: 200
    name: reason
    title: {en: Reason, da: Begrundelse}
    type: text
    derived: true
    description: Why its service decided as it did.
alarms:
  - 'episode low: unusuallyHigh = true'
alarm_titles:
  episode: {en: Unusually loud, da: Usædvanlig meget støj}
