name: air_quality
title: {en: Air quality sensor}
about: things
description: Measures pollutants in the air.
source: Smart Data Models Environment/AirQualityObserved 0.1.4; concentrations in micrograms per cubic metre
attributes:
  - number: 1
    name: no2
    title: {en: NO2}
    type: number
    unit: GQ
    minimum: 0
    maximum: 2000
    interval_s: 600
    # Some sensors repeat the mean of an hour in whole numbers, and read 0 in clean air.
    plausible: {unchanged_max_s: 21600, may_rest_at: [0], slow_unchanged_max_s: 172800, coarse_step: 2, detection_limit: 5}
  - number: 2
    name: pm10
    title: {en: PM10}
    type: number
    unit: GQ
    minimum: 0
    maximum: 2000
    interval_s: 600
    # Some sensors repeat the mean of an hour in whole numbers, and read 0 in clean air.
    plausible: {unchanged_max_s: 21600, may_rest_at: [0], slow_unchanged_max_s: 172800, coarse_step: 2, detection_limit: 5}
  - number: 3
    name: pm25
    title: {en: PM2.5}
    type: number
    unit: GQ
    minimum: 0
    maximum: 2000
    interval_s: 600
    # Some sensors repeat the mean of an hour in whole numbers, and read 0 in clean air.
    plausible: {unchanged_max_s: 21600, may_rest_at: [0], slow_unchanged_max_s: 172800, coarse_step: 2, detection_limit: 5}
  - number: 4
    name: o3
    title: {en: Ozone}
    type: number
    unit: GQ
    minimum: 0
    maximum: 2000
    interval_s: 600
  - number: 5
    name: co
    title: {en: CO}
    type: number
    unit: GQ
    minimum: 0
    maximum: 100000
    interval_s: 600
  - number: 6
    name: so2
    title: {en: SO2}
    type: number
    unit: GQ
    minimum: 0
    maximum: 5000
    interval_s: 600
  - number: 7
    name: airQualityIndex
    title: {en: Air quality index}
    type: number
    minimum: 0
    maximum: 500
    interval_s: 600
  - number: 8
    name: temperature
    title: {en: Temperature}
    type: number
    unit: CEL
    minimum: -60
    maximum: 60
    interval_s: 600
  - number: 9
    name: relativeHumidity
    title: {en: Relative humidity}
    type: number
    minimum: 0
    maximum: 1
    interval_s: 600
    description: Fraction; not percent.
  - number: 10
    name: pressure
    title: {en: Air pressure}
    type: number
    unit: A97
    minimum: 800
    maximum: 1100
    interval_s: 600
    description: Hectopascal, whose code is A97 (HPA is another unit).
  - number: 11
    name: hoursAboveLimit
    title: {en: Hours above the limit}
    type: integer
    unit: HUR
    minimum: 0
    maximum: 24
    derived: true
    description: Hours of the last day whose mean was above the limit of the service `hot_spots`.
  - number: 12
    name: suspect
    title: {en: Suspected fault}
    type: boolean
    derived: true
    description: It has disagreed with its neighbours or its own past for hours, and is probably broken.
  - number: 131
    name: unusuallyHigh
    title: {en: Unusually polluted air}
    type: boolean
    derived: true
    description: For two hours it has been above a limit and far above its usual level, unlike most sensors of its district.
  - number: 151
    name: offline
    title: {en: Offline}
    type: boolean
    description: Its network says that it cannot be reached.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
alarms:
  - 'episode low: unusuallyHigh = true'
  - 'offline medium: offline = true for 30s'
  - 'suspect low: suspect = true'
alarm_titles:
  episode: {en: Unusually polluted air}
  offline: {en: No contact with the device}
  suspect: {en: Suspected fault}
texts:
  rule_episode:
    en: the air is much more polluted than usual for this place and time
  rule_offline:
    en: its network cannot reach it
  rule_suspect:
    en: its readings suggest that the sensor is defective
