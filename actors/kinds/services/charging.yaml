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
    description: Since the service began.
  - number: 11
    name: averagePrice
    title: {en: Average price}
    type: number
    description: Average price of the energy charged, EUR/MWh.
  - number: 12
    name: power
    title: {en: Charging power}
    type: number
    unit: KWT
    minimum: 0
    description: Drawn by all chargers now.
  - number: 13
    name: waitingCars
    title: {en: Waiting cars}
    type: integer
    minimum: 0
    description: Cars that will be charged later.
  - number: 14
    name: pausedWhenReleased
    title: {en: Chargers paused when released}
    type: integer
    minimum: 0
    description: Chargers whose safe state is 0, since the connection cannot give all of them their lowest power.
  - number: 25
    name: energyLacking
    title: {en: Energy lacking at departure}
    type: number
    unit: KWH
    summary: mean
    minimum: 0
    description: What the cars that left last still needed, on average. Only cars that state their need count.
  - number: 20
    name: connectionLimit
    title: {en: Connection limit}
    type: number
    unit: KWT
    minimum: 0
    writable: true
    description: Power that the district's chargers may draw together. Local solar power is added to it.
  - number: 21
    name: budget
    title: {en: Power budget}
    type: number
    unit: KWT
    minimum: 0
    writable: true
    description: The district's share of the city's limit, including solar power. If it is not set, the city imposes no limit.
  - number: 22
    name: transformerLimit
    title: {en: Transformer headroom}
    type: number
    unit: KWT
    minimum: 0
    writable: true
    description: What the transformer has left for the chargers; the service grid sets it.
  - number: 23
    name: urgentPower
    title: {en: Urgent demand}
    type: number
    unit: KWT
    minimum: 0
    description: What the cars that cannot wait would draw; the service grid gives it before heat pumps that can wait.
  - number: 24
    name: earlyDepartureRisk
    title: {en: Risk of an early departure}
    type: number
    unit: P1
    minimum: 0
    maximum: 50
    writable: true
    description: Above 0, a car that names no departure may wait as if it left as early as this share of its charger's cars did.
  - number: 100
    name: gain
    title: {en: Charging moved to cheaper times}
    type: number
    unit: KWH
    description: Energy that cost less than it would have with equal shares, minus energy that cost more.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why the service charging_budget has given the district its budget.
  - number: 190
    name: completeness
    title: {en: Chargers with sound data}
    type: number
    unit: P1
reasons:
  baseline_equal_shares:
    en: charging all cars at once with equal shares of {limit} kW, or of what their transformer and the district's limits leave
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
  connectionLimit: 100
  earlyDepartureRisk: 0
texts:
  solar_frozen:
    en: has reported the same `activePower` for 15 min, so chargers do not get it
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
    without: The charger gets its safe state, and that power is reserved for it.
  - kind: ev_charger
    attribute: powerActiveImport
    age_max_s: 1200
    without: A charger that exceeds its limit is not noticed.
  - kind: ev_charger
    attribute: chargingLimit
    follows_within_s: 1800
    # A charger may round its limit down to whole amperes: 1 A on three phases.
    rounds_down_by: 690
    without: Power that a car does not take is not given to others.
  - kind: ev_charger
    attribute: limitExpires
    without: A paused charger that is silent is assumed to stay paused.
  - kind: ev_charger
    attribute: powerRating
    without: The charger gets at most 3.68 kW, or its lowest power if that is higher.
  - kind: ev_charger
    attribute: powerMin
    without: The lowest limit is 4.14 kW, or 1.38 kW for a charger that is rated below 4.14 kW.
  - kind: ev_charger
    attribute: energyNeeded
    without: The car is assumed to need 10 kWh more.
  - kind: ev_charger
    attribute: departureTime
    without: The car charges at once with an equal share, unless `earlyDepartureRisk` lets it wait.
  - kind: ev_charger
    attribute: transformer
    without: The charger shares `connectionLimit`.
  - kind: transformer
    attribute: powerRating
    without: Its chargers share `connectionLimit`.
  - kind: transformer
    attribute: activePower
    age_max_s: 1200
    without: Its other load counts as the highest of the last weeks, or as 0 if it was never measured.
  - kind: solar
    attribute: activePower
    age_max_s: 900
    without: The plant adds nothing to the connection limit.
  - kind: solar
    attribute: nominalPeakPowerGeneration
    without: Any power that the plant reports by day is believed, and no car waits for its power.
  - kind: electricity_price
    attribute: price
    # Prices may be hourly, and one report may be lost.
    age_max_s: 7500
    without: The city's forecast is used, and without it no car waits for a cheaper hour.
  - kind: electricity_price
    attribute: comingPrices
    without: The usual prices of the week are expected.
  - kind: electricity_price
    attribute: quarterPrices
    without: Each quarter hour has the price of its hour.
  - kind: electricity_price
    attribute: co2Intensity
    age_max_s: 7500
    without: The city's forecast gives the intensity. Without that, no CO2 is counted.
