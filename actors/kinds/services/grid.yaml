name: grid
title: {en: Grid balancing}
class: service
description: Schedules a district's batteries by electricity price, CO2 emissions and peak load, and divides the transformer's capacity among heat pumps, cars and batteries.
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
    description: The batteries have discharged this much energy since the service began.
  - number: 11
    name: fallback
    title: {en: Fallback}
    type: text
    description: This text says which readings are missing, and what the service does without them. It is empty if none are missing.
  - number: 12
    name: batteryCharge
    title: {en: Charge of the batteries}
    type: number
    unit: P1
    description: This is the batteries' mean state of charge. The stored energy is their reserve against an overload.
  - number: 13
    name: transformerLoad
    title: {en: Highest load of a transformer}
    type: number
    unit: P1
    description: This is the power through the most loaded transformer, in either direction, as a share of its rating.
  - number: 20
    name: co2Weight
    title: {en: Weight of CO2}
    type: number
    minimum: 0
    maximum: 100
    writable: true
    description: This says how much CO2 matters in the batteries' plan compared with the price. With 1, the CO2 of an average kWh counts as much as its price. With a higher weight, the batteries store less energy from the grid.
  - number: 21
    name: peakWeight
    title: {en: Weight of peak load}
    type: number
    minimum: 0
    maximum: 100
    writable: true
    description: A higher weight makes the batteries do more to flatten the transformer's load, and less to follow prices. With 0, they ignore peaks that cause no overload. With 1, the plan adds the average price to the cost of a further kWh when the load is twice its mean, and more at higher loads.
  - number: 22
    name: unlimitedLoad
    title: {en: Any load without a rating}
    type: boolean
    writable: true
    description: With `true`, the service also controls the batteries behind a transformer that has no `powerRating`, although they could overload it.
  - number: 100
    name: gain
    title: {en: Peak load avoided}
    type: number
    unit: KWH
    description: Peak load is the energy that is drawn above a transformer's mean load. The service estimates how much more of it there would have been if the batteries had only stored surplus power.
  - number: 190
    name: completeness
    title: {en: Transformers with valid data}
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
  unrated_transformer:
    en: follows its local control, since its transformer has no `powerRating`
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
    without: The batteries stay idle, no generation is curtailed, and the service assumes the highest load of the last days.
  - kind: transformer
    attribute: powerRating
    required: true
    without: The service does not protect the transformer from overload, and its batteries follow their local control.
  - kind: battery
    attribute: activePower
    age_max_s: 300
    without: The battery stays idle.
  - kind: battery
    attribute: stateOfCharge
    age_max_s: 900
    without: The battery stays idle.
  - kind: battery
    attribute: capacity
    without: The battery stays idle.
  - kind: battery
    attribute: powerSetpoint
    follows_within_s: 1800
    without: The service can tell only from the battery's measured power whether the battery follows its set point.
  - kind: battery
    attribute: powerRating
    without: The service assumes that the battery can deliver half of its capacity in an hour, and leaves the battery out of the gain.
  - kind: battery
    attribute: stateOfChargeMin
    without: The service discharges the battery no further than to 10 %.
  - kind: battery
    attribute: stateOfChargeMax
    without: The service charges the battery no further than to 90 %.
  - kind: battery
    attribute: meter
    without: The battery balances an equal share of its transformer's load, not the load of a single site.
  - kind: battery
    attribute: transformer
    without: If the district has several transformers, the service does not control the battery.
  - kind: electricity_meter
    attribute: totalActivePower
    # Most meters have no battery and report seldom, so the service checks the age itself.
    without: A battery behind this meter stays idle. Only meters with a battery have a maximum age, which is 2 minutes.
  - kind: building
    attribute: heatPumpPower
    age_max_s: 300
    without: The service does not limit the power of the building's heat pump.
  - kind: building
    attribute: heatPumpRating
    without: The service does not limit the power of the building's heat pump.
  - kind: building
    attribute: heatPumpLimit
    follows_within_s: 1800
    without: The service can tell only from the heat pump's measured power whether the heat pump keeps to its limit.
  - kind: building
    attribute: temperature
    age_max_s: 2700
    without: When the service limits heat pumps, it assumes that the building is warm enough.
  - kind: building
    attribute: temperatureSetpoint
    without: When the service limits heat pumps, it assumes that the building is warm enough.
  - kind: building
    attribute: peopleOccupancy
    age_max_s: 2700
    without: The service assumes that people are in the building.
  - kind: building
    attribute: transformer
    without: If the district has several transformers, the service does not limit the building's heat pump.
  - kind: ev_charger
    attribute: powerActiveImport
    age_max_s: 300
    without: The service treats the charger as a load that cannot be controlled.
  - kind: ev_charger
    attribute: transformer
    without: If the district has several transformers, the service treats the charger as a load that cannot be controlled.
  - kind: charging
    attribute: urgentPower
    without: When power is short, all heat pumps are supplied before any car.
  - kind: solar
    attribute: activePower
    age_max_s: 900
    without: The service curtails the solar plant based only on the transformer's measured power.
  - kind: solar
    attribute: nominalPeakPowerGeneration
    without: The service does not curtail the solar plant.
  - kind: solar
    attribute: powerLimit
    follows_within_s: 1800
    without: The service can tell only from the solar plant's measured power whether the plant keeps to its limit.
  - kind: solar
    attribute: transformer
    without: If the district has several transformers, the service does not curtail the solar plant.
  - kind: wind_turbine
    attribute: activePower
    age_max_s: 300
    without: The service curtails the wind turbine based only on the transformer's measured power.
  - kind: wind_turbine
    attribute: nominalPeakPowerGeneration
    without: The service does not curtail the wind turbine.
  - kind: wind_turbine
    attribute: powerLimit
    follows_within_s: 1800
    without: The service can tell only from the wind turbine's measured power whether the turbine keeps to its limit.
  - kind: wind_turbine
    attribute: transformer
    without: If the district has several transformers, the service does not curtail the wind turbine.
  - kind: electricity_price
    attribute: price
    # Prices may be hourly, and one report may be lost.
    age_max_s: 7500
    without: The service uses the city's price forecast. If there is none, it plans the batteries without regard to prices.
  - kind: electricity_price
    attribute: comingPrices
    without: The service expects the prices that are usual for each time of the week.
  - kind: electricity_price
    attribute: quarterPrices
    without: The service uses the hourly price for all four quarters of an hour.
  - kind: electricity_price
    attribute: co2Intensity
    age_max_s: 7200
    without: The service uses the city's CO2 forecast. If there is none, it plans the batteries without regard to CO2.
