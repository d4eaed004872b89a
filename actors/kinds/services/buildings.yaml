name: buildings
title: {en: Building control, da: Bygningsstyring}
class: service
description: Heats each building for the hours in which it is used, and ventilates it by its CO2.
source: optimum start and stop; trim and respond
headline: 'heats {heatedBuildings} building(s)'
baseline:
  en: fixed heating times and a constant air flow in the same hours of use
  da: faste varmetider og konstant luftmængde i samme brugstid
attributes:
  - number: 10
    name: heatedBuildings
    title: {en: Heated buildings, da: Opvarmede bygninger}
    type: integer
    minimum: 0
    description: Buildings that are in use or being preheated.
  - number: 11
    name: fallback
    title: {en: Fallback, da: Nøddrift}
    type: text
    description: How it handles missing readings; empty if none are missing.
  - number: 20
    name: comfortTemperature
    title: {en: Comfort temperature, da: Komforttemperatur}
    type: number
    unit: CEL
    minimum: 19
    maximum: 24
    writable: true
  - number: 21
    name: setbackTemperature
    title: {en: Setback temperature, da: Sænkningstemperatur}
    type: number
    unit: CEL
    minimum: 8
    maximum: 19
    writable: true
  - number: 22
    name: co2Max
    title: {en: CO2 limit, da: CO2-grænse}
    type: number
    unit: '59'
    minimum: 700
    maximum: 1200
    writable: true
  - number: 23
    name: publicHolidays
    title: {en: Public holidays, da: Helligdage}
    type: enum
    values: [none, denmark]
    value_titles:
      none: {en: None, da: Ingen}
      denmark: {en: Danish, da: Danske}
    writable: true
  - number: 24
    name: closingDays
    title: {en: Closing days, da: Lukkedage}
    type: list
    bytes_max: 4000
    writable: true
    columns:
      - name: first
        title: {en: First day, da: Første dag}
        type: integer
        unit: SEC
        time: true
      - name: last
        title: {en: Last day, da: Sidste dag}
        type: integer
        unit: SEC
        time: true
      - name: group
        title: {en: Group, da: Gruppe}
        type: text
    description: Whole days that count as holidays for the buildings with this `closingGroup`, or for `all`.
    description_in:
      da: Hele dage, der regnes som helligdage for bygninger med denne `closingGroup`. Gruppen `all` omfatter alle bygninger.
  - number: 25
    name: previousLead
    title: {en: Previous preheating time, da: Tidligere forvarmningstid}
    type: number
    unit: HUR
    minimum: 0
    maximum: 24
    writable: true
    description: The fixed times began to heat this long before the opening. Only for the gain.
    description_in:
      da: Så længe før åbningstid startede opvarmningen med de faste tider. Bruges kun til at beregne gevinsten.
  - number: 26
    name: previousAirFlow
    title: {en: Previous air flow, da: Tidligere luftmængde}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    writable: true
    description: The constant air flow during use. Only for the gain.
    description_in:
      da: Den konstante luftmængde i brugstiden. Bruges kun til at beregne gevinsten.
  - number: 27
    name: heatPrice
    title: {en: Price of heat, da: Varmepris}
    type: number
    minimum: 0
    maximum: 10000
    writable: true
    description: EUR/MWh, for buildings without a heat pump. The default is an assumption.
    description_in:
      da: EUR/MWh, for bygninger uden varmepumpe. Standardværdien er en antagelse.
  - number: 100
    name: gain
    title: {en: Energy saved, da: Sparet energi}
    type: number
    unit: KWH
    description: Electricity and heat, estimated from a model of each building's temperature and from the fan laws.
    description_in:
      da: El og varme, skønnet ud fra en model af hver bygnings temperatur og ud fra ventilatorlovene.
  - number: 190
    name: completeness
    title: {en: Buildings with sound data, da: Bygninger med gyldige data}
    type: number
    unit: P1
reasons:
  in_use:
    en: Heats to {setpoint:1} °C and ventilates to stay below {limit} ppm of CO2, since it is open or in use.
    da: Varmer til {setpoint:1} °C og ventilerer for at holde CO2 under {limit} ppm, da den er åben eller i brug.
  in_use_without_co2:
    en: Heats to {setpoint:1} °C, since it is open or in use. Its CO2 or its air flow is unknown.
    da: Varmer til {setpoint:1} °C, da den er åben eller i brug. Dens CO2 eller luftmængde er ukendt.
  stores_heat:
    en: Stores heat at {setpoint:1} °C, since electricity costs {price} EUR/MWh now and {later} EUR/MWh in the next hours.
    da: Lagrer varme ved {setpoint:1} °C, da el koster {price} EUR/MWh nu og {later} EUR/MWh i de næste timer.
  defers_heat:
    en: Heats to only {setpoint:1} °C, since electricity costs {price} EUR/MWh now and {later} EUR/MWh in the next hours.
    da: Varmer kun til {setpoint:1} °C, da el koster {price} EUR/MWh nu og {later} EUR/MWh i de næste timer.
  preheats:
    en: Preheats to {setpoint:1} °C for the opening at {opens:time}, since it needs {hours:1} h for each degree.
    da: Forvarmer til {setpoint:1} °C til åbningen kl. {opens:time}, da den bruger {hours:1} t pr. grad.
  stops_early:
    en: Lowered to {setpoint:1} °C, since it stays warm enough until it closes at {closes:time}.
    da: Sænket til {setpoint:1} °C, da den holder varmen, til den lukker kl. {closes:time}.
  opens_later:
    en: Set back to {setpoint:1} °C, since it does not open until {opens:time}.
    da: Sænket til {setpoint:1} °C, da den først åbner kl. {opens:time}.
  holiday:
    en: Set back to {setpoint:1} °C, since today is a public holiday or a closing day.
    da: Sænket til {setpoint:1} °C, da det er helligdag eller lukkedag.
  closed:
    en: Set back to {setpoint:1} °C, since it does not open in the next 24 hours.
    da: Sænket til {setpoint:1} °C, da den ikke åbner i de næste 24 timer.
safe_state:
  comfortTemperature: 20.5
  setbackTemperature: 16
  co2Max: 1000
  publicHolidays: none
  previousLead: 4
  previousAirFlow: 75
  heatPrice: 80
texts:
  invalid_closing:
    en: 'row {row} of `closingDays` is ignored: it needs a first day, a last day that is not earlier, and a group'
    da: 'række {row} i `closingDays` ignoreres: den skal have en første dag, en sidste dag, der ikke ligger tidligere, og en gruppe'
  no_hours:
    en: has no `openingHours` or `peopleOccupancy` and is heated for Mon-Fri 6-18
    da: har hverken åbningstider eller persontælling og opvarmes mandag til fredag kl. 6-18
  learnt:
    en: has learnt the week of {learnt} of {all} buildings
    da: har lært ugerytmen for {learnt} af {all} bygninger
  no_co2:
    en: is ventilated fully, since its CO2 is unknown
    da: ventileres fuldt, da CO2-niveauet er ukendt
  no_prices:
    en: no electricity prices are known, so heating ignores them
    da: elpriserne kendes ikke, så opvarmningen ser bort fra dem
  usual_hours:
    en: is heated by its usual hours, since its temperature {cause:text}
    da: opvarmes på de sædvanlige tider, da temperaturen {cause:text}
  unknown:
    en: is unknown
    da: er ukendt
  jumped:
    en: has jumped
    da: har taget et spring
inputs:
  - kind: building
    attribute: temperature
    age_max_s: 2700
    without: Heating starts as early as a building at the setback temperature needs.
    without_in:
      da: Opvarmningen starter så tidligt, som en bygning med sænket temperatur kræver.
  - kind: building
    attribute: peopleOccupancy
    age_max_s: 2700
    without: The opening hours apply, or else the hours that were learnt.
    without_in:
      da: Åbningstiderne gælder, ellers de indlærte tider.
  - kind: building
    attribute: openingHours
    without: The hours are learnt from the count of people, or else are Monday to Friday from 6 to 18.
    without_in:
      da: Tiderne læres af persontællingen, ellers gælder mandag til fredag kl. 6-18.
  - kind: building
    attribute: onHolidays
    without: It has its Sunday hours on holidays.
    without_in:
      da: På helligdage gælder søndagens åbningstider.
  - kind: building
    attribute: closingGroup
    without: Only the closing days of `all` apply.
    without_in:
      da: Kun de fælles lukkedage gælder.
  - kind: building
    attribute: comfortTemperature
    without: The service's setting applies.
    without_in:
      da: Tjenestens indstilling gælder.
  - kind: building
    attribute: setbackTemperature
    without: The service's setting applies.
    without_in:
      da: Tjenestens indstilling gælder.
  - kind: building
    attribute: co2Max
    without: The service's setting applies.
    without_in:
      da: Tjenestens indstilling gælder.
  - kind: building
    attribute: peopleCapacity
    without: A building in use counts as half full.
    without_in:
      da: En bygning i brug regnes som halvt fyldt.
  - kind: building
    attribute: co2
    age_max_s: 2700
    without: A building in use is ventilated fully.
    without_in:
      da: En bygning i brug ventileres fuldt.
  - kind: building
    attribute: airFlow
    follows_within_s: 7200
    without: Ventilation is left to the building.
    without_in:
      da: Bygningen styrer selv ventilationen.
  - kind: building
    attribute: temperatureSetpoint
    follows_within_s: 7200
    without: A building that ignores its set point is not noticed.
    without_in:
      da: Det opdages ikke, hvis en bygning ignorerer sit setpunkt.
  - kind: building
    attribute: heatPumpPower
    age_max_s: 2700
    without: The gain uses what was learnt before, or else `yearlyHeat`.
    without_in:
      da: Gevinsten beregnes ud fra det hidtil indlærte, ellers ud fra `yearlyHeat`.
  - kind: building
    attribute: yearlyHeat
    without: Without a heat pump, its heating is left out of the gain.
    without_in:
      da: Uden varmepumpe indgår opvarmningen ikke i gevinsten.
  - kind: building
    attribute: fanRating
    without: Its fans are left out of the gain.
    without_in:
      da: Ventilatorerne indgår ikke i gevinsten.
  - kind: weather
    attribute: temperature
    age_max_s: 43200
    without: It is assumed to be 0 °C outdoors.
    without_in:
      da: Udetemperaturen antages at være 0 °C.
  - kind: electricity_price
    attribute: price
    # Prices may be hourly, and one report may be lost.
    age_max_s: 7500
    without: The city's forecast is used, and without it heating ignores prices.
    without_in:
      da: Byens prognose bruges, og uden den ser opvarmningen bort fra priserne.
  - kind: electricity_price
    attribute: comingPrices
    without: The usual prices of the week are expected.
    without_in:
      da: Der regnes med ugens sædvanlige priser.
  - kind: electricity_price
    attribute: co2Intensity
    age_max_s: 7500
    without: The city's forecast gives the intensity. Without that, no CO2 is counted.
    without_in:
      da: Udledningen hentes fra byens prognose. Uden den opgøres CO2 ikke.
