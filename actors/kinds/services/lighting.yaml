name: lighting
title: {en: Street lighting}
class: service
description: Dims each lamp of a district according to daylight and nearby traffic, but keeps its safe minimum in the dark.
source: EN 13201-1 and EN 13201-2 in spirit
headline: 'saved {gain} of electricity'
baseline:
  en: the previous control (full light from dusk to dawn, or a dimming timer)
attributes:
  - number: 10
    name: energySaved
    title: {en: Energy saved}
    type: number
    unit: KWH
    summary: balance
    description: This metric has the same value as `gain`.
  - number: 11
    name: energyUsed
    title: {en: Energy used}
    type: number
    unit: KWH
    summary: counter
    minimum: 0
    description: A lamp's consumption is taken from its own meter, or else from its cabinet's meter, or else from its rated power.
  - number: 12
    name: lamps
    title: {en: Lamps}
    type: integer
    minimum: 0
    description: The district has this many lamps.
  - number: 29
    name: lightLevel
    title: {en: Light level}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    description: This is the mean of the dimming levels that the lamps report while it is dark.
  - number: 20
    name: minimumLevel
    title: {en: Minimum light level}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    writable: true
    description: No lamp is dimmed below this level at night, even if its own minimum is lower.
  - number: 31
    name: otherLampsMinimum
    title: {en: Minimum of other lamps}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    writable: true
    description: This is the minimum level of lamps that have neither a `minimumLevel` nor a known `road_type`. Without it, those lamps are not dimmed.
  - number: 21
    name: presenceRange
    title: {en: Range of presence sensors}
    type: number
    unit: MTR
    minimum: 5
    maximum: 300
    writable: true
    description: A presence sensor controls the lamps within this distance.
  - number: 22
    name: presenceHold
    title: {en: Hold time after presence}
    type: number
    unit: MIN
    minimum: 2
    maximum: 60
    writable: true
    description: Lamps stay at full light for this long after a sensor has detected somebody.
  - number: 23
    name: withoutSensor
    title: {en: Lamps without a sensor}
    type: enum
    values: [district, timer]
    value_titles:
      district: {en: Follow the traffic of the district}
      timer: {en: Follow the dimming timer}
    writable: true
    description: A lamp with no sensor nearby follows either the traffic in the whole district (`district`) or the dimming timer (`timer`).
  - number: 24
    name: timerLevel
    title: {en: Level of the dimming timer}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    writable: true
    description: The timer dims lamps to this level. A lamp whose own minimum is higher stays at its minimum.
  - number: 25
    name: timerFrom
    title: {en: Start of the dimming timer}
    type: number
    unit: HUR
    minimum: 0
    maximum: 24
    writable: true
    description: The timer dims the lamps from this hour of the day, in local time.
  - number: 26
    name: timerUntil
    title: {en: End of the dimming timer}
    type: number
    unit: HUR
    minimum: 0
    maximum: 24
    writable: true
    description: The timer dims the lamps until this hour of the day, in local time.
  - number: 27
    name: previousControl
    title: {en: Previous control}
    type: enum
    values: [full, timer]
    value_titles:
      full: {en: Full light}
      timer: {en: Dimming timer}
    writable: true
    description: Before the service, the town's lamps ran at full light all night (`full`) or on a dimming timer (`timer`). The gain is the saving compared with that control.
  - number: 28
    name: fullLightFrom
    title: {en: Traffic for full light}
    type: number
    unit: P1
    minimum: 5
    maximum: 50
    writable: true
    description: A lamp goes to full light when the traffic reaches this share of its road's peak flow. The share applies to a lamp with the district's mean power, and stronger lamps need more traffic.
  - number: 30
    name: switching
    title: {en: Switching on and off}
    type: enum
    values: [service, photocell]
    value_titles:
      service: {en: By the service}
      photocell: {en: By a photocell}
    writable: true
    description: With `service`, the service switches the lamps. With `photocell`, it only dims them, and their photocells keep them off in daylight. It still switches lamps that have a `daytimeLevel`.
  - number: 100
    name: gain
    title: {en: Electricity saved}
    type: number
    unit: KWH
    description: The service compares the power that the lamps draw at their actual levels with what they would draw under the previous control. The result is an estimate.
  - number: 190
    name: completeness
    title: {en: Lamps with valid data}
    type: number
    unit: P1
reasons:
  daylight:
    en: Off, since there is daylight.
  lit_by_day:
    en: '{level} % light, since it is also lit by day.'
  photocell:
    en: Off until its photocell finds it dark.
  never_dimmed:
    en: Full light, since its minimum is 100 %.
  unknown_minimum:
    en: Full light, since its minimum level is not known.
  busy:
    en: Full light, since there is much traffic at {sensor:name}.
  light_traffic:
    en: Dimmed to its minimum of {level} %, since there is little traffic at {sensor:name}.
  district_busy:
    en: Full light, since there is much traffic in the district. It has no working sensor nearby.
  district_light_traffic:
    en: Dimmed to its minimum of {level} %, since there is little traffic in the district. It has no working sensor nearby.
  twilight:
    en: Dimmed to its minimum of {level} %, since there is still some daylight.
  trial:
    en: '{level} % light, since a trial runs the previous control in this block.'
  baseline_full:
    en: full light from dusk to dawn
  baseline_timer:
    en: a timer that dims to {level} % from {from:name} to {until:name}
  presence:
    en: Full light, since {sensor:name} has detected somebody in the last {minutes} minutes.
  no_presence:
    en: Dimmed to its minimum of {level} %, since {sensor:name} has detected nobody for {minutes} minutes.
  timer_dims:
    en: The timer dims it to {level} % until {until:time}. It has no sensor nearby.
  timer_waits:
    en: Full light, since the timer only dims from {from:time}. It has no sensor nearby.
  failed_sensor:
    en: Full light, since its sensor {sensor:name} is silent or stuck.
  unknown_traffic:
    en: Full light, since it has no sensor nearby and the traffic in the district is unknown.
  # Twins and their history have these four from earlier releases.
  traffic:
    en: '{level} % light, since the traffic at {sensor:name} is {low} to {high} % of its peak.'
  quiet:
    en: Dimmed to its minimum of {level} %, since there is almost no traffic at {sensor:name}.
  district_traffic:
    en: '{level} % light, since the traffic in the district is {low} to {high} % of its peak. It has no sensor nearby.'
  district_quiet:
    en: Dimmed to its minimum of {level} %, since there is almost no traffic in the district. It has no sensor nearby.
safe_state:
  minimumLevel: 0
  presenceRange: 60
  presenceHold: 5
  withoutSensor: district
  timerLevel: 50
  timerFrom: 22
  timerUntil: 6
  previousControl: full
  fullLightFrom: 25
  switching: service
texts:
  silent:
    en: has not reported for two hours and may be dark, so it counts no gain
  no_traffic_yet:
    en: has not reported `intensity` yet, so its lamps follow other sensors or give full light
  traffic_stuck:
    en: is stuck at `intensity` 0, so its lamps follow other sensors or give full light
  sensor_without_location:
    en: has no location, so it controls no lamp
  no_presence_yet:
    en: has not reported `presence` yet, so its lamps are not dimmed
  presence_stuck:
    en: has had the same `presence` for a day, so its lamps are not dimmed
  unknown_power:
    en: has neither a `powerRating` nor a meter that has shown its power, so it counts in no energy (like all such lamps)
  wrong_power:
    en: reports a power that cannot be right, so its meter counts in no energy
  lit_by_day:
    en: is also lit by day (like all lamps without a location)
  no_minimum:
    en: is not dimmed, since it has no `minimumLevel` and the setting `otherLampsMinimum` is missing (like all such lamps)
  no_sensor:
    en: 'and all other lamps are not dimmed: no {sensor:kind} reports `intensity`, and `withoutSensor` is not `timer`'
inputs:
  - kind: traffic_flow_sensor
    attribute: intensity
    # Sensors report every 5 minutes, and one report in twenty is lost.
    age_max_s: 900
    without: The lamps follow the district's other traffic sensors. If there are none, the lamps are not dimmed.
  - kind: presence_sensor
    attribute: presence
    # Sensors repeat their value every hour, and one report may be lost.
    age_max_s: 7500
    without: The lamps within the sensor's range are not dimmed.
  - kind: weather
    attribute: illuminance
    # Stations report every 10 minutes, and one report may be lost.
    age_max_s: 1500
    without: The service switches the lamps by the position of the sun, and assumes an overcast sky.
  - kind: luminaire
    attribute: dimmingLevel
    # Lamps report every 15 minutes, and raise their own alarm after 30.
    follows_within_s: 3600
    without: The lamp is left out of the gain.
  - kind: luminaire
    attribute: minimumLevel
    without: The lamp's minimum level follows from its label `road_type`, or else from the setting `otherLampsMinimum`.
  - kind: luminaire
    attribute: daytimeLevel
    without: The lamp is off during the day.
  - kind: luminaire
    attribute: powerRating
    without: Unless a meter measures the lamp, it is left out of the energy used and saved.
  - kind: luminaire
    attribute: activePower
    without: The service takes the lamp's power from its cabinet's meter, or else from the lamp's `powerRating`.
  - kind: luminaire
    attribute: status
    without: The service can tell that the lamp is broken only from its reported level or its measured power.
  - kind: cabinet
    attribute: totalActivePower
    without: For lamps without their own meter, the service estimates the power from their `powerRating`.
  - kind: electricity_price
    attribute: price
    age_max_s: 7500
    without: The service uses the city's price forecast. If there is none, it does not count the money saved.
  - kind: electricity_price
    attribute: co2Intensity
    age_max_s: 7500
    without: The service takes the CO2 intensity of electricity from the city's forecast. If there is none, it counts no CO2 savings.
