name: flood
title: {en: Flood control}
class: service
description: Predicts how soon water will overflow, controls the gates of basins, and runs storm pumps.
source: real-time control by degree of filling
headline: 'holds back {waterHeld} of rain'
baseline: {en: gates that stay open}
rough: true
attributes:
  - number: 10
    name: waterHeld
    title: {en: Water held back}
    type: number
    unit: MTQ
    minimum: 0
  - number: 11
    name: fallback
    title: {en: Fallback}
    type: text
    description: This text says which readings are missing, and what the service does without them. It is empty if none are missing.
  - number: 20
    name: whenFull
    title: {en: When a basin is full}
    type: enum
    values: [release, overflow]
    value_titles:
      release: {en: Release more than permitted}
      overflow: {en: Keep the limit and overflow}
    writable: true
    description: This decides what happens when a basin cannot hold the rain at its permitted outflow. With `release`, the gate lets out more than is permitted. With `overflow`, the gate keeps to the limit and the basin overflows.
  - number: 21
    name: unlimitedOutflow
    title: {en: Any outflow without a permit}
    type: boolean
    writable: true
    description: This applies to basins that have a gate but no `outflowMax`. With `true`, the service may open their gates fully. With `false`, it leaves them to their local control.
  - number: 100
    name: gain
    title: {en: Discharge above the permitted rate avoided}
    type: number
    unit: MTQ
    description: The service compares each basin that has an `outflowMax` with a model of that basin with the same inflow and an open gate. Overflows are not counted.
  - number: 190
    name: completeness
    title: {en: Basins with valid data}
    type: number
    unit: P1
reasons:
  baseline_open_gates:
    en: gates that stay open
  unlimited:
    en: The gate is open, since nothing limits the outflow.
  below_limit:
    en: The gate is open, since the outflow is below the permitted {limit} m³/h.
  at_limit:
    en: Holds the outflow at the permitted {limit} m³/h, and is about {filling} % full.
  against_overflow:
    en: Releases more than the permitted {limit} m³/h, since it would otherwise overflow within {minutes} minutes.
  makes_room:
    en: The gate is open although only {limit} m³/h are permitted, since its {capacity} m³ would be full within half an hour.
  retains:
    en: Retains up to {volume} m³, since only {rain} mm of rain are forecast for the next six hours.
  waits:
    en: Holds water back, since {below:name} below it is fuller, at about {filling} %.
  shares:
    en: Is about {own} % full, and releases its share of what {below:name} can take, which is about {filling} % full.
  left_without_readings:
    en: The gate follows its local control, since the volume or the outflow is unknown or implausible.
  # Only history has this reason.
  open_without_readings:
    en: The gate is open, since the volume or the outflow is unknown or implausible.
  no_warning:
    en: No overflow can be predicted, since a reading or a property is missing or implausible.
  rising:
    en: At its present rise, the water reaches its limit at about {full:time}.
  imminent:
    en: The water is at its limit, or reaches it within {minutes} minutes.
  steady:
    en: At its present rise, the water stays below its limit for more than {hours} hours.
  pumping:
    en: Runs at {speed} %, since {station:name} is expected at {level:1} m in half an hour, and its warning level is {alert:2} m.
  low_water:
    en: Follows its own control, since {station:name} stays well below its warning level of {alert:2} m.
  still_water:
    en: Follows its own control, since the level at {station:name} is 0 or has not moved for an hour.
  no_station:
    en: Follows its own control, since it has no station with a level, a warning level and a danger level.
  failed_station:
    en: Follows its own control, since the level at {station:name} is missing, old or implausible.
texts:
  no_warning:
    en: gets no warning, since {cause:text}
  gate_left_alone:
    en: has its gate under local control, since {cause:text}
  no_curve:
    en: it has a `level` but no `volumeCurve`
  volume_unknown:
    en: its volume is unknown
  volume_erratic:
    en: its volume is frozen or erratic
  outflow_erratic:
    en: its `outflow` is erratic
  outflow_unknown:
    en: its `outflow` is unknown
  retains_nothing:
    en: retains no water, since its volume may be frozen
  steered_by_level:
    en: is steered by its `level`, since its `volume` has failed
  no_station:
    en: is not controlled, since it has no `station`
  left_alone:
    en: is left to its own control, since {station:name} {fault:text}
  no_limits:
    en: lacks `alertLevel` or `dangerLevel`
  no_level:
    en: has no recent and plausible `currentLevel`
  implausible_level:
    en: reads an implausible `currentLevel` of {level} m
inputs:
  - kind: basin
    attribute: capacity
    required: true
    without: The service gives no overflow warning for the basin, and its gate follows its local control.
  - kind: basin
    attribute: volume
    age_max_s: 300
    alternative: [level, volumeCurve]
    without: The service uses `level` with `volumeCurve` instead. If that fails too, the gate follows its local control and there is no overflow warning.
  - kind: basin
    attribute: level
    age_max_s: 300
    without: The service uses `volume` instead. If that fails too, the gate follows its local control and there is no overflow warning.
  - kind: basin
    attribute: volumeCurve
    without: The service cannot convert the basin's `level` to a volume, so the basin must report its `volume`.
  - kind: basin
    attribute: outflow
    age_max_s: 300
    without: The basin's gate follows its local control. The service still warns of an overflow.
  - kind: basin
    attribute: opening
    age_max_s: 600
    follows_within_s: 300
    without: The service does not control the basin's gate.
  - kind: basin
    attribute: outflowMax
    without: The basin's gate follows its local control, unless the setting `unlimitedOutflow` allows any outflow.
  - kind: basin
    attribute: downstream
    without: The service assumes that the basin drains into a stream, not into another basin.
  - kind: basin
    attribute: retainedVolume
    without: The service keeps the basin empty in dry weather.
  - kind: basin
    attribute: catchmentArea
    without: The service keeps the basin empty in dry weather.
  - kind: flood_level
    attribute: currentLevel
    age_max_s: 2700
    without: The service gives no flood warning for the station, and its pumps follow their local control.
  - kind: flood_level
    attribute: alertLevel
    without: The station's pumps follow their local control.
  - kind: flood_level
    attribute: dangerLevel
    without: The service gives no flood warning for the station, and its pumps follow their local control.
  - kind: pump
    attribute: station
    without: The service assigns the pump to the nearest water level station within 300 m.
  - kind: pump
    attribute: speed
    age_max_s: 900
    follows_within_s: 900
    without: The service cannot notice that a pump ignores the speed that was set.
  - kind: weather
    attribute: precipitationForecast
    age_max_s: 10800
    without: The service uses the city's weather forecast. If there is none, it keeps ponds empty.
  - kind: flood
    attribute: whenFull
    setting: true
    required: true
    releases: [basin]
    only_with: [opening, outflowMax]
    without: The gates of basins with an `outflowMax` follow their local control.
  - kind: flood
    attribute: unlimitedOutflow
    setting: true
    required: true
    releases: [basin]
    only_with: [opening]
    alternative: [outflowMax]
    without: The gates of basins without an `outflowMax` follow their local control.
