name: maintenance
title: {en: Predictive maintenance, da: Tilstandsbaseret vedligehold}
class: service
about: things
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
    description_in:
      da: En enhed ventes at svigte, når dens temperatur er steget så meget i forhold til gruppens.
  - number: 21
    name: powerDriftMax
    title: {en: Change of power at failure, da: Effektændring ved svigt}
    type: number
    unit: P1
    minimum: 1
    maximum: 100
    writable: true
    description: A lamp is expected to fail when it draws this much more or less than it used to at the same level. Assumed.
    description_in:
      da: En lampe ventes at svigte, når den bruger så meget mere eller mindre end før ved samme lysniveau. Værdien er en antagelse.
  - number: 22
    name: extraStartsMax
    title: {en: Extra starts a day at failure, da: Ekstra tændinger om dagen ved svigt}
    type: number
    minimum: 1
    maximum: 10000
    writable: true
    description: A lamp is expected to fail when it switches on this many more times a day than it used to. Assumed.
    description_in:
      da: En lampe ventes at svigte, når den tænder så mange flere gange om dagen end før. Værdien er en antagelse.
  - number: 23
    name: extraErrorsMax
    title: {en: Extra errors a day at failure, da: Ekstra fejl om dagen ved svigt}
    type: number
    minimum: 1
    maximum: 10000
    writable: true
    description: A lamp is expected to fail when it counts this many more errors a day than it used to. Assumed.
    description_in:
      da: En lampe ventes at svigte, når den tæller så mange flere fejl om dagen end før. Værdien er en antagelse.
  - number: 190
    name: completeness
    title: {en: Devices with sound data, da: Enheder med gyldige data}
    type: number
    unit: P1
safe_state:
  driftMax: 12
  powerDriftMax: 10
  extraStartsMax: 10
  extraErrorsMax: 10
texts:
  no_group:
    en: has no group of {least} devices that report a signal of wear
    da: har ingen gruppe på {least} enheder med målinger, der kan vise slid
  learnt:
    en: has learnt {learnt} of {all} days
    da: har lært af {learnt} ud af {all} dage
  worn:
    en: 'Wearing out or failed: {devices:text}.'
    da: 'Slidt eller defekt: {devices:text}.'
  finding:
    en: '{device:name} ({finding:text})'
    da: '{device:name} ({finding:text})'
  dark:
    en: dark, draws {percent:0} % of its usual power
    da: lyser ikke, bruger {percent:0} % af sin normale effekt
  days_left:
    en: '{drift:text}, {days} days left'
    da: '{drift:text}, {days} døgn tilbage'
  less_power:
    en: draws {percent:0} % less power
    da: bruger {percent:0} % mindre strøm
  more_power:
    en: draws {percent:0} % more power
    da: bruger {percent:0} % mere strøm
  extra_starts:
    en: '{count:0} extra starts a day'
    da: '{count:0} ekstra starter om dagen'
  extra_errors:
    en: '{count:0} extra errors a day'
    da: '{count:0} ekstra fejl om dagen'
inputs:
  - kind: luminaire
    attribute: temperature
    # Many lamps have no power by day.
    age_max_s: 86400
    without: The lamp is compared by its other signals.
    without_in:
      da: Lampen sammenlignes ud fra sine andre målinger.
  - kind: luminaire
    attribute: activePower
    age_max_s: 86400
    without: The lamp is compared by its other signals, and is not found when it is dark.
    without_in:
      da: Lampen sammenlignes ud fra sine andre målinger, og det opdages ikke, hvis den går ud.
  - kind: luminaire
    attribute: dimmingLevel
    age_max_s: 86400
    without: The lamp's power is not used.
    without_in:
      da: Lampens effekt indgår ikke.
  - kind: luminaire
    attribute: switchOnCount
    # Counters are often read once a day.
    age_max_s: 180000
    without: The lamp is compared by its other signals.
    without_in:
      da: Lampen sammenlignes ud fra sine andre målinger.
  - kind: luminaire
    attribute: errorCount
    age_max_s: 180000
    without: The lamp is compared by its other signals.
    without_in:
      da: Lampen sammenlignes ud fra sine andre målinger.
  - kind: battery
    attribute: temperature
    # Whole days are compared.
    age_max_s: 86400
    without: The device is not compared with its group.
    without_in:
      da: Enheden sammenlignes ikke med sin gruppe.
  - kind: solar
    attribute: temperature
    # Inverters sleep at night.
    age_max_s: 86400
    without: The device is not compared with its group.
    without_in:
      da: Enheden sammenlignes ikke med sin gruppe.
  - kind: luminaire
    attribute: upstream
    without: The device shares a work order with those that have its label `street`.
    without_in:
      da: Enheden deler arbejdsordre med de andre på samme vej.
  - kind: battery
    attribute: upstream
    without: The device shares a work order with those that have its label `street`.
    without_in:
      da: Enheden deler arbejdsordre med de andre på samme vej.
  - kind: solar
    attribute: upstream
    without: The device shares a work order with those that have its label `street`.
    without_in:
      da: Enheden deler arbejdsordre med de andre på samme vej.
