name: grid
title: {en: Grid balancing, da: Balancering af elnettet}
class: service
description: Plans the batteries of a district by price, CO2 and peak, and shares its transformer among heat pumps, cars and batteries.
source: dynamic programming over time and charge
headline: 'has shifted {energyShifted} with batteries'
baseline: {en: batteries that only store surplus solar power, da: 'batterier, der kun gemmer overskydende solstrøm'}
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
    description_in:
      da: Hvor meget CO2 fra en gennemsnitlig kWh vægter i planen i forhold til prisen.
  - number: 21
    name: peakWeight
    title: {en: Weight of peak load, da: Vægtning af spidslast}
    type: number
    minimum: 0
    maximum: 100
    writable: true
    description: Weight of the squared load in the plan, relative to the price at the mean load.
    description_in:
      da: Hvor meget kvadratet på belastningen vægter i planen i forhold til prisen ved middelbelastning.
  - number: 100
    name: gain
    title: {en: Peak load avoided, da: Undgået spidslast}
    type: number
    unit: KWH
    description: Less energy drawn above the mean load of each transformer than with simulated batteries that store surplus power.
    description_in:
      da: Hvor meget mindre energi der trækkes over hver transformers middelbelastning end med simulerede batterier, der lagrer overskudsstrøm.
  - number: 190
    name: completeness
    title: {en: Transformers with sound data, da: Transformere med gyldige data}
    type: number
    unit: P1
reasons:
  charges_for_price:
    en: Charges with {power:1} kW at {price} EUR/MWh, to discharge at {later:time} for {later_price} EUR/MWh.
    da: Oplader med {power:1} kW til {price} EUR/MWh for at aflade kl. {later:time} til {later_price} EUR/MWh.
  charges_from_surplus:
    en: Charges with {power:1} kW from surplus power instead of exporting it, to discharge at {later:time}.
    da: Oplader med {power:1} kW overskudsstrøm i stedet for at sælge den, for at aflade kl. {later:time}.
  charges_for_co2:
    en: Charges with {power:1} kW at {co2} g of CO2 for a kWh, to discharge at {later:time}, when {later_co2} g are expected.
    da: Oplader med {power:1} kW ved {co2} g CO2 pr. kWh for at aflade kl. {later:time}, hvor der ventes {later_co2} g.
  charges_for_peak:
    en: Charges with {power:1} kW while the demand at its transformer is {load} kW, to lower a peak of {later_load} kW that is expected at {later:time}.
    da: Oplader med {power:1} kW, mens forbruget ved transformeren er {load} kW, for at sænke en ventet spidslast på {later_load} kW kl. {later:time}.
  charges_reserve:
    en: Charges with {power:1} kW at {price} EUR/MWh as a reserve for unexpected load and for the time after the plan, when energy is expected to be worth more.
    da: Oplader med {power:1} kW til {price} EUR/MWh som reserve til uventet forbrug og tiden efter planen, hvor energien ventes at være mere værd.
  discharges_for_price:
    en: Discharges with {power:1} kW at {price} EUR/MWh, and recharges at {later:time} for {later_price} EUR/MWh.
    da: Aflader med {power:1} kW til {price} EUR/MWh og genoplader kl. {later:time} til {later_price} EUR/MWh.
  discharges_before_surplus:
    en: Discharges with {power:1} kW, since it can recharge from surplus power at {later:time}.
    da: Aflader med {power:1} kW, da det kan genoplade med overskudsstrøm kl. {later:time}.
  discharges_for_co2:
    en: Discharges with {power:1} kW at {co2} g of CO2 for a kWh, and recharges at {later:time}, when {later_co2} g are expected.
    da: Aflader med {power:1} kW ved {co2} g CO2 pr. kWh og genoplader kl. {later:time}, hvor der ventes {later_co2} g.
  discharges_for_peak:
    en: Discharges with {power:1} kW to lower a peak of {load} kW at its transformer, and recharges at {later:time}, when {later_load} kW are expected.
    da: Aflader med {power:1} kW for at sænke en spidslast på {load} kW ved transformeren og genoplader kl. {later:time}, hvor der ventes {later_load} kW.
  discharges_spare:
    en: Discharges with {power:1} kW, since no later hour of the plan has a better use for this energy.
    da: Aflader med {power:1} kW, da ingen senere time i planen har bedre brug for energien.
  keeps_for_price:
    en: Rests at {price} EUR/MWh, and keeps its charge to discharge at {later:time} for {later_price} EUR/MWh.
    da: Hviler ved {price} EUR/MWh og gemmer energien til afladning kl. {later:time} til {later_price} EUR/MWh.
  keeps:
    en: Rests, and keeps its charge until {later:time}, when it does more against cost, CO2 and peak load.
    da: Hviler og gemmer energien til kl. {later:time}, hvor den gør mere mod udgift, CO2 og spidslast.
  waits_for_price:
    en: Rests at {price} EUR/MWh, and waits to charge at {later:time} for {later_price} EUR/MWh.
    da: Hviler ved {price} EUR/MWh og venter med at oplade til kl. {later:time} til {later_price} EUR/MWh.
  waits:
    en: Rests, and waits to charge at {later:time}, which is no worse for cost, CO2 and peak load.
    da: Hviler og venter med at oplade til kl. {later:time}, hvilket ikke er dårligere for udgift, CO2 og spidslast.
  rests:
    en: Rests, since no difference in price, CO2 or load within 24 hours pays for its losses and wear.
    da: Hviler, da ingen forskel i pris, CO2 eller forbrug inden for 24 timer kan betale for tab og slid.
  discharges_for_load:
    en: Discharges with {power:1} kW, since the load of {load} kW is higher than its plan expected.
    da: Aflader med {power:1} kW, da belastningen på {load} kW er højere end ventet i planen.
  charges_for_load:
    en: Charges with {power:1} kW, since the load of {load} kW is lower than its plan expected.
    da: Oplader med {power:1} kW, da belastningen på {load} kW er lavere end ventet i planen.
  rests_for_load:
    en: Rests, since the load of {load} kW differs from what its plan expected.
    da: Hviler, da belastningen på {load} kW afviger fra det, planen ventede.
  rests_at_limit:
    en: Rests, since its charge has reached the limit of its permitted range.
    da: Hviler, da ladetilstanden har nået grænsen for det tilladte område.
  relieves:
    en: Discharges more or charges less than planned, to keep the load of its transformer below {limit} kW.
    da: Aflader mere eller oplader mindre end planlagt for at holde transformerens belastning under {limit} kW.
  absorbs:
    en: Charges more or discharges less than planned, to keep the export through its transformer below {limit} kW.
    da: Oplader mere eller aflader mindre end planlagt for at holde eksporten gennem transformeren under {limit} kW.
  overridden:
    en: Follows an operator's set point of {power:1} kW instead of the plan.
    da: Følger en operatørs setpunkt på {power:1} kW i stedet for planen.
  lacks_input:
    en: Rests, since an input is missing or too old. The service's attribute `fallback` names it.
    da: Hviler, da et input mangler eller er for gammelt. Tjenestens attribut `fallback` nævner det.
  lacks_meter:
    en: Rests, since its meter {meter:name} has reported no usable power for 2 minutes.
    da: Hviler, da måleren {meter:name} ikke har meldt en brugbar effekt i 2 minutter.
  no_transformer:
    en: Is not steered, since its `transformer` names none of the district's transformers.
    da: Styres ikke, da `transformer` ikke angiver en af distriktets transformere.
  curtailed:
    en: Limited to {percent} % of its peak power, to keep the export through its transformer below {limit} kW.
    da: Begrænset til {percent} % af den installerede effekt for at holde eksporten gennem transformeren under {limit} kW.
  not_curtailed:
    en: Is not limited, since its transformer can carry the export.
    da: Begrænses ikke, da transformeren kan bære eksporten.
  cannot_curtail:
    en: Is not limited, since its peak power or its transformer's power or rating is unknown.
    da: Begrænses ikke, da den installerede effekt eller transformerens belastning eller mærkeeffekt er ukendt.
  has_room:
    en: No load has to give way, since the demand is below {limit} kW.
    da: Intet forbrug behøver at vige, da behovet er under {limit} kW.
  is_shared:
    en: The demand is near or above {limit} kW, so batteries help, and heat pumps and cars share what is left.
    da: Behovet er nær eller over {limit} kW, så batterier hjælper, og varmepumper og biler deler resten.
  exports_too_much:
    en: The surplus is above {limit} kW, so batteries take what they can, and plants are limited.
    da: Overskuddet er over {limit} kW, så batterier optager, hvad de kan, og anlæg begrænses.
  unguarded:
    en: Is not guarded, since its rated power is unknown.
    da: Overvåges ikke, da mærkeeffekten er ukendt.
safe_state:
  co2Weight: 0.5
  peakWeight: 1
texts:
  lagging:
    en: the `activePower` of {transformer:name} is always over a minute behind the other devices, so it counts as missing; check their clocks and its gateway
    da: effektmålingen fra {transformer:name} er hele tiden over et minut bagud i forhold til de andre enheder og bruges derfor ikke; kontrollér deres ure og dens gateway
  no_prices:
    en: no electricity prices are known, so batteries ignore them
    da: elpriserne kendes ikke, så batterierne ser bort fra dem
  no_co2:
    en: no `co2Intensity` is known, so batteries ignore it
    da: strømmens CO2-udledning kendes ikke, så batterierne ser bort fra den
  no_transformer:
    en: '{devices:name}: left out, since `transformer` names none of the district''s transformers; set it'
    da: '{devices:name}: udeladt, da feltet `transformer` ikke peger på en af distriktets transformere; udfyld det'
  not_following:
    en: is left out, since its `{power:attribute}` does not follow `{order:attribute}`
    da: er udeladt, da {power:attribute} ikke følger {order:attribute}
  rests_without:
    en: rests without `{attribute:attribute}`
    da: holder pause, da {attribute:attribute} mangler
  rests_without_load:
    en: rests without the transformer's power
    da: holder pause, da transformerens effekt er ukendt
  rests_without_meter:
    en: rests without its meter's power of the last 2 min
    da: holder pause, da elmåleren ikke har meldt effekt de seneste 2 min
  rests_without_room:
    en: rests without room between `stateOfChargeMin` and `stateOfChargeMax`
    da: holder pause, da der ikke er spillerum mellem `stateOfChargeMin` og `stateOfChargeMax`
inputs:
  - kind: transformer
    attribute: activePower
    required: true
    age_max_s: 300
    without: Batteries rest, nothing is curtailed, and the highest load of the last days is assumed.
    without_in:
      da: Batterierne holder pause, intet nedreguleres, og der regnes med de seneste dages højeste belastning.
  - kind: transformer
    attribute: powerRating
    required: true
    without: The transformer is not guarded.
    without_in:
      da: Transformeren beskyttes ikke mod overbelastning.
  - kind: battery
    attribute: activePower
    age_max_s: 300
    without: The battery rests.
    without_in:
      da: Batteriet holder pause.
  - kind: battery
    attribute: stateOfCharge
    age_max_s: 900
    without: The battery rests.
    without_in:
      da: Batteriet holder pause.
  - kind: battery
    attribute: capacity
    without: The battery rests.
    without_in:
      da: Batteriet holder pause.
  - kind: battery
    attribute: powerSetpoint
    follows_within_s: 1800
    without: Only its power shows whether the battery follows its set point.
    without_in:
      da: Kun effekten viser, om batteriet følger sit setpunkt.
  - kind: battery
    attribute: powerRating
    without: The battery gives half of its capacity in an hour.
    without_in:
      da: Batteriet leverer halvdelen af sin kapacitet på en time.
  - kind: battery
    attribute: stateOfChargeMin
    without: The battery is discharged to 10 %.
    without_in:
      da: Batteriet aflades til 10 %.
  - kind: battery
    attribute: stateOfChargeMax
    without: The battery is charged to 90 %.
    without_in:
      da: Batteriet oplades til 90 %.
  - kind: battery
    attribute: meter
    without: The battery serves the whole district.
    without_in:
      da: Batteriet betjener hele distriktet.
  - kind: battery
    attribute: transformer
    without: With several transformers, the battery is not steered.
    without_in:
      da: Er der flere transformere, styres batteriet ikke.
  - kind: electricity_meter
    attribute: totalActivePower
    # Most meters have no battery and report seldom, so the service checks the age itself.
    without: A battery behind this meter rests, also if the value is older than 2 minutes.
    without_in:
      da: Et batteri bag denne måler holder pause, også hvis værdien er over 2 minutter gammel.
  - kind: building
    attribute: heatPumpPower
    age_max_s: 300
    without: The heat pump is not limited.
    without_in:
      da: Varmepumpen begrænses ikke.
  - kind: building
    attribute: heatPumpRating
    without: The heat pump is not limited.
    without_in:
      da: Varmepumpen begrænses ikke.
  - kind: building
    attribute: heatPumpLimit
    follows_within_s: 1800
    without: Only its power shows whether the heat pump follows its limit.
    without_in:
      da: Kun effekten viser, om varmepumpen overholder sin grænse.
  - kind: building
    attribute: temperature
    age_max_s: 2700
    without: The building does not count as cold.
    without_in:
      da: Bygningen regnes ikke som kold.
  - kind: building
    attribute: temperatureSetpoint
    without: The building does not count as cold.
    without_in:
      da: Bygningen regnes ikke som kold.
  - kind: building
    attribute: peopleOccupancy
    age_max_s: 2700
    without: The building counts as occupied.
    without_in:
      da: Bygningen antages at være i brug.
  - kind: building
    attribute: transformer
    without: With several transformers, the heat pump is not limited.
    without_in:
      da: Er der flere transformere, begrænses varmepumpen ikke.
  - kind: ev_charger
    attribute: powerActiveImport
    age_max_s: 300
    without: The charger counts as load that nobody controls.
    without_in:
      da: Ladestanderen regnes som forbrug, der ikke kan styres.
  - kind: ev_charger
    attribute: transformer
    without: With several transformers, the charger counts as load that nobody controls.
    without_in:
      da: Er der flere transformere, regnes ladestanderen som forbrug, der ikke kan styres.
  - kind: charging
    attribute: urgentPower
    without: All heat pumps come before the cars.
    without_in:
      da: Alle varmepumper går forud for bilerne.
  - kind: solar
    attribute: activePower
    age_max_s: 900
    without: The plant is curtailed by the transformer's power alone.
    without_in:
      da: Anlægget nedreguleres alene ud fra transformerens effekt.
  - kind: solar
    attribute: nominalPeakPowerGeneration
    without: The plant is not curtailed.
    without_in:
      da: Anlægget nedreguleres ikke.
  - kind: solar
    attribute: powerLimit
    follows_within_s: 1800
    without: Only its power shows whether the plant follows its limit.
    without_in:
      da: Kun effekten viser, om anlægget overholder sin grænse.
  - kind: solar
    attribute: transformer
    without: With several transformers, the plant is not curtailed.
    without_in:
      da: Er der flere transformere, nedreguleres anlægget ikke.
  - kind: wind_turbine
    attribute: activePower
    age_max_s: 300
    without: The plant is curtailed by the transformer's power alone.
    without_in:
      da: Anlægget nedreguleres alene ud fra transformerens effekt.
  - kind: wind_turbine
    attribute: nominalPeakPowerGeneration
    without: The plant is not curtailed.
    without_in:
      da: Anlægget nedreguleres ikke.
  - kind: wind_turbine
    attribute: powerLimit
    follows_within_s: 1800
    without: Only its power shows whether the plant follows its limit.
    without_in:
      da: Kun effekten viser, om anlægget overholder sin grænse.
  - kind: wind_turbine
    attribute: transformer
    without: With several transformers, the plant is not curtailed.
    without_in:
      da: Er der flere transformere, nedreguleres anlægget ikke.
  - kind: electricity_price
    attribute: price
    # Prices may be hourly, and one report may be lost.
    age_max_s: 7500
    without: The city's forecast is used, and without it batteries ignore prices.
    without_in:
      da: Byens prognose bruges, og uden den ser batterierne bort fra priserne.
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
    age_max_s: 7200
    without: The city's forecast is used, and without it batteries ignore CO2.
    without_in:
      da: Byens prognose bruges, og uden den ser batterierne bort fra CO2.
