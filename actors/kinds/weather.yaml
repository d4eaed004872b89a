name: weather
title: {en: Weather station}
about: things
description: A weather station.
source: Smart Data Models Weather/WeatherObserved 0.3.4
attributes:
  - number: 1
    name: temperature
    title: {en: Temperature}
    type: number
    unit: CEL
    minimum: -60
    maximum: 60
    interval_s: 600
    # In fog, a sensor with whole degrees may show one value for most of a day.
    plausible: {unchanged_max_s: 86400}
  - number: 2
    name: relativeHumidity
    title: {en: Relative humidity}
    type: number
    minimum: 0
    maximum: 1
    interval_s: 600
    description: Fraction; not percent.
  - number: 3
    name: atmosphericPressure
    title: {en: Air pressure}
    type: number
    unit: A97
    minimum: 800
    maximum: 1100
    interval_s: 600
    description: Hectopascal, whose code is A97 (HPA is another unit).
  - number: 4
    name: windSpeed
    title: {en: Wind speed}
    type: number
    unit: MTS
    minimum: 0
    maximum: 100
    interval_s: 600
  - number: 5
    name: windDirection
    title: {en: Wind direction}
    type: number
    unit: DD
    summary: direction
    minimum: 0
    maximum: 360
    interval_s: 600
    description: Where the wind comes from, clockwise from north.
  - number: 6
    name: gustSpeed
    title: {en: Gusts}
    type: number
    unit: MTS
    minimum: 0
    maximum: 150
    interval_s: 600
  - number: 7
    name: precipitation
    title: {en: Precipitation}
    type: number
    unit: MMT
    minimum: 0
    maximum: 500
    interval_s: 600
    description: Millimetres, the same as litres per square metre.
  - number: 8
    name: illuminance
    title: {en: Illuminance}
    type: number
    unit: LUX
    minimum: 0
    maximum: 200000
    interval_s: 600
    description: Daylight.
  - number: 9
    name: solarRadiation
    title: {en: Solar radiation}
    type: number
    unit: D54
    minimum: 0
    maximum: 2000
    interval_s: 600
  - number: 10
    name: snowHeight
    title: {en: Snow depth}
    type: number
    unit: CMT
    minimum: 0
    maximum: 1000
    interval_s: 3600
  - number: 11
    name: precipitationForecast
    title: {en: Expected precipitation}
    type: number
    unit: MMT
    minimum: 0
    maximum: 1000
    interval_s: 3600
    description: Expected in the next six hours.
