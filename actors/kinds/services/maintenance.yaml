name: maintenance
title: {en: Predictive maintenance, da: Tilstandsbaseret vedligehold}
class: service
description: Finds devices that get warmer than the others of their group, and orders work before they fail.
source: comparison within a group; cumulative sum
headline: 'monitors {watchedDevices} device(s)'
attributes:
  - number: 10
    name: watchedDevices
    title: {en: Monitored devices, da: Overvågede enheder}
    type: integer
    minimum: 0
    description: Devices in groups of at least ten, by kind and by the labels model and road_type.
  - number: 11
    name: driftingDevices
    title: {en: Drifting devices, da: Afvigende enheder}
    type: integer
    minimum: 0
  - number: 20
    name: driftMax
    title: {en: Temperature rise at failure, da: Temperaturstigning ved svigt}
    type: number
    unit: KEL
    minimum: 1
    maximum: 100
    writable: true
    description: A device is expected to fail when its temperature has drifted this far above its group.
  - number: 21
    name: powerDriftMax
    title: {en: Change of power at failure, da: Effektændring ved svigt}
    type: number
    unit: P1
    minimum: 1
    maximum: 100
    writable: true
    description: A lamp is expected to fail when it draws this much more or less than it used to at the same level. Assumed.
  - number: 22
    name: extraStartsMax
    title: {en: Extra starts a day at failure, da: Ekstra tændinger om dagen ved svigt}
    type: number
    minimum: 1
    maximum: 10000
    writable: true
    description: A lamp is expected to fail when it switches on this many more times a day than it used to. Assumed.
  - number: 23
    name: extraErrorsMax
    title: {en: Extra errors a day at failure, da: Ekstra fejl om dagen ved svigt}
    type: number
    minimum: 1
    maximum: 10000
    writable: true
    description: A lamp is expected to fail when it counts this many more errors a day than it used to. Assumed.
safe_state:
  driftMax: 12
  powerDriftMax: 10
  extraStartsMax: 10
  extraErrorsMax: 10
inputs:
  - kind: luminaire
    attribute: temperature
    # Many lamps have no power by day.
    age_max_s: 86400
    without: The lamp is compared by its other signals.
  - kind: luminaire
    attribute: activePower
    age_max_s: 86400
    without: The lamp is compared by its other signals, and is not found when it is dark.
  - kind: luminaire
    attribute: dimmingLevel
    age_max_s: 86400
    without: The lamp's power is not used.
  - kind: luminaire
    attribute: switchOnCount
    # Counters are often read once a day.
    age_max_s: 180000
    without: The lamp is compared by its other signals.
  - kind: luminaire
    attribute: errorCount
    age_max_s: 180000
    without: The lamp is compared by its other signals.
  - kind: battery
    attribute: temperature
    # Whole days are compared.
    age_max_s: 86400
    without: The device is not compared with its group.
  - kind: solar
    attribute: temperature
    # Inverters sleep at night.
    age_max_s: 86400
    without: The device is not compared with its group.
  - kind: luminaire
    attribute: upstream
    without: The device shares a work order with those that have its label `street`.
  - kind: battery
    attribute: upstream
    without: The device shares a work order with those that have its label `street`.
  - kind: solar
    attribute: upstream
    without: The device shares a work order with those that have its label `street`.
