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
    description_in:
      da: Viser en måler mindre end dette, starter endnu en pumpe til dens beholder, uanset prisen.
  - number: 100
    name: gain
    title: {en: Electricity moved out of expensive hours, da: El flyttet væk fra dyre timer}
    type: number
    unit: KWH
    description: From a model of each tank with the same use and level switches. An hour is expensive if it is above the mean of a day.
    description_in:
      da: Ud fra en model af hver beholder med samme forbrug og niveaustyring. En time er dyr, hvis prisen ligger over døgnets gennemsnit.
  - number: 190
    name: completeness
    title: {en: Tanks with sound data, da: Beholdere med gyldige data}
    type: number
    unit: P1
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
texts:
  no_pump:
    en: 'has no pump: set `tank` of its pumps'
    da: 'har ingen pumpe: angiv `tank` på dens pumper'
  no_tank:
    en: is not controlled, since its `tank` names no tank
    da: styres ikke, da den ikke er knyttet til en beholder
  learnt:
    en: has learnt the demand and the first pump of {learnt} of {all} tanks
    da: har lært forbruget og den første pumpe at kende for {learnt} af {all} beholdere
  tank_left_out:
    en: '{fault:text}, so its pumps follow their own switches'
    da: '{fault:text}, så dens pumper følger deres egen styring'
  no_answer:
    en: does not answer its order, and is left to its own switches
    da: reagerer ikke på sin ordre og er overladt til sin egen styring
  no_flow_reported:
    en: should run but reports no `flow`, and is left to its own switches
    da: burde køre, men melder intet flow og er overladt til sin egen styring
  runs_dry:
    en: runs without `flow`, and is left to its own switches
    da: kører uden flow og er overladt til sin egen styring
  only_running:
    en: reports `running`, but neither flow nor power
    da: melder drift, men hverken flow eller effekt
  silent_at_rest:
    en: is at rest, and no longer reports its `flow`
    da: står stille og melder ikke længere sit flow
  rated_flow:
    en: counts with its `ratedFlow`, since its `flow` has failed
    da: indgår med sit nominelle flow, da flowmålingen har svigtet
  level_frozen:
    en: has a frozen `level`
    da: har en fastlåst niveaumåling
  keeps_falling:
    en: keeps falling with as many pumps as `pumpsMax` allows
    da: tømmes fortsat, selv om alle tilladte pumper kører
  level_jumped:
    en: has a `level` that has jumped
    da: har et spring i niveaumålingen
inputs:
  - kind: water_tank
    attribute: level
    required: true
    age_max_s: 1200
    releases: [water_pump.tank]
    without: The tank's pumps follow their own switches.
    without_in:
      da: Beholderens pumper følger deres egen styring.
  - kind: water_tank
    attribute: capacity
    required: true
    releases: [water_pump.tank]
    without: The tank's pumps follow their own switches.
    without_in:
      da: Beholderens pumper følger deres egen styring.
  - kind: water_tank
    attribute: levelMin
    without: The tank is kept above 50 %.
    without_in:
      da: Beholderen holdes over 50 %.
  - kind: water_tank
    attribute: levelMax
    without: The tank is filled to 99 %.
    without_in:
      da: Beholderen fyldes til 99 %.
  - kind: water_tank
    attribute: pumpsMax
    without: All of the tank's pumps may run together.
    without_in:
      da: Alle beholderens pumper må køre samtidig.
  - kind: water_pump
    attribute: tank
    without: The pump is not controlled.
    without_in:
      da: Pumpen styres ikke.
  # A pump at rest may report only on change. The service itself leaves out a silent one that should run.
  - kind: water_pump
    attribute: running
    required: true
    # Counted from the decision after the order.
    follows_within_s: 300
    without: The pump follows its own switches, and the next one takes its place.
    without_in:
      da: Pumpen følger sin egen styring, og den næste tager over.
  - kind: water_pump
    attribute: flow
    required: true
    alternative: [ratedFlow]
    without: Unless it has a `ratedFlow`, the pump follows its own switches, and the next one takes its place.
    without_in:
      da: Medmindre `ratedFlow` er angivet, følger pumpen sin egen styring, og den næste tager over.
  - kind: water_pump
    attribute: ratedFlow
    without: The pump must report its `flow`.
    without_in:
      da: Pumpen skal melde sit flow.
  - kind: water_pump
    attribute: activePower
    without: The pump counts with 0.3 kWh for a cubic metre.
    without_in:
      da: Pumpen antages at bruge 0,3 kWh pr. kubikmeter.
  - kind: water_pump
    attribute: startOrder
    without: Pumps start in the order of their names, and do not take turns.
    without_in:
      da: Pumperne starter i navnerækkefølge og skiftes ikke til at køre.
  - kind: water_pump
    attribute: tariff
    without: The district's price applies.
    without_in:
      da: Distriktets pris gælder.
  - kind: water_gauge
    attribute: pressure
    age_max_s: 2100
    without: Low pressure at the gauge starts no pump.
    without_in:
      da: Lavt tryk ved måleren starter ingen pumpe.
  - kind: water_gauge
    attribute: tank
    without: Low pressure at the gauge starts no pump.
    without_in:
      da: Lavt tryk ved måleren starter ingen pumpe.
  - kind: electricity_price
    attribute: price
    age_max_s: 7500
    without: The city's forecast applies, or else all hours cost the same.
    without_in:
      da: Byens prognose gælder, ellers koster alle timer det samme.
  - kind: electricity_price
    attribute: comingPrices
    without: The usual prices of the week apply.
    without_in:
      da: Ugens sædvanlige priser gælder.
  - kind: electricity_price
    attribute: co2Intensity
    age_max_s: 7500
    without: The city's forecast gives the intensity. Without that, no CO2 is counted.
    without_in:
      da: Udledningen hentes fra byens prognose. Uden den opgøres CO2 ikke.
