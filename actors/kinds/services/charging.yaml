name: charging
title: {en: Smart charging, da: Intelligent opladning}
class: service
description: Keeps a district's chargers below the limit of their connection, charges when energy is cheap or the sun shines, and has each car ready when it leaves.
source: OCPP 2.1 smart charging in spirit
headline: 'delivered {energyCharged} to cars'
baseline: {en: charging each car at once with full power, da: straks at lade hver bil med fuld effekt}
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
    description_in:
      da: Den effekt, som distriktets ladestandere tilsammen må trække. Lokal solstrøm lægges oveni.
  - number: 21
    name: budget
    title: {en: Power budget, da: Effektbudget}
    type: number
    unit: KWT
    minimum: 0
    writable: true
    description: The district's share of the city's limit, including solar power. If it is not set, the city imposes no limit.
    description_in:
      da: Distriktets andel af byens grænse, inklusive solstrøm. Er den ikke angivet, sætter byen ingen grænse.
  - number: 22
    name: transformerLimit
    title: {en: Transformer headroom, da: Ledig transformerkapacitet}
    type: number
    unit: KWT
    minimum: 0
    writable: true
    description: What the transformer has left for the chargers; the service grid sets it.
    description_in:
      da: Det, transformeren har tilovers til ladestanderne. Sættes af tjenesten, der balancerer elnettet.
  - number: 23
    name: urgentPower
    title: {en: Urgent demand, da: Akut effektbehov}
    type: number
    unit: KWT
    minimum: 0
    description: What the cars that cannot wait would draw; the service grid gives it before heat pumps that can wait.
  - number: 24
    name: earlyDepartureRisk
    title: {en: Risk of an early departure, da: Risiko for tidlig afgang}
    type: number
    unit: P1
    minimum: 0
    maximum: 50
    writable: true
    description: Above 0, a car that names no departure may wait as if it left as early as this share of its charger's cars did.
    description_in:
      da: Over 0 må en bil uden angivet afgangstid vente, som om den kørte lige så tidligt som denne andel af ladestanderens hidtidige biler.
  - number: 100
    name: gain
    title: {en: Charging moved to cheaper times, da: Opladning flyttet til billigere tidspunkter}
    type: number
    unit: KWH
    description: Energy that cost less than it would have without the car's delay, minus energy that cost more.
    description_in:
      da: Energi, der blev billigere, fordi bilen ventede, minus energi, der blev dyrere.
  - number: 200
    name: reason
    title: {en: Reason, da: Begrundelse}
    type: text
    derived: true
    description: Why the service charging_budget has given the district its budget.
  - number: 190
    name: completeness
    title: {en: Chargers with sound data, da: Ladere med gyldige data}
    type: number
    unit: P1
reasons:
  urgent:
    en: Charges with up to {power:1} kW, since the car has little time to spare before it leaves at {departure:time}.
    da: Lader med op til {power:1} kW, da bilen kun har lidt tid tilovers før afgang kl. {departure:time}.
  cheap:
    en: Charges with up to {power:1} kW at {price} EUR/MWh, since too little cheaper power is left before {departure:time}.
    da: Lader med op til {power:1} kW til {price} EUR/MWh, da der er for lidt billigere strøm tilbage før kl. {departure:time}.
  sun:
    en: Charges with up to {power:1} kW, using solar power that would earn only {price} EUR/MWh if it were exported.
    da: Lader med op til {power:1} kW og bruger solstrøm, som kun ville indbringe {price} EUR/MWh ved salg.
  at_once:
    en: Charges at once with up to {power:1} kW, since no prices are known or a faulty charger may need the power later.
    da: Lader straks med op til {power:1} kW, da priserne er ukendte, eller en defekt lader kan få brug for effekten senere.
  cheaper:
    en: Waits until {start:time} for {price} EUR/MWh instead of {current} EUR/MWh. The car leaves at {departure:time}.
    da: Venter til kl. {start:time} på {price} EUR/MWh i stedet for {current} EUR/MWh. Bilen kører kl. {departure:time}.
  usually_stays:
    en: Waits until {start:time} for {price} EUR/MWh instead of {current} EUR/MWh. Cars here seldom leave before {departure:time}.
    da: Venter til kl. {start:time} på {price} EUR/MWh i stedet for {current} EUR/MWh. Biler her kører sjældent før kl. {departure:time}.
  connection_full:
    en: Waits, since more urgent cars or other loads take all the power. The car is expected to leave at {departure:time}.
    da: Venter, da biler, der haster mere, eller andet forbrug tager al effekten. Bilen ventes at køre kl. {departure:time}.
  unknown_departure:
    en: Charges at once with up to {power:1} kW, since the car may leave at any time.
    da: Lader straks med op til {power:1} kW, da bilen kan køre når som helst.
  turn:
    en: Waits for its turn, since there is too little power to charge all cars at once.
    da: Venter på sin tur, da der er for lidt effekt til at lade alle biler på én gang.
  free:
    en: No car needs energy. The next one can start with {power:1} kW.
    da: Ingen bil mangler strøm. Den næste kan begynde med {power:1} kW.
  free_paused:
    en: No car needs energy. No power is kept for the next one, which waits for the next decision.
    da: Ingen bil mangler strøm. Der er ikke afsat effekt til den næste, som venter på næste beslutning.
  overridden:
    en: '{power} kW are reserved for it, since an operator or an emergency has set its limit.'
    da: Der er afsat {power} kW til den, da en operatør eller en nødsituation har sat dens grænse.
  unconfirmed:
    en: '{power} kW are reserved for it, since it is silent or has not followed its limit yet.'
    da: Der er afsat {power} kW til den, da den er tavs eller endnu ikke har fulgt sin grænse.
safe_state:
  connectionLimit: 100
  earlyDepartureRisk: 0
texts:
  solar_frozen:
    en: has reported the same `activePower` for 15 min, so chargers do not get it
    da: har meldt samme effekt i 15 min, så ladestanderne får den ikke tildelt
  silent_with_car:
    en: has a car, but reports neither `chargingState` nor `powerActiveImport` any more
    da: har en bil tilsluttet, men melder ikke længere ladetilstand eller effekt
  exceeds_limit:
    en: draws more than its `chargingLimit`, so the other chargers get less
    da: trækker mere end sin grænse, så de andre ladestandere får mindre
  silent:
    en: is silent, so it gets its safe state
    da: er tavs og sættes derfor i sikker tilstand
  no_transformer:
    en: 'shares `connectionLimit`: the district lacks its `transformer`, or its `powerRating`'
    da: 'deler `connectionLimit` med de andre: dens transformer findes ikke i distriktet eller mangler mærkeeffekt'
  low_rating:
    en: '{charger:name} cannot charge, since its `powerRating` is below its lowest power: write it in watts, such as 11000 (chargers affected: {count})'
    da: '{charger:name} kan ikke lade, da mærkeeffekten er under den mindste ladeeffekt: angiv den i watt, fx 11000 (berørte ladestandere: {count})'
  no_prices:
    en: no electricity prices are known, so no car waits for a cheaper hour
    da: elpriserne kendes ikke, så ingen biler venter på en billigere time
inputs:
  - kind: ev_charger
    attribute: chargingState
    # Chargers may report it only when it changes.
    required: true
    without: The charger gets its safe state, and that power is reserved for it.
    without_in:
      da: Ladestanderen sættes i sikker tilstand, og den effekt reserveres til den.
  - kind: ev_charger
    attribute: powerActiveImport
    age_max_s: 1200
    without: A charger that exceeds its limit is not noticed.
    without_in:
      da: Det opdages ikke, hvis en ladestander overskrider sin grænse.
  - kind: ev_charger
    attribute: chargingLimit
    follows_within_s: 1800
    # A charger may round its limit down to whole amperes: 1 A on three phases.
    rounds_down_by: 690
    without: Power that a car does not take is not given to others.
    without_in:
      da: Effekt, som en bil ikke bruger, gives ikke til andre.
  - kind: ev_charger
    attribute: limitExpires
    without: A paused charger that is silent is assumed to stay paused.
    without_in:
      da: En tavs ladestander på pause antages at forblive på pause.
  - kind: ev_charger
    attribute: powerRating
    without: The charger gets at most 3.68 kW, or its lowest power if that is higher.
    without_in:
      da: Ladestanderen får højst 3,68 kW, eller sin mindste effekt, hvis den er højere.
  - kind: ev_charger
    attribute: powerMin
    without: The lowest limit is 4.14 kW, or 1.38 kW for a charger that is rated at 7.4 kW or less.
    without_in:
      da: Den laveste grænse er 4,14 kW, dog 1,38 kW for ladestandere på højst 7,4 kW.
  - kind: ev_charger
    attribute: energyNeeded
    without: The car is assumed to need 10 kWh more.
    without_in:
      da: Bilen antages at mangle 10 kWh.
  - kind: ev_charger
    attribute: departureTime
    without: The car charges at once with an equal share, unless `earlyDepartureRisk` lets it wait.
    without_in:
      da: Bilen lader straks med en ligelig andel, medmindre `earlyDepartureRisk` tillader, at den venter.
  - kind: ev_charger
    attribute: transformer
    without: The charger shares `connectionLimit`.
    without_in:
      da: Ladestanderen deler `connectionLimit` med de andre.
  - kind: transformer
    attribute: powerRating
    without: Its chargers share `connectionLimit`.
    without_in:
      da: Dens ladestandere deler `connectionLimit`.
  - kind: transformer
    attribute: activePower
    age_max_s: 1200
    without: Its other load counts as the highest of the last weeks, or as 0 if it was never measured.
    without_in:
      da: Den øvrige belastning sættes til den højeste i de seneste uger, eller til 0, hvis den aldrig er målt.
  - kind: solar
    attribute: activePower
    age_max_s: 900
    without: The plant adds nothing to the connection limit.
    without_in:
      da: Anlægget hæver ikke tilslutningens effektgrænse.
  - kind: solar
    attribute: nominalPeakPowerGeneration
    without: Any power that the plant reports by day is believed, and no car waits for its power.
    without_in:
      da: Enhver effekt, som anlægget melder om dagen, godtages, og ingen biler venter på dets strøm.
  - kind: electricity_price
    attribute: price
    # Prices may be hourly, and one report may be lost.
    age_max_s: 7500
    without: The city's forecast is used, and without it no car waits for a cheaper hour.
    without_in:
      da: Byens prognose bruges, og uden den venter ingen biler på en billigere time.
  - kind: electricity_price
    attribute: comingPrices
    without: The usual prices of the week are expected.
    without_in:
      da: Der regnes med ugens sædvanlige priser.
  - kind: electricity_price
    attribute: quarterPrices
    without: Each quarter hour has the price of its hour.
    without_in:
      da: Timeprisen gælder for alle fire kvarter.
  - kind: electricity_price
    attribute: co2Intensity
    age_max_s: 7500
    without: The city's forecast gives the intensity. Without that, no CO2 is counted.
    without_in:
      da: Udledningen hentes fra byens prognose. Uden den opgøres CO2 ikke.
