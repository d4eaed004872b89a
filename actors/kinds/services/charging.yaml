name: charging
title: {en: Smart charging, da: Intelligent opladning}
class: service
description: Keeps a district's chargers below the limit of their connection, charges when energy is cheap or the sun shines, and has each car ready when it leaves.
source: OCPP 2.1 smart charging in spirit
headline: 'delivered {energyCharged} to cars'
attributes:
  - number: 10
    name: energyCharged
    title: {en: Energy charged, da: Opladet energi}
    type: number
    unit: KWH
    summary: counter
    minimum: 0
    description: Since the service began.
  - number: 11
    name: averagePrice
    title: {en: Average price, da: Gennemsnitspris}
    type: number
    description: Average price of the energy charged, EUR/MWh.
  - number: 12
    name: power
    title: {en: Charging power, da: Ladeeffekt}
    type: number
    unit: KWT
    minimum: 0
    description: Drawn by all chargers now.
  - number: 13
    name: waitingCars
    title: {en: Waiting cars, da: Ventende biler}
    type: integer
    minimum: 0
    description: Cars that will be charged later.
  - number: 14
    name: pausedWhenReleased
    title: {en: Chargers paused when released, da: Ladestandere på pause uden styring}
    type: integer
    minimum: 0
    description: Chargers whose safe state is 0, since the connection cannot give all of them their lowest power.
  - number: 20
    name: connectionLimit
    title: {en: Connection limit, da: Leveringsomfang}
    type: number
    unit: KWT
    minimum: 0
    writable: true
    description: Power that the district's chargers may draw together. Local solar power is added to it.
  - number: 21
    name: budget
    title: {en: Power budget, da: Effektbudget}
    type: number
    unit: KWT
    minimum: 0
    writable: true
    description: The district's share of the city's limit, including solar power. If it is not set, the city imposes no limit.
  - number: 22
    name: transformerLimit
    title: {en: Transformer headroom, da: Ledig transformerkapacitet}
    type: number
    unit: KWT
    minimum: 0
    writable: true
    description: What the transformer has left for the chargers; the service grid sets it.
  - number: 23
    name: urgentPower
    title: {en: Urgent demand, da: Akut effektbehov}
    type: number
    unit: KWT
    minimum: 0
    description: What the cars that cannot wait would draw; the service grid gives it before heat pumps that can wait.
safe_state:
  connectionLimit: 100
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
    attribute: powerRating
    without: The charger gets at most 3.68 kW, or its lowest power if that is higher.
  - kind: ev_charger
    attribute: powerMin
    without: The lowest limit is 4.14 kW, or 1.38 kW for a charger that is rated at 7.4 kW or less.
  - kind: ev_charger
    attribute: energyNeeded
    without: The car is assumed to need 10 kWh more.
  - kind: ev_charger
    attribute: departureTime
    without: The car does not wait for cheaper hours.
  - kind: solar
    attribute: activePower
    age_max_s: 900
    without: The plant adds nothing to the connection limit.
  - kind: solar
    attribute: nominalPeakPowerGeneration
    without: Any power that the plant reports by day is believed.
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
