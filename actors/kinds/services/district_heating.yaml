name: district_heating
title: {en: District heating}
class: service
description: Sets the lowest supply temperature that still serves every customer, uses the cheapest heat sources first, and finds installations that return their water too warm.
source: supply temperature control by the network's critical point
headline: 'supplies {power} of heat'
attributes:
  - number: 10
    name: power
    title: {en: Heat output}
    type: number
    unit: KWT
    minimum: 0
  - number: 11
    name: badInstallations
    title: {en: Installations with poor cooling}
    type: integer
    minimum: 0
    description: These customer installations return their water too warm. The worst ten have work orders.
  - number: 12
    name: fallback
    title: {en: Fallback}
    type: text
    description: This text says which readings are missing, and what the service does without them. It is empty if none are missing.
  - number: 20
    name: customerTemperature
    title: {en: Minimum temperature at customers}
    type: number
    unit: CEL
    minimum: 55
    maximum: 80
    writable: true
    description: The supply water must be at least this warm when it reaches each customer.
  - number: 21
    name: fallbackTemperature
    title: {en: Fallback supply temperature}
    type: number
    unit: CEL
    minimum: 60
    maximum: 95
    writable: true
    description: The plant supplies water at this temperature while no customer's meter reports. One degree is added for each degree of frost.
  - number: 22
    name: supplyTemperatureMax
    title: {en: Highest supply temperature}
    type: number
    unit: CEL
    minimum: 60
    maximum: 95
    writable: true
    description: The network's pipes may carry water of at most this temperature. The service sets no higher supply, even if customers are then too cold.
  - number: 190
    name: completeness
    title: {en: Heat meters with valid data}
    type: number
    unit: P1
reasons:
  customers:
    en: Aims at {supply} °C, since the water loses about {loss} K on its way to the coldest customer, who must get {promised} °C.
  pumps:
    en: Aims at {supply} °C, since colder water would need more than the {flow} m³/h that the pumps are planned with.
  heat_curve:
    en: Aims at {supply} °C by a heat curve for {outdoor} °C outdoors, since no customer reports.
  lacks_readings:
    en: The supply only rises, when customers ask, since the plant lacks readings. The coldest customer gets {coldest} °C.
  no_demand:
    en: Keeps {supply} °C, since no customer draws heat.
  unknown_setpoint:
    en: Keeps its own supply temperature, since its set point is unknown.
  other_plant:
    en: Is not steered, since the service steers only {plant:name} in this district.
  merit_order:
    en: May give {power} kW as number {rank} by cost, of a demand of {demand} kW that may rise by half.
  not_needed:
    en: Gives nothing, since cheaper sources heat the water as far as it could.
  unlimited:
    en: May give all that it can, since the plant's readings are missing or not trusted, or its supply has been too cold.
  unavailable:
    en: Gets no set point, since it has no power available.
safe_state:
  fallbackTemperature: 75
texts:
  supply_frozen:
    en: has a frozen `supplyTemperature`, which does not follow its set point
  supply_too_high:
    en: has a `supplyTemperature` far above its set point
  customers_too_warm:
    en: has customers whose `forwardTemperature` is above what it has supplied
  not_limited:
    en: its sources are not limited, since {cause:text}
  demand_unknown:
    en: the plant's demand is unknown
  supply_fell:
    en: the supply fell below its set point
  supply_not_trusted:
    en: the supply temperature is not trusted
  no_power:
    en: gives no `power`, so dearer sources take its load
  poor_cooling:
    en: Its return is {excess:0} K warmer than is usual here. Check its valves and its heat exchanger.
  too_many_orders:
    en: only the worst {most} of {all} bad installations get a work order
  too_many_plants:
    en: it steers only {plant:name} of {all} plants; divide the district
  no_setpoint:
    en: keeps its own supply temperature, since its `supplySetpoint` is unknown
  lacks_readings:
    en: lacks readings, so its supply only rises when customers ask
  too_cold:
    en: '{meter:name} is ignored, since its `forwardTemperature` is {gap:0} K below that of all other customers; check its meter and its service pipe'
  heat_curve:
    en: follows a heat curve, since its customers are silent
  as_in_frost:
    en: runs as in frost, since its customers are silent
  with_meters:
    en: '{how:text} ({meters:name})'
inputs:
  - kind: heat_plant
    attribute: supplySetpoint
    age_max_s: 1800
    follows_within_s: 3600
    without: The service does not start to control the supply temperature, and does not limit the heat sources.
  - kind: heat_plant
    attribute: supplyTemperature
    age_max_s: 1800
    without: The service raises the supply temperature only when customers' meters call for it, and does not limit the heat sources.
  - kind: heat_plant
    attribute: returnTemperature
    age_max_s: 1800
    without: The service raises the supply temperature only when customers' meters call for it, and does not limit the heat sources.
  - kind: heat_plant
    attribute: flow
    age_max_s: 1800
    without: The service raises the supply temperature only when customers' meters call for it.
  - kind: heat_plant
    attribute: power
    age_max_s: 1800
    without: The service raises the supply temperature only when customers' meters call for it.
  - kind: heat_plant
    attribute: flowMax
    without: The service assumes that the plant's pumps can deliver any flow that is needed.
  - kind: heat_source
    attribute: availablePower
    required: true
    age_max_s: 5400
    without: The heat source gets no set point, and follows its local control.
  - kind: heat_source
    attribute: power
    age_max_s: 5400
    without: The service notices that a heat source has tripped only when the supply temperature falls.
  - kind: heat_source
    attribute: cost
    without: The service uses this heat source only after all others.
  - kind: heat_source
    attribute: temperatureMax
    without: The service assumes that the heat source can reach any supply temperature.
  - kind: heat_meter
    attribute: forwardTemperature
    # Radio meters lose several hourly reports in a row. The service itself uses only those of the last 90 minutes.
    age_max_s: 21600
    without: The service sets the supply temperature by the other customers' meters, or by a heat curve if no meter reports. It already does so when the reading is more than 90 minutes old.
  - kind: heat_meter
    attribute: flow
    age_max_s: 21600
    without: The service assumes that the customer is drawing heat.
  - kind: heat_meter
    attribute: returnTemperature
    age_max_s: 21600
    without: The service does not check whether the installation returns its water too warm.
  - kind: weather
    attribute: temperature
    age_max_s: 21600
    without: The heat curve assumes an outdoor temperature of -10 °C.
  - kind: district_heating
    attribute: customerTemperature
    setting: true
    required: true
    releases: [heat_plant, heat_source]
    without: The plant and its heat sources follow their local control.
  - kind: district_heating
    attribute: supplyTemperatureMax
    setting: true
    required: true
    releases: [heat_plant, heat_source]
    without: The plant and its heat sources follow their local control.
