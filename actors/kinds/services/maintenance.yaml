name: maintenance
title: {en: Predictive maintenance}
class: service
about: things
description: Finds devices that drift from the others of their group and inverters that produce too little, and orders work.
source: comparison within a group; cumulative sum
headline: 'monitors {watchedDevices} device(s)'
attributes:
  - number: 10
    name: watchedDevices
    title: {en: Monitored devices}
    type: integer
    minimum: 0
    description: Devices in groups of at least ten, by kind and by the labels model and road_type, and solar plants that are compared by their energy.
  - number: 11
    name: driftingDevices
    title: {en: Drifting devices}
    type: integer
    minimum: 0
  - number: 20
    name: driftMax
    title: {en: Temperature rise at failure}
    type: number
    unit: KEL
    minimum: 1
    maximum: 100
    writable: true
    description: A device is expected to fail when its temperature has drifted this far above its group.
  - number: 21
    name: powerDriftMax
    title: {en: Change of power at failure}
    type: number
    unit: P1
    minimum: 1
    maximum: 100
    writable: true
    description: A lamp is expected to fail when it draws this much more or less than it used to at the same level. Assumed.
  - number: 22
    name: extraStartsMax
    title: {en: Extra starts a day at failure}
    type: number
    minimum: 1
    maximum: 10000
    writable: true
    description: A lamp is expected to fail when it switches on this many more times a day than it used to. Assumed.
  - number: 23
    name: extraErrorsMax
    title: {en: Extra errors a day at failure}
    type: number
    minimum: 1
    maximum: 10000
    writable: true
    description: A lamp is expected to fail when it counts this many more errors a day than it used to. Assumed.
  - number: 190
    name: completeness
    title: {en: Devices with sound data}
    type: number
    unit: P1
safe_state:
  driftMax: 12
  powerDriftMax: 10
  extraStartsMax: 10
  extraErrorsMax: 10
texts:
  no_peers:
    en: has neither {least} similar devices that report a signal of wear, nor {inverters} inverters that report their power
  learnt:
    en: has learnt {learnt} of {all} days
  worn:
    en: 'Wearing out or failed: {devices:text}.'
  finding:
    en: '{device:name} ({finding:text})'
  dark:
    en: dark, draws {percent:0} % of its usual power
  days_left:
    en: '{drift:text}, {days} days left'
  less_power:
    en: draws {percent:0} % less power
  more_power:
    en: draws {percent:0} % more power
  extra_starts:
    en: '{count:0} extra starts a day'
  extra_errors:
    en: '{count:0} extra errors a day'
  dark_from_start:
    en: 'dark, draws only {watts:1} W'
  low_generation:
    en: '{device:name} has produced {percent:0} % of its usual energy for {days:0} days, judging by the other inverters. It has lost about {lost:0} kWh so far.'
  silent_inverter:
    en: '{device:name} sends no usable readings while the other inverters produce. Unless only its connection has failed, it has lost about {lost:0} kWh in {days:0} days.'
  never_produced:
    en: '{device:name} has produced nothing for {days:0} days, and its usual energy is unknown. An average inverter has produced about {lost:0} kWh in that time.'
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
  - kind: solar
    attribute: activePower
    age_max_s: 86400
    without: The inverter is not compared by its energy. One that has reported before counts as producing nothing.
  - kind: solar
    attribute: powerLimit
    without: Only a limit that is set in Kvarter excuses a lower energy.
  - kind: luminaire
    attribute: upstream
    without: The device shares a work order with those that have its label `street`.
  - kind: battery
    attribute: upstream
    without: The device shares a work order with those that have its label `street`.
  - kind: solar
    attribute: upstream
    without: The device shares a work order with those that have its label `street`.
