name: charging
title: {en: Smart charging}
class: service
description: Keeps a district's chargers below the limit of their connection, charges when energy is cheap or the sun shines, and has each car ready when it leaves.
source: OCPP 2.1 smart charging in spirit
headline: 'has moved {gain} of charging to cheaper times'
baseline: {en: charging all cars at once with equal shares of their connection}
rough: true
attributes:
  - number: 10
    name: energyCharged
    title: {en: Energy charged}
    type: number
    unit: KWH
    summary: counter
    minimum: 0
    description: This is the total of all chargers in the district since the service began.
  - number: 11
    name: averagePrice
    title: {en: Average price}
    type: number
    description: This is what the charged energy has cost, in EUR/MWh.
  - number: 12
    name: power
    title: {en: Charging power}
    type: number
    unit: KWT
    minimum: 0
    description: The district's chargers together draw this power now.
  - number: 13
    name: waitingCars
    title: {en: Waiting cars}
    type: integer
    minimum: 0
    description: These cars are plugged in, and will be charged later.
  - number: 14
    name: pausedWhenReleased
    title: {en: Chargers paused when released}
    type: integer
    minimum: 0
    description: These chargers would pause if the service stopped controlling them. Their safe state is 0, because the connection cannot give every charger its minimum power.
  - number: 25
    name: energyLacking
    title: {en: Energy lacking at departure}
    type: number
    unit: KWH
    summary: mean
    minimum: 0
    description: The cars that left most recently still needed this much energy, on average. Only cars that state how much they need are counted.
  - number: 26
    name: demand
    title: {en: Demand}
    type: number
    unit: KWT
    minimum: 0
    description: The cars that need energy could draw this power if only their chargers and connections limited them. The service `charging_budget` divides the city's budget by it.
  - number: 20
    name: connectionLimit
    title: {en: Connection limit}
    type: number
    unit: KWT
    minimum: 0
    writable: true
    description: The district's chargers may draw this much power together, plus the solar power that is produced in the district.
  - number: 21
    name: budget
    title: {en: Power budget}
    type: number
    unit: KWT
    minimum: 0
    writable: true
    description: The district's chargers may draw at most this much power, including solar power. The service `charging_budget` sets the value when it divides a city-wide limit among the districts. Without a value, no such limit applies.
  - number: 22
    name: transformerLimit
    title: {en: Transformer headroom}
    type: number
    unit: KWT
    minimum: 0
    writable: true
    description: The transformer has this much power left for the chargers. The service `grid` sets the value.
  - number: 23
    name: urgentPower
    title: {en: Urgent demand}
    type: number
    unit: KWT
    minimum: 0
    description: The cars that cannot wait would draw this power. The service `grid` supplies these cars before the heat pumps that can wait.
  - number: 24
    name: earlyDepartureRisk
    title: {en: Risk of an early departure}
    type: number
    unit: P1
    minimum: 0
    maximum: 50
    writable: true
    description: With 0, a car that states no departure time charges at once. With a higher value, it may wait, and the service estimates its departure from earlier cars at the same charger. With 10, for example, only 10 % of those cars left earlier than the estimate.
  - number: 100
    name: gain
    title: {en: Charging moved to cheaper times}
    type: number
    unit: KWH
    description: This is the energy that cost less than if all cars had charged at once with equal shares of the power, minus the energy that cost more.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: This text explains why the service `charging_budget` has given the district its present budget.
  - number: 190
    name: completeness
    title: {en: Chargers with valid data}
    type: number
    unit: P1
reasons:
  baseline_equal_shares:
    en: charging all cars at once with equal shares of {limit} kW, or of what their transformer and the district's limits leave
  baseline_transformer_shares:
    en: charging all cars at once with equal shares of what their transformer and the district's limits leave
  trial:
    en: Charges at once with an equal share of {power:1} kW, since a trial runs the previous control in this block.
  shares:
    en: Charges with an equal share of {power:1} kW, since more cars want this cheap time than the connection can supply.
  urgent:
    en: Charges with up to {power:1} kW, since the car has little time to spare before it leaves at {departure:time}.
  cheap:
    en: Charges with up to {power:1} kW at {price} EUR/MWh, since too little cheaper power is left before {departure:time}.
  sun:
    en: Charges with up to {power:1} kW, using solar power that would earn only {price} EUR/MWh if it were exported.
  at_once:
    en: Charges at once with up to {power:1} kW, since no prices are known or a faulty charger may need the power later.
  cheaper:
    en: Waits until {start:time} for {price} EUR/MWh instead of {current} EUR/MWh. The car leaves at {departure:time}.
  usually_stays:
    en: Waits until {start:time} for {price} EUR/MWh instead of {current} EUR/MWh. Cars here seldom leave before {departure:time}.
  connection_full:
    en: Waits, since more urgent cars or other loads take all the power. The car is expected to leave at {departure:time}.
  unknown_departure:
    en: Charges at once with up to {power:1} kW, since the car may leave at any time.
  turn:
    en: Waits for its turn, since there is too little power to charge all cars at once.
  free:
    en: No car needs energy. The next one can start with {power:1} kW.
  free_paused:
    en: No car needs energy. No power is kept for the next one, which waits for the next decision.
  overridden:
    en: '{power} kW are reserved for it, since an operator or an emergency has set its limit.'
  unconfirmed:
    en: '{power} kW are reserved for it, since it is silent or has not followed its limit yet.'
safe_state:
  earlyDepartureRisk: 0
texts:
  solar_frozen:
    en: has reported the same `activePower` for 15 min, so chargers do not get it
  solar_in_the_dark:
    en: has reported `activePower` in the dark, so chargers do not get it
  no_limit:
    en: is not controlled, since the district lacks its `transformer`, or its `powerRating`, and has no `connectionLimit`
  silent_with_car:
    en: has a car, but reports neither `chargingState` nor `powerActiveImport` any more
  exceeds_limit:
    en: draws more than its `chargingLimit`, so the other chargers get less
  silent:
    en: is silent, so it gets its safe state
  no_transformer:
    en: 'shares `connectionLimit`: the district lacks its `transformer`, or its `powerRating`'
  low_rating:
    en: '{charger:name} cannot charge, since its `powerRating` is below its lowest power: write it in watts, such as 11000 (chargers affected: {count})'
  no_prices:
    en: no electricity prices are known, so no car waits for a cheaper hour
inputs:
  - kind: ev_charger
    attribute: chargingState
    # Chargers may report it only when it changes.
    required: true
    without: The charger gets the power limit of its safe state, and that power is reserved for it.
  - kind: ev_charger
    attribute: powerActiveImport
    age_max_s: 1200
    without: The service cannot notice that a charger exceeds its power limit.
  - kind: ev_charger
    attribute: chargingLimit
    follows_within_s: 1800
    # A charger may round its limit down to whole amperes: 1 A on three phases.
    rounds_down_by: 690
    without: If a car draws less power than it may, the service does not give the rest to other cars.
  - kind: ev_charger
    attribute: limitExpires
    without: If a paused charger stops reporting, the service assumes that it stays paused.
  - kind: ev_charger
    attribute: powerRating
    without: The charger gets at most 4.14 kW. If it has a `powerMin`, it gets at most that or 3.68 kW, whichever is higher.
  - kind: ev_charger
    attribute: powerMin
    without: The service assumes that the charger needs at least 4.14 kW to work, or 1.38 kW if it is rated below 4.14 kW.
  - kind: ev_charger
    attribute: energyNeeded
    without: The service assumes that the car needs another 10 kWh.
  - kind: ev_charger
    attribute: departureTime
    without: The car charges at once with an equal share of the power, unless the setting `earlyDepartureRisk` lets it wait.
  - kind: ev_charger
    attribute: transformer
    without: The charger is one of those that share the power in the setting `connectionLimit`.
  - kind: transformer
    attribute: powerRating
    without: The transformer's chargers are among those that share the power in the setting `connectionLimit`.
  - kind: transformer
    attribute: activePower
    age_max_s: 1200
    without: The service assumes that the transformer's other consumers draw their highest load of the last weeks, or nothing if their load was never measured.
  - kind: solar
    attribute: activePower
    age_max_s: 900
    without: The solar plant's power is not added to the connection limit.
  - kind: solar
    attribute: nominalPeakPowerGeneration
    without: The service accepts any power that the solar plant reports by day, and no car waits for that plant's power.
  - kind: electricity_price
    attribute: price
    # Prices may be hourly, and one report may be lost.
    age_max_s: 7500
    without: The service uses the city's price forecast. If there is none, no car waits for a cheaper hour.
  - kind: electricity_price
    attribute: comingPrices
    without: The service expects the prices that are usual for each time of the week.
  - kind: electricity_price
    attribute: quarterPrices
    without: The service uses the hourly price for all four quarters of an hour.
  - kind: electricity_price
    attribute: co2Intensity
    age_max_s: 7500
    without: The service takes the CO2 intensity of electricity from the city's forecast. If there is none, it counts no CO2 savings.
  - kind: charging
    attribute: connectionLimit
    setting: true
    required: true
    releases: [ev_charger]
    alternative: [transformer]
    without: The service does not limit the chargers that name no `transformer`, so they may draw their full power.
