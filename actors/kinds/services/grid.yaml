name: grid
title: {en: Grid balancing, da: Balancering af elnettet}
class: service
description: Plans the batteries of a district by price, CO2 and peak, and shares its transformer among heat pumps, cars and batteries.
source: dynamic programming over time and charge
headline: 'has shifted {energyShifted} with batteries'
attributes:
  - number: 10
    name: energyShifted
    title: {en: Energy shifted, da: Flyttet energi}
    type: number
    unit: KWH
    summary: counter
    minimum: 0
    description: Energy that batteries have discharged since the service began.
  - number: 11
    name: fallback
    title: {en: Fallback, da: Nøddrift}
    type: text
    description: How it handles missing readings; empty if none are missing.
  - number: 20
    name: co2Weight
    title: {en: Weight of CO2, da: Vægtning af CO2}
    type: number
    minimum: 0
    maximum: 100
    writable: true
    description: Weight of an average kWh's CO2 in the plan, relative to its price.
  - number: 21
    name: peakWeight
    title: {en: Weight of peak load, da: Vægtning af spidslast}
    type: number
    minimum: 0
    maximum: 100
    writable: true
    description: Weight of the squared load in the plan, relative to the price at the mean load.
safe_state:
  co2Weight: 0.5
  peakWeight: 1
inputs:
  - kind: transformer
    attribute: activePower
    required: true
    age_max_s: 300
    without: Batteries rest, nothing is curtailed, and the highest load of the last days is assumed.
  - kind: transformer
    attribute: powerRating
    required: true
    without: The transformer is not guarded.
  - kind: battery
    attribute: activePower
    age_max_s: 300
    without: The battery rests.
  - kind: battery
    attribute: stateOfCharge
    age_max_s: 900
    without: The battery rests.
  - kind: battery
    attribute: capacity
    without: The battery rests.
  - kind: battery
    attribute: powerSetpoint
    follows_within_s: 1800
    without: Only its power shows whether the battery follows its set point.
  - kind: battery
    attribute: powerRating
    without: The battery gives half of its capacity in an hour.
  - kind: battery
    attribute: stateOfChargeMin
    without: The battery is discharged to 10 %.
  - kind: battery
    attribute: stateOfChargeMax
    without: The battery is charged to 90 %.
  - kind: battery
    attribute: meter
    without: The battery serves the whole district.
  - kind: electricity_meter
    attribute: totalActivePower
    # Most meters have no battery and report seldom, so the service checks the age itself.
    without: A battery behind this meter rests, also if the value is older than 2 minutes.
  - kind: building
    attribute: heatPumpPower
    age_max_s: 300
    without: The heat pump is not limited.
  - kind: building
    attribute: heatPumpRating
    without: The heat pump is not limited.
  - kind: building
    attribute: heatPumpLimit
    follows_within_s: 1800
    without: Only its power shows whether the heat pump follows its limit.
  - kind: building
    attribute: temperature
    age_max_s: 2700
    without: The building does not count as cold.
  - kind: building
    attribute: temperatureSetpoint
    without: The building does not count as cold.
  - kind: building
    attribute: peopleOccupancy
    age_max_s: 2700
    without: The building counts as occupied.
  - kind: ev_charger
    attribute: powerActiveImport
    age_max_s: 300
    without: The charger counts as load that nobody controls.
  - kind: charging
    attribute: urgentPower
    without: All heat pumps come before the cars.
  - kind: solar
    attribute: activePower
    age_max_s: 900
    without: The plant is curtailed by the transformer's power alone.
  - kind: solar
    attribute: nominalPeakPowerGeneration
    without: The plant is not curtailed.
  - kind: solar
    attribute: powerLimit
    follows_within_s: 1800
    without: Only its power shows whether the plant follows its limit.
  - kind: wind_turbine
    attribute: activePower
    age_max_s: 300
    without: The plant is curtailed by the transformer's power alone.
  - kind: wind_turbine
    attribute: nominalPeakPowerGeneration
    without: The plant is not curtailed.
  - kind: wind_turbine
    attribute: powerLimit
    follows_within_s: 1800
    without: Only its power shows whether the plant follows its limit.
  - kind: electricity_price
    attribute: price
    # Prices may be hourly, and one report may be lost.
    age_max_s: 7500
    without: The city's forecast is used, and without it batteries ignore prices.
  - kind: electricity_price
    attribute: comingPrices
    without: The usual prices of the week are expected.
  - kind: electricity_price
    attribute: quarterPrices
    without: Each quarter hour has the price of its hour.
  - kind: electricity_price
    attribute: co2Intensity
    age_max_s: 7200
    without: The city's forecast is used, and without it batteries ignore CO2.
