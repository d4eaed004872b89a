name: district_heating
title: {en: District heating, da: Fjernvarme}
class: service
description: Sets the lowest supply temperature that serves the worst-placed customer, loads the cheapest sources, and finds installations that cool badly.
source: trim and respond
headline: 'supplies {power} of heat'
attributes:
  - number: 10
    name: power
    title: {en: Heat output, da: Varmeeffekt}
    type: number
    unit: KWT
    minimum: 0
  - number: 11
    name: badInstallations
    title: {en: Installations with poor cooling, da: Anlæg med dårlig afkøling}
    type: integer
    minimum: 0
    description: Installations that cool the water too little. The worst ten have work orders.
  - number: 12
    name: fallback
    title: {en: Fallback, da: Nøddrift}
    type: text
    description: How it handles missing readings; empty if none are missing.
  - number: 20
    name: customerTemperature
    title: {en: Minimum temperature at customers, da: Mindste temperatur hos kunden}
    type: number
    unit: CEL
    minimum: 55
    maximum: 80
    writable: true
    description: Lowest supply temperature that each customer must get.
    description_in:
      da: Den laveste fremløbstemperatur, som hver kunde skal have.
  - number: 21
    name: fallbackTemperature
    title: {en: Fallback supply temperature, da: Fremløbstemperatur ved nøddrift}
    type: number
    unit: CEL
    minimum: 60
    maximum: 95
    writable: true
    description: Supply temperature while no customer reports. It rises by one degree for each degree of frost.
    description_in:
      da: Fremløbstemperaturen, når ingen kundemålere sender data. Den stiger én grad for hver frostgrad.
  - number: 190
    name: completeness
    title: {en: Heat meters with sound data, da: Varmemålere med gyldige data}
    type: number
    unit: P1
reasons:
  customers:
    en: Aims at {supply} °C, since the water loses about {loss} K on its way to the coldest customer, who must get {promised} °C.
    da: Sigter mod {supply} °C, da vandet taber omkring {loss} K på vej til den koldeste kunde, som skal have {promised} °C.
  pumps:
    en: Aims at {supply} °C, since colder water would need more than the {flow} m³/h that the pumps are planned with.
    da: Sigter mod {supply} °C, da koldere vand ville kræve mere end de {flow} m³/h, som pumperne er planlagt til.
  heat_curve:
    en: Aims at {supply} °C by a heat curve for {outdoor} °C outdoors, since no customer reports.
    da: Sigter mod {supply} °C efter en varmekurve for {outdoor} °C udendørs, da ingen kunder melder.
  lacks_readings:
    en: The supply only rises, when customers ask, since the plant lacks readings. The coldest customer gets {coldest} °C.
    da: Fremløbet stiger kun, når kunderne har brug for det, da værket mangler målinger. Den koldeste kunde får {coldest} °C.
  unknown_setpoint:
    en: Keeps its own supply temperature, since its set point is unknown.
    da: Beholder sin egen fremløbstemperatur, da dets setpunkt er ukendt.
  other_plant:
    en: Is not steered, since the service steers only {plant:name} in this district.
    da: Styres ikke, da tjenesten kun styrer {plant:name} i dette distrikt.
  merit_order:
    en: May give {power} kW as number {rank} by cost, of a demand of {demand} kW that may rise by half.
    da: Må levere {power} kW som nummer {rank} efter pris, af et behov på {demand} kW, der kan stige med halvdelen.
  not_needed:
    en: Gives nothing, since cheaper sources heat the water as far as it could.
    da: Leverer intet, da billigere kilder varmer vandet lige så højt op, som den kunne.
  unlimited:
    en: May give all that it can, since the plant's readings are missing or not trusted, or its supply has been too cold.
    da: Må levere alt, hvad den kan, da værkets målinger mangler eller er upålidelige, eller fremløbet har været for koldt.
  unavailable:
    en: Gets no set point, since it has no power available.
    da: Får intet setpunkt, da den ikke har effekt til rådighed.
safe_state:
  customerTemperature: 60
  fallbackTemperature: 75
texts:
  supply_frozen:
    en: has a frozen `supplyTemperature`, which does not follow its set point
    da: har en fastlåst fremløbstemperatur, der ikke følger setpunktet
  supply_too_high:
    en: has a `supplyTemperature` far above its set point
    da: har en fremløbstemperatur langt over setpunktet
  not_limited:
    en: its sources are not limited, since {cause:text}
    da: varmekilderne begrænses ikke, da {cause:text}
  demand_unknown:
    en: the plant's demand is unknown
    da: værkets varmebehov er ukendt
  supply_fell:
    en: the supply fell below its set point
    da: fremløbet faldt til under setpunktet
  supply_not_trusted:
    en: the supply temperature is not trusted
    da: målingen af fremløbet er upålidelig
  no_power:
    en: gives no `power`, so dearer sources take its load
    da: leverer ingen varme, så dyrere kilder tager over
  poor_cooling:
    en: Its return is {excess:0} K warmer than is usual here. Check its valves and its heat exchanger.
    da: Returvandet er {excess:0} grader varmere end normalt her. Kontrollér ventiler og varmeveksler.
  too_many_orders:
    en: only the worst {most} of {all} bad installations get a work order
    da: kun de {most} værste af {all} anlæg med dårlig afkøling får en arbejdsordre
  too_many_plants:
    en: it steers only {plant:name} of {all} plants; divide the district
    da: tjenesten styrer kun {plant:name} ud af {all} værker; opdel distriktet
  no_setpoint:
    en: keeps its own supply temperature, since its `supplySetpoint` is unknown
    da: holder sin egen fremløbstemperatur, da setpunktet er ukendt
  lacks_readings:
    en: lacks readings, so its supply only rises when customers ask
    da: mangler målinger, så fremløbet hæves kun, når kunderne har brug for det
  heat_curve:
    en: follows a heat curve, since its customers are silent
    da: følger en varmekurve, da kundernes målere er tavse
  as_in_frost:
    en: runs as in frost, since its customers are silent
    da: kører som i frostvejr, da kundernes målere er tavse
  with_meters:
    en: '{how:text} ({meters:name})'
    da: '{how:text} ({meters:name})'
inputs:
  - kind: heat_plant
    attribute: supplySetpoint
    age_max_s: 1800
    follows_within_s: 3600
    without: The service does not begin to set the supply temperature, and sources are not limited.
    without_in:
      da: Tjenesten begynder ikke at styre fremløbstemperaturen, og varmekilderne begrænses ikke.
  - kind: heat_plant
    attribute: supplyTemperature
    age_max_s: 1800
    without: The supply only rises when customers ask, and sources are not limited.
    without_in:
      da: Fremløbet hæves kun, når kunderne har brug for det, og varmekilderne begrænses ikke.
  - kind: heat_plant
    attribute: returnTemperature
    age_max_s: 1800
    without: The supply only rises when customers ask, and sources are not limited.
    without_in:
      da: Fremløbet hæves kun, når kunderne har brug for det, og varmekilderne begrænses ikke.
  - kind: heat_plant
    attribute: flow
    age_max_s: 1800
    without: The supply only rises when customers ask.
    without_in:
      da: Fremløbet hæves kun, når kunderne har brug for det.
  - kind: heat_plant
    attribute: power
    age_max_s: 1800
    without: The supply only rises when customers ask.
    without_in:
      da: Fremløbet hæves kun, når kunderne har brug for det.
  - kind: heat_plant
    attribute: flowMax
    without: The pumps count as large enough.
    without_in:
      da: Pumperne antages at være store nok.
  - kind: heat_source
    attribute: availablePower
    required: true
    age_max_s: 5400
    without: The source gets no set point, and follows its own control.
    without_in:
      da: Varmekilden får intet setpunkt og følger sin egen styring.
  - kind: heat_source
    attribute: power
    age_max_s: 5400
    without: A source that has tripped is noticed only when the supply falls.
    without_in:
      da: Et udfald af en varmekilde opdages først, når fremløbet falder.
  - kind: heat_source
    attribute: cost
    without: The source is loaded last.
    without_in:
      da: Varmekilden tages i brug sidst.
  - kind: heat_source
    attribute: temperatureMax
    without: The source counts as able to reach any supply temperature.
    without_in:
      da: Varmekilden antages at kunne nå enhver fremløbstemperatur.
  - kind: heat_meter
    attribute: forwardTemperature
    # Radio meters lose several hourly reports in a row. The service itself uses only those of the last 90 minutes.
    age_max_s: 21600
    without: The other meters decide, or a heat curve if there are none.
    without_in:
      da: Der styres efter de andre målere, eller efter en varmekurve, hvis der ingen er.
  - kind: heat_meter
    attribute: flow
    age_max_s: 21600
    without: The customer counts as drawing heat.
    without_in:
      da: Kunden antages at aftage varme.
  - kind: heat_meter
    attribute: returnTemperature
    age_max_s: 21600
    without: The installation is not checked for poor cooling.
    without_in:
      da: Anlægget kontrolleres ikke for dårlig afkøling.
  - kind: weather
    attribute: temperature
    age_max_s: 21600
    without: The heat curve assumes -10 °C.
    without_in:
      da: Varmekurven regner med -10 °C.
