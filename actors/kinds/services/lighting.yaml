name: lighting
title: {en: Street lighting, da: Gadebelysning}
class: service
description: Dims each lamp of a district to the traffic beside it, daylight and its safe minimum.
source: EN 13201-1 and EN 13201-2 in spirit
headline: 'saved {energySaved} of electricity'
baseline: {en: full light from dusk to dawn, da: fuldt lys fra skumring til daggry}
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
  - number: 100
    name: gain
    title: {en: Electricity saved, da: Sparet el}
    type: number
    unit: KWH
    description: From the lamps' levels and rated powers.
reasons:
  daylight:
    en: Off, since there is daylight.
    da: Slukket, da der er dagslys.
  traffic:
    en: '{level} % light is enough for the traffic nearby.'
    da: '{level} % lys er nok til trafikken i nærheden.'
  unknown_traffic:
    en: Full light, since the traffic nearby is unknown.
    da: Fuldt lys, da trafikken i nærheden er ukendt.
safe_state:
  minimumLevel: 0
inputs:
  - kind: traffic_flow_sensor
    attribute: intensity
    # Sensors report every 5 minutes, and one report in twenty is lost.
    age_max_s: 900
    without: Lamps beside the sensor are not dimmed. The others use the district's other sensors.
  - kind: luminaire
    attribute: dimmingLevel
    # Lamps report every 15 minutes, and raise their own alarm after 30.
    follows_within_s: 3600
    without: The lamp counts as undimmed in the energy saved.
  - kind: luminaire
    attribute: minimumLevel
    without: The minimum is 30 %, or follows from the label `road_type`.
  - kind: luminaire
    attribute: powerRating
    without: The lamp counts with 80 W.
  - kind: electricity_price
    attribute: price
    age_max_s: 7500
    without: The city's forecast gives the price. Without that, no money is counted.
  - kind: electricity_price
    attribute: co2Intensity
    age_max_s: 7500
    without: The city's forecast gives the intensity. Without that, no CO2 is counted.
