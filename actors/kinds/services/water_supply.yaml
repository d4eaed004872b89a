name: water_supply
title: {en: Water supply, da: Vandforsyning}
class: service
description: Fills each tank in the cheapest hours that keep its level within its band.
source: dynamic programming over time and level
headline: 'stores {waterStored} of drinking water'
baseline: {en: level switches that ignore the price, da: niveaustyring uden hensyn til elprisen}
attributes:
  - number: 10
    name: waterStored
    title: {en: Water stored, da: Vandbeholdning}
    type: number
    unit: MTQ
    minimum: 0
  - number: 11
    name: fallback
    title: {en: Fallback, da: Nøddrift}
    type: text
    description: How it handles missing readings; empty if none are missing.
  - number: 20
    name: pressureMin
    title: {en: Minimum pressure, da: Mindste tryk}
    type: number
    unit: BAR
    minimum: 0
    maximum: 8
    writable: true
    description: If a gauge reads less than this, one more pump of its tank runs, whatever the price.
  - number: 100
    name: gain
    title: {en: Electricity moved out of expensive hours, da: El flyttet væk fra dyre timer}
    type: number
    unit: KWH
    description: From a model of each tank with the same use and level switches. An hour is expensive if it is above the mean of a day.
reasons:
  band:
    en: Is kept between {minimum} and {maximum} %, with up to {pumps} of its pumps at a time.
    da: Holdes mellem {minimum} og {maximum} % med op til {pumps} af sine pumper ad gangen.
  no_pump:
    en: Is not controlled, since no pump names it as its tank.
    da: Styres ikke, da ingen pumpe har den som sin beholder.
  no_tank:
    en: Follows its own switches, since it has no tank.
    da: Følger sin egen niveaustyring, da den ikke har en beholder.
  tank_fault:
    en: Follows its own switches, since the level of {tank:name} is implausible or keeps falling.
    da: Følger sin egen niveaustyring, da niveauet i {tank:name} er usandsynligt eller bliver ved med at falde.
  full:
    en: Off, since the tank has reached its maximum of {maximum} %.
    da: Stoppet, da beholderen har nået sit højeste niveau på {maximum} %.
  emergency:
    en: Runs at any price, since the tank is below {level} %.
    da: Kører uanset prisen, da beholderen er under {level} %.
  low_pressure:
    en: Runs at any price, since a gauge reads less than {pressure:1} bar.
    da: Kører uanset prisen, da en måler viser under {pressure:1} bar.
  trial:
    en: Runs so that the service learns the flow and power of {pumps} running pump(s).
    da: Kører, så tjenesten kan lære flow og effekt med {pumps} pumpe(r) i drift.
  cheap:
    en: Runs at {price} EUR/MWh, since the mean of the next 24 hours is {mean} EUR/MWh.
    da: Kører ved {price} EUR/MWh, da gennemsnittet for de næste 24 timer er {mean} EUR/MWh.
  needed:
    en: Runs at {price} EUR/MWh, since cheaper hours are not enough to keep the tank above {minimum} %.
    da: Kører ved {price} EUR/MWh, da de billigere timer ikke rækker til at holde beholderen over {minimum} %.
  runs_without_prices:
    en: Runs to keep the tank above {minimum} %. No prices are known.
    da: Kører for at holde beholderen over {minimum} %. Der kendes ingen priser.
  waits:
    en: Off at {price} EUR/MWh, since the water lasts until its start at {start:time}, at {later} EUR/MWh.
    da: Stoppet ved {price} EUR/MWh, da vandet rækker til pumpens start kl. {start:time} ved {later} EUR/MWh.
  waits_without_prices:
    en: Off, since the water lasts until its start at {start:time}. No prices are known.
    da: Stoppet, da vandet rækker til pumpens start kl. {start:time}. Der kendes ingen priser.
  not_planned:
    en: Off, since the plan for the next 24 hours does not need it.
    da: Stoppet, da planen for de næste 24 timer ikke har brug for den.
  standby:
    en: Stands by, since it is the turn of {duty:name}.
    da: Står standby, da turen er kommet til {duty:name}.
  limited:
    en: Off, since at most {pumps} of the tank's pumps may run together.
    da: Stoppet, da højst {pumps} af beholderens pumper må køre samtidig.
safe_state:
  pressureMin: 2
inputs:
  - kind: water_tank
    attribute: level
    required: true
    age_max_s: 1200
    releases: [water_pump.tank]
    without: The tank's pumps follow their own switches.
  - kind: water_tank
    attribute: capacity
    required: true
    releases: [water_pump.tank]
    without: The tank's pumps follow their own switches.
  - kind: water_tank
    attribute: levelMin
    without: The tank is kept above 50 %.
  - kind: water_tank
    attribute: levelMax
    without: The tank is filled to 99 %.
  - kind: water_tank
    attribute: pumpsMax
    without: All of the tank's pumps may run together.
  - kind: water_pump
    attribute: tank
    without: The pump is not controlled.
  # A pump at rest may report only on change. The service itself leaves out a silent one that should run.
  - kind: water_pump
    attribute: running
    required: true
    # Counted from the decision after the order.
    follows_within_s: 300
    without: The pump follows its own switches, and the next one takes its place.
  - kind: water_pump
    attribute: flow
    required: true
    alternative: [ratedFlow]
    without: Unless it has a `ratedFlow`, the pump follows its own switches, and the next one takes its place.
  - kind: water_pump
    attribute: ratedFlow
    without: The pump must report its `flow`.
  - kind: water_pump
    attribute: activePower
    without: The pump counts with 0.3 kWh for a cubic metre.
  - kind: water_pump
    attribute: startOrder
    without: Pumps start in the order of their names, and do not take turns.
  - kind: water_pump
    attribute: tariff
    without: The district's price applies.
  - kind: water_gauge
    attribute: pressure
    age_max_s: 2100
    without: Low pressure at the gauge starts no pump.
  - kind: water_gauge
    attribute: tank
    without: Low pressure at the gauge starts no pump.
  - kind: electricity_price
    attribute: price
    age_max_s: 7500
    without: The city's forecast applies, or else all hours cost the same.
  - kind: electricity_price
    attribute: comingPrices
    without: The usual prices of the week apply.
  - kind: electricity_price
    attribute: co2Intensity
    age_max_s: 7500
    without: The city's forecast gives the intensity. Without that, no CO2 is counted.
