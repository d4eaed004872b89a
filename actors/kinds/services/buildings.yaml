name: buildings
title: {en: Building control}
class: service
description: Heats each building for the hours in which it is used, and adjusts its ventilation to the CO2 concentration.
source: optimum start and stop; trim and respond
headline: 'saved {gain} of energy'
baseline:
  en: fixed heating times and a constant air flow in the same hours of use
attributes:
  - number: 10
    name: heatedBuildings
    title: {en: Heated buildings}
    type: integer
    minimum: 0
    description: A building is counted while it is in use or is being preheated.
  - number: 11
    name: fallback
    title: {en: Fallback}
    type: text
    description: This text says which readings are missing, and what the service does without them. It is empty if none are missing.
  - number: 12
    name: comfortShare
    title: {en: Comfortable buildings}
    type: number
    unit: P1
    description: This is the share of the buildings in use that are at most 0.5 K too cold and are within their CO2 limit.
  - number: 13
    name: temperatureInUse
    title: {en: Temperature during use}
    type: number
    unit: CEL
    description: This is the mean indoor temperature of the buildings that are in use.
  - number: 14
    name: settlingDays
    title: {en: Days to settle in a trial}
    type: integer
    description: The building that cools most slowly needs this many days to settle after a change of control. A new trial waits that long after each change before it measures.
  - number: 20
    name: comfortTemperature
    title: {en: Comfort temperature}
    type: number
    unit: CEL
    minimum: 19
    maximum: 24
    writable: true
  - number: 21
    name: setbackTemperature
    title: {en: Setback temperature}
    type: number
    unit: CEL
    minimum: 8
    maximum: 19
    writable: true
  - number: 22
    name: co2Max
    title: {en: CO2 limit}
    type: number
    unit: '59'
    minimum: 700
    maximum: 1200
    writable: true
  - number: 23
    name: publicHolidays
    title: {en: Holidays besides the town's calendar}
    type: enum
    values: [none, denmark]
    value_titles:
      none: {en: None}
      denmark: {en: Danish}
    writable: true
  - number: 24
    name: closingDays
    title: {en: Closing days}
    type: list
    bytes_max: 4000
    writable: true
    columns:
      - name: first
        title: {en: First day}
        type: integer
        unit: SEC
        time: true
      - name: last
        title: {en: Last day}
        type: integer
        unit: SEC
        time: true
      - name: group
        title: {en: Group}
        type: text
    description: On these whole days, the buildings with the given `closingGroup` are treated as on a holiday. The group `all` covers every building.
  - number: 25
    name: previousLead
    title: {en: Previous preheating time}
    type: number
    unit: HUR
    minimum: 0
    maximum: 24
    writable: true
    description: The previous control, with its fixed heating times, began to heat this long before a building opened. The gain and trials compare the service with that control.
  - number: 26
    name: previousAirFlow
    title: {en: Previous air flow}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    writable: true
    description: The previous control ventilated at this constant rate while a building was in use. The gain and trials compare the service with that control.
  - number: 27
    name: heatPrice
    title: {en: Price of heat}
    type: number
    minimum: 0
    maximum: 10000
    writable: true
    description: This price, in EUR/MWh, applies to buildings without a heat pump. The default is an assumption.
  - number: 100
    name: gain
    title: {en: Energy saved}
    type: number
    unit: KWH
    description: The saving covers electricity and heat. It is estimated from a model of each building, fitted to the building's metered energy, and from the fan laws.
  - number: 190
    name: completeness
    title: {en: Buildings with valid data}
    type: number
    unit: P1
reasons:
  in_use:
    en: Heats to {setpoint:1} °C and ventilates to stay below {limit} ppm of CO2, since it is open or in use.
  in_use_without_co2:
    en: Heats to {setpoint:1} °C, since it is open or in use. Its CO2 or its air flow is unknown.
  stores_heat:
    en: Stores heat at {setpoint:1} °C, since electricity costs {price} EUR/MWh now and {later} EUR/MWh in the next hours.
  defers_heat:
    en: Heats to only {setpoint:1} °C, since electricity costs {price} EUR/MWh now and {later} EUR/MWh in the next hours.
  preheats:
    en: Preheats to {setpoint:1} °C for the opening at {opens:time}, since it needs {hours:1} h for each degree.
  stops_early:
    en: Lowered to {setpoint:1} °C, since it stays warm enough until it closes at {closes:time}.
  opens_later:
    en: Set back to {setpoint:1} °C, since it does not open until {opens:time}.
  holiday:
    en: Set back to {setpoint:1} °C, since today is a public holiday or a closing day.
  closed:
    en: Set back to {setpoint:1} °C, since it does not open in the next 24 hours.
  trial:
    en: Set to {setpoint:1} °C by fixed times, since a trial runs the previous control in this block.
  baseline_fixed_hours:
    en: fixed times that heat from {lead:1} h before the opening, with {air} % air flow during use
safe_state:
  comfortTemperature: 20.5
  setbackTemperature: 16
  co2Max: 1000
  publicHolidays: none
  previousLead: 4
  previousAirFlow: 75
  heatPrice: 80
texts:
  drifted:
    en: stays far above the set point while the heat pump runs
  silent:
    en: has not reported for three hours, so it counts no gain
  invalid_closing:
    en: 'row {row} of `closingDays` is ignored: it needs a first day, a last day that is not earlier, and a group'
  no_hours:
    en: has no `openingHours` or `peopleOccupancy` and is heated for Mon-Fri 6-18
  learnt:
    en: has learnt the week of {learnt} of {all} buildings
  no_co2:
    en: is ventilated fully, since its CO2 is unknown
  no_prices:
    en: no electricity prices are known, so heating ignores them
  usual_hours:
    en: is heated by its usual hours, since its temperature {cause:text}
  unknown:
    en: is unknown
  jumped:
    en: has jumped
  no_fan_rating:
    en: has no `fanRating`, so its fans count no gain
  no_metered_heat:
    en: has no metered heat pump or `yearlyHeat`, so its heating counts no gain
  no_heat_balance:
    en: counts its gain without the heat in its air, until its heat balance is learnt
  too_high:
    en: has too high a `{attribute:name}` for its size, which counts no gain; check its unit and `peopleCapacity`
  no_outdoor_temperature:
    en: the outdoor temperature is unknown, so heating counts no gain
inputs:
  - kind: building
    attribute: temperature
    age_max_s: 2700
    without: The service assumes that the building has cooled to its setback temperature, and starts to heat early enough for that.
  - kind: building
    attribute: peopleOccupancy
    age_max_s: 2700
    without: The service goes by the building's opening hours, or else by the hours of use that it has learnt.
  - kind: building
    attribute: openingHours
    without: The service learns the hours of use from the number of people in the building. Without that number, it assumes Monday to Friday from 6:00 to 18:00.
  - kind: building
    attribute: onHolidays
    without: On holidays, the building has the same hours as on Sundays.
  - kind: building
    attribute: closingGroup
    without: Only the closing days of the group `all` apply to the building.
  - kind: building
    attribute: comfortTemperature
    without: The building uses the service's setting of the same name.
  - kind: building
    attribute: setbackTemperature
    without: The building uses the service's setting of the same name.
  - kind: building
    attribute: co2Max
    without: The building uses the service's setting of the same name.
  - kind: building
    attribute: peopleCapacity
    without: The service assumes that the building is half full while in use, and checks its meter readings against the limits for 200 people.
  - kind: building
    attribute: co2
    age_max_s: 2700
    without: The building gets full ventilation while it is in use.
  - kind: building
    attribute: airFlow
    follows_within_s: 7200
    without: The building's local control runs the ventilation.
  - kind: building
    attribute: temperatureSetpoint
    follows_within_s: 7200
    without: The service cannot notice that a building ignores its temperature set point.
  - kind: building
    attribute: heatPumpPower
    age_max_s: 2700
    without: The service takes the building's need for heat from `yearlyHeat`. If that is missing too, it learns the need from `energyConsumed`.
  - kind: building
    attribute: energyConsumed
    age_max_s: 10800
    without: Unless the building has `heatPumpPower` or `yearlyHeat`, its heating is left out of the gain.
  - kind: building
    attribute: yearlyHeat
    without: Unless the building reports `heatPumpPower` or `energyConsumed`, its heating is left out of the gain.
  - kind: building
    attribute: fanRating
    without: The building's fans are left out of the gain.
  - kind: weather
    attribute: temperature
    age_max_s: 43200
    without: The service uses the city's weather forecast. If there is none, it assumes 0 °C outdoors and counts no gain for heating.
  - kind: weather
    attribute: solarRadiation
    age_max_s: 7200
    without: The service uses the city's weather forecast. If there is none, it ignores the heat that buildings get from the sun.
  - kind: electricity_price
    attribute: price
    # Prices may be hourly, and one report may be lost.
    age_max_s: 7500
    without: The service uses the city's price forecast. If there is none, it heats without regard to prices.
  - kind: electricity_price
    attribute: comingPrices
    without: The service expects the prices that are usual for each time of the week.
  - kind: electricity_price
    attribute: co2Intensity
    age_max_s: 7500
    without: The service takes the CO2 intensity of electricity from the city's forecast. If there is none, it counts no CO2 savings.
