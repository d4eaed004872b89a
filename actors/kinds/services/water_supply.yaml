name: water_supply
title: {en: Water supply}
class: service
description: Fills each water tank in the cheapest hours, while keeping its level between the lower and upper limits.
source: dynamic programming over time and level
headline: 'has moved {gain} out of expensive hours'
baseline: {en: level switches that ignore the price}
attributes:
  - number: 10
    name: waterStored
    title: {en: Water stored}
    type: number
    unit: MTQ
    minimum: 0
  - number: 11
    name: fallback
    title: {en: Fallback}
    type: text
    description: This text says which readings are missing, and what the service does without them. It is empty if none are missing.
  - number: 12
    name: reserve
    title: {en: Smallest reserve}
    type: number
    unit: P1
    description: The tank that is closest to its minimum level is this many percentage points above that minimum.
  - number: 20
    name: pressureMin
    title: {en: Minimum pressure}
    type: number
    unit: BAR
    minimum: 0
    maximum: 8
    writable: true
    description: If a gauge reads less than this pressure, the service runs one more pump for the gauge's tank, whatever electricity costs.
  - number: 21
    name: levelMin
    title: {en: Minimum level}
    type: number
    unit: P1
    minimum: 20
    maximum: 90
    writable: true
    description: This level, which is needed for pressure and fire fighting, applies to tanks without a `levelMin` of their own.
  - number: 22
    name: pumpsMax
    title: {en: Most pumps at a time}
    type: integer
    summary: state
    minimum: 1
    writable: true
    description: At most this many pumps of one tank run together. This applies to tanks without a `pumpsMax` of their own.
  - number: 100
    name: gain
    title: {en: Electricity moved out of expensive hours}
    type: number
    unit: KWH
    description: The service compares each tank with a model that has the same water use, and whose pumps follow their level switches. An hour is expensive if its price is above the mean of a day.
  - number: 190
    name: completeness
    title: {en: Tanks with valid data}
    type: number
    unit: P1
reasons:
  band:
    en: Is kept between {minimum} and {maximum} %, with up to {pumps} of its pumps at a time.
  no_pump:
    en: Is not controlled, since no pump names it as its tank.
  no_tank:
    en: Follows its own switches, since it has no tank.
  tank_fault:
    en: Follows its own switches, since the level of {tank:name} is implausible or keeps falling.
  no_limit:
    en: Follows its own switches, since a limit for filling {tank:name} is unknown.
  full:
    en: Off, since the tank has reached its maximum of {maximum} %.
  emergency:
    en: Runs at any price, since the tank is below {level} %.
  low_pressure:
    en: Runs at any price, since a gauge reads less than {pressure:1} bar.
  trial:
    en: Runs so that the service learns the flow and power of {pumps} running pump(s).
  cheap:
    en: Runs at {price} EUR/MWh, since the mean of the next 24 hours is {mean} EUR/MWh.
  needed:
    en: Runs at {price} EUR/MWh, since cheaper hours are not enough to keep the tank above {minimum} %.
  runs_without_prices:
    en: Runs to keep the tank above {minimum} %. No prices are known.
  waits:
    en: Off at {price} EUR/MWh, since the water lasts until its start at {start:time}, at {later} EUR/MWh.
  waits_without_prices:
    en: Off, since the water lasts until its start at {start:time}. No prices are known.
  not_planned:
    en: Off, since the plan for the next 24 hours does not need it.
  standby:
    en: Stands by, since it is the turn of {duty:name}.
  limited:
    en: Off, since at most {pumps} of the tank's pumps may run together.
  source_at_minimum:
    en: Off, since it would draw {source:name} below its minimum of {minimum} %.
  previous_control:
    en: Follows its own switches, since a trial runs the previous control in this block.
  baseline_switches:
    en: the pumps' own level switches, which start the first pump at {start} % and stop it at {stop} % on average
  baseline_own_control:
    en: the pumps' own control, as it is measured
texts:
  no_pump:
    en: 'has no pump: set `tank` of its pumps'
  no_tank:
    en: is not controlled, since its `tank` names no tank
  learnt:
    en: has learnt the demand and the first pump of {learnt} of {all} tanks
  measures_switches:
    en: measures the pumps' own switches of {tanks} tank(s), which takes one to four weeks
  tank_left_out:
    en: '{fault:text}, so its pumps follow their own switches'
  no_answer:
    en: does not answer its order, and is left to its own switches
  no_flow_reported:
    en: should run but reports no `flow`, and is left to its own switches
  runs_dry:
    en: runs without `flow`, and is left to its own switches
  only_running:
    en: reports `running`, but neither flow nor power
  silent_at_rest:
    en: is at rest, and no longer reports its `flow`
  rated_flow:
    en: counts with its `ratedFlow`, since its `flow` has failed
  level_frozen:
    en: has a frozen `level`
  keeps_falling:
    en: keeps falling with as many pumps as `pumpsMax` allows
  level_jumped:
    en: has a `level` that has jumped
  level_drifts:
    en: has a `level` that disagrees with the flows in and out
  unknown_source:
    en: is filled from a tank whose `level` or `levelMin` is unknown
  no_pressure_limit:
    en: has a gauge but no `pressureMin`
  starved:
    en: '{tank:name} is below its minimum, and gets no water since {source:name} is at its own'
  no_switch_levels:
    en: counts no gain, since none of its pumps has a `startLevel` and a `stopLevel`
  no_power:
    en: counts no gain, since a pump reports no `activePower`
  wrong_power:
    en: counts no gain, since the `activePower` of a pump is too high for its flow; check that it is in kW
  wrong_flow:
    en: counts no gain, since it rises faster than the `flow` of its pumps explains; check that it is in m³/h
  switches_unseen:
    en: counts no gain until its pumps' own switches have been measured; let the service advise for a week
  switches_irregular:
    en: counts no gain yet, since its pumps' own switches differ from day to day; let the service advise for up to four weeks
inputs:
  - kind: water_tank
    attribute: level
    required: true
    age_max_s: 1200
    releases: [water_pump.tank]
    without: The tank's pumps follow their own level switches.
  - kind: water_tank
    attribute: capacity
    required: true
    releases: [water_pump.tank]
    without: The tank's pumps follow their own level switches.
  - kind: water_tank
    attribute: levelMin
    without: The tank uses the service's setting of the same name.
  - kind: water_tank
    attribute: levelMax
    without: The service fills the tank to at most 99 %.
  - kind: water_tank
    attribute: pumpsMax
    without: The tank uses the service's setting of the same name.
  - kind: water_pump
    attribute: tank
    without: The service does not control the pump.
  # A pump at rest may report only on change. The service itself leaves out a silent one that should run.
  - kind: water_pump
    attribute: running
    required: true
    # Counted from the decision after the order.
    follows_within_s: 300
    without: The pump follows its own level switch, and the service uses the tank's next pump instead.
  - kind: water_pump
    attribute: flow
    required: true
    alternative: [ratedFlow]
    without: Unless the pump has a `ratedFlow`, it follows its own level switch, and the service uses the tank's next pump instead.
  - kind: water_pump
    attribute: ratedFlow
    without: The pump must report its measured `flow` instead.
  - kind: water_pump
    attribute: activePower
    without: The service assumes that pumping takes 0.3 kWh per cubic metre, and leaves the pump's tank out of the gain.
  - kind: water_pump
    attribute: startLevel
    without: The gain assumes that the level switches would never run this pump. If none of a tank's pumps has this property, the tank is left out of the gain.
  - kind: water_pump
    attribute: stopLevel
    without: The gain assumes that the level switches would never run this pump. If none of a tank's pumps has this property, the tank is left out of the gain.
  - kind: water_pump
    attribute: sourceTank
    without: If the pump draws from another tank, the service mistakes that water for consumption by that tank's customers, and does not protect that tank's minimum level.
  - kind: water_pump
    attribute: startOrder
    without: The pumps start in the order of their names, and do not take turns.
  - kind: water_pump
    attribute: tariff
    without: The service uses the district's electricity price for the pump.
  - kind: water_gauge
    attribute: pressure
    age_max_s: 2100
    without: The service does not start a pump when the pressure at this gauge is low.
  - kind: water_gauge
    attribute: inflow
    age_max_s: 2100
    without: The service compares the tank's level with the usual consumption, and so finds only a faster drift of its sensor.
  - kind: water_gauge
    attribute: tank
    without: The service does not start a pump when the pressure at this gauge is low.
  - kind: electricity_price
    attribute: price
    age_max_s: 7500
    without: The service uses the city's price forecast. If there is none, it assumes the same price for all hours.
  - kind: electricity_price
    attribute: comingPrices
    without: The service expects the prices that are usual for each time of the week.
  - kind: electricity_price
    attribute: co2Intensity
    age_max_s: 7500
    without: The service takes the CO2 intensity of electricity from the city's forecast. If there is none, it counts no CO2 savings.
  - kind: water_supply
    attribute: levelMin
    setting: true
    required: true
    releases: [water_tank, water_pump.tank]
    alternative: [levelMin]
    without: The pumps of tanks without a `levelMin` follow their own level switches.
  - kind: water_supply
    attribute: pumpsMax
    setting: true
    required: true
    releases: [water_tank, water_pump.tank]
    alternative: [pumpsMax]
    without: The pumps of tanks without a `pumpsMax` follow their own level switches.
  - kind: water_supply
    attribute: pressureMin
    setting: true
    required: true
    releases: [water_gauge]
    only_with: [tank, pressure]
    without: The pumps of tanks with a pressure gauge follow their own level switches.
