name: grid
title: {en: Grid balancing}
class: service
description: Plans the batteries of a district by price, CO2 and peak, and shares its transformer among heat pumps, cars and batteries.
source: dynamic programming over time and charge
headline: 'has avoided {gain} of peak load'
baseline: {en: batteries that only store surplus solar power}
attributes:
  - number: 10
    name: energyShifted
    title: {en: Energy shifted}
    type: number
    unit: KWH
    summary: counter
    minimum: 0
    description: Energy that batteries have discharged since the service began.
  - number: 11
    name: fallback
    title: {en: Fallback}
    type: text
    description: How it handles missing readings; empty if none are missing.
  - number: 12
    name: batteryCharge
    title: {en: Charge of the batteries}
    type: number
    unit: P1
    description: Mean state of charge of the batteries, which is their reserve against overload.
  - number: 13
    name: transformerLoad
    title: {en: Highest load of a transformer}
    type: number
    unit: P1
    description: Power of the most loaded transformer in either direction, as a share of its rating.
  - number: 20
    name: co2Weight
    title: {en: Weight of CO2}
    type: number
    minimum: 0
    maximum: 100
    writable: true
    description: Weight of an average kWh's CO2 in the plan, relative to its price. The higher it is, the less bought energy is stored.
  - number: 21
    name: peakWeight
    title: {en: Weight of peak load}
    type: number
    minimum: 0
    maximum: 100
    writable: true
    description: Weight of the squared load above the mean in the plan, relative to the price at twice the mean load.
  - number: 100
    name: gain
    title: {en: Peak load avoided}
    type: number
    unit: KWH
    description: Less energy drawn above the mean load of each transformer than with simulated batteries that store surplus power.
  - number: 190
    name: completeness
    title: {en: Transformers with sound data}
    type: number
    unit: P1
reasons:
  baseline_own_surplus:
    en: batteries that store their site's surplus and give what it lacks, and leave that rule only to prevent an overload
  trial:
    en: Stores its site's surplus and gives what the site lacks, since a trial runs the previous control in this block.
  charges_for_price:
    en: Charges with {power:1} kW at {price} EUR/MWh, to discharge at {later:time} for {later_price} EUR/MWh.
  charges_from_surplus:
    en: Charges with {power:1} kW from surplus power instead of exporting it, to discharge at {later:time}.
  charges_for_co2:
    en: Charges with {power:1} kW at {co2} g of CO2 for a kWh, to discharge at {later:time}, when {later_co2} g are expected.
  charges_for_peak:
    en: Charges with {power:1} kW while the demand at its transformer is {load} kW, to lower a peak of {later_load} kW that is expected at {later:time}.
  charges_reserve:
    en: Charges with {power:1} kW at {price} EUR/MWh as a reserve for unexpected load and for the time after the plan, when energy is expected to be worth more.
  discharges_for_price:
    en: Discharges with {power:1} kW at {price} EUR/MWh, and recharges at {later:time} for {later_price} EUR/MWh.
  discharges_before_surplus:
    en: Discharges with {power:1} kW, since it can recharge from surplus power at {later:time}.
  discharges_for_co2:
    en: Discharges with {power:1} kW at {co2} g of CO2 for a kWh, and recharges at {later:time}, when {later_co2} g are expected.
  discharges_for_peak:
    en: Discharges with {power:1} kW to lower a peak of {load} kW at its transformer, and recharges at {later:time}, when {later_load} kW are expected.
  discharges_spare:
    en: Discharges with {power:1} kW, since no later hour of the plan has a better use for this energy.
  keeps_for_price:
    en: Rests at {price} EUR/MWh, and keeps its charge to discharge at {later:time} for {later_price} EUR/MWh.
  keeps:
    en: Rests, and keeps its charge until {later:time}, when it does more against cost, CO2 and peak load.
  waits_for_price:
    en: Rests at {price} EUR/MWh, and waits to charge at {later:time} for {later_price} EUR/MWh.
  waits:
    en: Rests, and waits to charge at {later:time}, which is no worse for cost, CO2 and peak load.
  rests:
    en: Rests, since no difference in price, CO2 or load within 24 hours pays for its losses and wear.
  discharges_for_load:
    en: Discharges with {power:1} kW, since the load of {load} kW is higher than its plan expected.
  charges_for_load:
    en: Charges with {power:1} kW, since the load of {load} kW is lower than its plan expected.
  rests_for_load:
    en: Rests, since the load of {load} kW differs from what its plan expected.
  rests_at_limit:
    en: Rests, since its charge has reached the limit of its permitted range.
  relieves:
    en: Discharges more or charges less than planned, to keep the load of its transformer below {limit} kW.
  absorbs:
    en: Charges more or discharges less than planned, to keep the export through its transformer below {limit} kW.
  overridden:
    en: Follows an operator's set point of {power:1} kW instead of the plan.
  lacks_input:
    en: Rests, since an input is missing or too old. The service's attribute `fallback` names it.
  lacks_meter:
    en: Rests, since its meter {meter:name} has reported no usable power for 2 minutes.
  no_transformer:
    en: Is not steered, since its `transformer` names none of the district's transformers.
  curtailed:
    en: Limited to {percent} % of its peak power, to keep the export through its transformer below {limit} kW.
  not_curtailed:
    en: Is not limited, since its transformer can carry the export.
  cannot_curtail:
    en: Is not limited, since its peak power or its transformer's power or rating is unknown.
  has_room:
    en: No load has to give way, since the demand is below {limit} kW.
  is_shared:
    en: The demand is near or above {limit} kW, so batteries help, and heat pumps and cars share what is left.
  exports_too_much:
    en: The surplus is above {limit} kW, so batteries take what they can, and plants are limited.
  unguarded:
    en: Is not guarded, since its rated power is unknown.
safe_state:
  co2Weight: 0.5
  peakWeight: 1
texts:
  lagging:
    en: the `activePower` of {transformer:name} is always over a minute behind the other devices, so it counts as missing; check their clocks and its gateway
  no_prices:
    en: no electricity prices are known, so batteries ignore them
  no_co2:
    en: no `co2Intensity` is known, so batteries ignore it
  no_transformer:
    en: '{devices:name}: left out, since `transformer` names none of the district''s transformers; set it'
  not_following:
    en: is left out, since its `{power:attribute}` does not follow `{order:attribute}`
  contradicts_charge:
    en: has an `activePower` that does not fit its `stateOfCharge` and `capacity`, so its transformer counts no gain; check their units and its sign
  unrated:
    en: has no `powerRating`, so it gives half of its capacity in an hour, and its gain is not counted
  rests_without:
    en: rests without `{attribute:attribute}`
  rests_without_load:
    en: rests without the transformer's power
  rests_without_meter:
    en: rests without its meter's power of the last 2 min
  rests_without_room:
    en: rests without room between `stateOfChargeMin` and `stateOfChargeMax`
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
    without: The battery gives half of its capacity in an hour, and its gain is not counted.
  - kind: battery
    attribute: stateOfChargeMin
    without: The battery is discharged to 10 %.
  - kind: battery
    attribute: stateOfChargeMax
    without: The battery is charged to 90 %.
  - kind: battery
    attribute: meter
    without: The battery serves the whole district.
  - kind: battery
    attribute: transformer
    without: With several transformers, the battery is not steered.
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
  - kind: building
    attribute: transformer
    without: With several transformers, the heat pump is not limited.
  - kind: ev_charger
    attribute: powerActiveImport
    age_max_s: 300
    without: The charger counts as load that nobody controls.
  - kind: ev_charger
    attribute: transformer
    without: With several transformers, the charger counts as load that nobody controls.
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
  - kind: solar
    attribute: transformer
    without: With several transformers, the plant is not curtailed.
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
  - kind: wind_turbine
    attribute: transformer
    without: With several transformers, the plant is not curtailed.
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
