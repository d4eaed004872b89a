name: lighting
title: {en: Street lighting, da: Gadebelysning}
class: service
description: Dims each lamp of a district to the traffic beside it, daylight and its safe minimum.
source: EN 13201-1 and EN 13201-2 in spirit
headline: 'saved {energySaved} of electricity'
baseline:
  en: the previous control (full light from dusk to dawn, or a dimming timer)
  da: den tidligere styring (fuldt lys fra skumring til daggry eller natsænkning)
attributes:
  - number: 10
    name: energySaved
    title: {en: Energy saved, da: Sparet energi}
    type: number
    unit: KWH
    summary: counter
    description: Against lamps that burn at full light from dusk to dawn, since the service began.
  - number: 11
    name: energyUsed
    title: {en: Energy used, da: Elforbrug}
    type: number
    unit: KWH
    summary: counter
    minimum: 0
    description: Drawn by the lamps, by their levels and rated powers.
  - number: 12
    name: lamps
    title: {en: Lamps, da: Lamper}
    type: integer
    minimum: 0
    description: Number of lamps in the district.
  - number: 20
    name: minimumLevel
    title: {en: Minimum light level, da: Mindste lysniveau}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    writable: true
    description: No lamp is dimmed below this level at night, even if its own minimum is lower.
    description_in:
      da: Ingen lampe dæmpes til under dette niveau om natten, heller ikke hvis dens eget minimum er lavere.
  - number: 21
    name: presenceRange
    title: {en: Range of presence sensors, da: Tilstedeværelsessensorers rækkevidde}
    type: number
    unit: MTR
    minimum: 5
    maximum: 300
    writable: true
    description: A presence sensor controls the lamps within this distance.
    description_in:
      da: En tilstedeværelsessensor styrer lamperne inden for denne afstand.
  - number: 22
    name: presenceHold
    title: {en: Hold time after presence, da: Efterløbstid}
    type: number
    unit: MIN
    minimum: 2
    maximum: 60
    writable: true
    description: Lamps keep full light for this long after somebody was detected.
    description_in:
      da: Så længe lyser lamperne fuldt, efter at nogen er registreret.
  - number: 23
    name: withoutSensor
    title: {en: Lamps without a sensor, da: Lamper uden sensor}
    type: enum
    values: [district, timer]
    value_titles:
      district: {en: Follow the traffic of the district, da: Følger distriktets trafik}
      timer: {en: Follow the dimming timer, da: Følger natsænkningen}
    writable: true
    description: What lamps follow that have no sensor nearby.
    description_in:
      da: Hvad lamper uden en sensor i nærheden styres efter.
  - number: 24
    name: timerLevel
    title: {en: Level of the dimming timer, da: Natsænkningens lysniveau}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    writable: true
    description: A lamp with a higher minimum keeps that.
    description_in:
      da: En lampe med et højere minimum beholder det.
  - number: 25
    name: timerFrom
    title: {en: Start of the dimming timer, da: Natsænkningens start}
    type: number
    unit: HUR
    minimum: 0
    maximum: 24
    writable: true
    description: Local time.
    description_in:
      da: Lokal tid.
  - number: 26
    name: timerUntil
    title: {en: End of the dimming timer, da: Natsænkningens slutning}
    type: number
    unit: HUR
    minimum: 0
    maximum: 24
    writable: true
    description: Local time.
    description_in:
      da: Lokal tid.
  - number: 27
    name: previousControl
    title: {en: Previous control, da: Tidligere styring}
    type: enum
    values: [full, timer]
    value_titles:
      full: {en: Full light, da: Fuldt lys}
      timer: {en: Dimming timer, da: Natsænkning}
    writable: true
    description: What the town had before. The gain is counted against it.
    description_in:
      da: Den styring, byen havde før. Gevinsten opgøres i forhold til den.
  - number: 100
    name: gain
    title: {en: Electricity saved, da: Sparet el}
    type: number
    unit: KWH
    description: Estimated from the lamps' levels and rated powers, against the levels of the previous control.
    description_in:
      da: Skønnet ud fra lampernes lysniveau og mærkeeffekt, sammenholdt med niveauerne under den tidligere styring.
  - number: 190
    name: completeness
    title: {en: Lamps with sound data, da: Lamper med gyldige data}
    type: number
    unit: P1
reasons:
  daylight:
    en: Off, since there is daylight.
    da: Slukket, da der er dagslys.
  lit_by_day:
    en: '{level} % light, since it is also lit by day.'
    da: '{level} % lys, da den også er tændt om dagen.'
  never_dimmed:
    en: Full light, since its minimum is 100 %.
    da: Fuldt lys, da dens minimum er 100 %.
  traffic:
    en: '{level} % light, since the traffic at {sensor:name} is {low} to {high} % of its peak.'
    da: '{level} % lys, da trafikken ved {sensor:name} er {low} til {high} % af spidsbelastningen.'
  quiet:
    en: Dimmed to its minimum of {level} %, since there is almost no traffic at {sensor:name}.
    da: Dæmpet til sit minimum på {level} %, da der næsten ingen trafik er ved {sensor:name}.
  district_traffic:
    en: '{level} % light, since the traffic in the district is {low} to {high} % of its peak. It has no sensor nearby.'
    da: '{level} % lys, da trafikken i distriktet er {low} til {high} % af spidsbelastningen. Den har ingen sensor i nærheden.'
  district_quiet:
    en: Dimmed to its minimum of {level} %, since there is almost no traffic in the district. It has no sensor nearby.
    da: Dæmpet til sit minimum på {level} %, da der næsten ingen trafik er i distriktet. Den har ingen sensor i nærheden.
  presence:
    en: Full light, since {sensor:name} has detected somebody in the last {minutes} minutes.
    da: Fuldt lys, da {sensor:name} har registreret nogen inden for de seneste {minutes} minutter.
  no_presence:
    en: Dimmed to its minimum of {level} %, since {sensor:name} has detected nobody for {minutes} minutes.
    da: Dæmpet til sit minimum på {level} %, da {sensor:name} ikke har registreret nogen i {minutes} minutter.
  timer_dims:
    en: The timer dims it to {level} % until {until:time}. It has no sensor nearby.
    da: Natsænkningen dæmper den til {level} % indtil kl. {until:time}. Den har ingen sensor i nærheden.
  timer_waits:
    en: Full light, since the timer only dims from {from:time}. It has no sensor nearby.
    da: Fuldt lys, da natsænkningen først begynder kl. {from:time}. Den har ingen sensor i nærheden.
  failed_sensor:
    en: Full light, since its sensor {sensor:name} is silent or stuck.
    da: Fuldt lys, da dens sensor {sensor:name} er tavs eller sidder fast.
  unknown_traffic:
    en: Full light, since it has no sensor nearby and the traffic in the district is unknown.
    da: Fuldt lys, da den ingen sensor har i nærheden, og trafikken i distriktet er ukendt.
safe_state:
  minimumLevel: 0
  presenceRange: 60
  presenceHold: 5
  withoutSensor: district
  timerLevel: 50
  timerFrom: 22
  timerUntil: 6
  previousControl: full
texts:
  no_traffic_yet:
    en: has not reported `intensity` yet, so its lamps are not dimmed
    da: har endnu ikke målt trafik, så dens lamper dæmpes ikke
  traffic_stuck:
    en: is stuck at `intensity` 0, so its lamps are not dimmed
    da: bliver ved med at tælle 0, så dens lamper dæmpes ikke
  sensor_without_location:
    en: has no location, so it controls no lamp
    da: har ingen placering og styrer derfor ingen lamper
  no_presence_yet:
    en: has not reported `presence` yet, so its lamps are not dimmed
    da: har endnu ikke meldt om tilstedeværelse, så dens lamper dæmpes ikke
  presence_stuck:
    en: has had the same `presence` for a day, so its lamps are not dimmed
    da: har meldt det samme i et døgn, så dens lamper dæmpes ikke
  lit_by_day:
    en: is also lit by day (like all lamps without a location)
    da: er også tændt om dagen (som alle lamper uden placering)
  no_sensor:
    en: 'and all other lamps are not dimmed: no {sensor:kind} reports `intensity`, and `withoutSensor` is not `timer`'
    da: 'og alle andre lamper dæmpes ikke: ingen {sensor:kind} måler trafikken, og `withoutSensor` er ikke sat til `timer`'
inputs:
  - kind: traffic_flow_sensor
    attribute: intensity
    # Sensors report every 5 minutes, and one report in twenty is lost.
    age_max_s: 900
    without: Lamps beside the sensor are not dimmed. The others use the district's other sensors.
    without_in:
      da: Lamperne ved tælleren dæmpes ikke. De øvrige bruger distriktets andre tællere.
  - kind: presence_sensor
    attribute: presence
    # Sensors repeat their value every hour, and one report may be lost.
    age_max_s: 7500
    without: Lamps within its range are not dimmed.
    without_in:
      da: Lamper inden for dens rækkevidde dæmpes ikke.
  - kind: luminaire
    attribute: dimmingLevel
    # Lamps report every 15 minutes, and raise their own alarm after 30.
    follows_within_s: 3600
    without: The lamp counts as undimmed in the energy saved.
    without_in:
      da: Lampen regnes som udæmpet i energibesparelsen.
  - kind: luminaire
    attribute: minimumLevel
    without: The minimum is 30 %, or follows from the label `road_type`.
    without_in:
      da: Minimum er 30 % eller følger af etiketten `road_type`.
  - kind: luminaire
    attribute: daytimeLevel
    without: The lamp is off by day.
    without_in:
      da: Lampen er slukket om dagen.
  - kind: luminaire
    attribute: powerRating
    without: The lamp counts with 80 W.
    without_in:
      da: Lampen antages at bruge 80 W.
  - kind: electricity_price
    attribute: price
    age_max_s: 7500
    without: The city's forecast gives the price. Without that, no money is counted.
    without_in:
      da: Prisen hentes fra byens prognose. Uden den opgøres der intet beløb.
  - kind: electricity_price
    attribute: co2Intensity
    age_max_s: 7500
    without: The city's forecast gives the intensity. Without that, no CO2 is counted.
    without_in:
      da: Udledningen hentes fra byens prognose. Uden den opgøres CO2 ikke.
