name: flood
title: {en: Flood control, da: Skybrudsstyring}
class: service
description: Predicts the time until water overflows, controls the gates of basins, and runs storm pumps.
source: real-time control by degree of filling
headline: 'holds back {waterHeld} of rain'
baseline: {en: gates that stay open, da: 'spjæld, der står åbne'}
attributes:
  - number: 10
    name: waterHeld
    title: {en: Water held back, da: Tilbageholdt vand}
    type: number
    unit: MTQ
    minimum: 0
  - number: 11
    name: fallback
    title: {en: Fallback, da: Nøddrift}
    type: text
    description: How it handles missing readings; empty if none are missing.
  - number: 100
    name: gain
    title: {en: Discharge above the permitted rate avoided, da: Undgået udledning over det tilladte}
    type: number
    unit: MTQ
    description: From a model of each basin that has an `outflowMax`, with the same inflow and an open gate. Overflows are not counted.
    description_in:
      da: Ud fra en model af hvert bassin med en udløbsgrænse, med samme tilløb og åbent spjæld. Overløb tælles ikke med.
  - number: 190
    name: completeness
    title: {en: Basins with sound data, da: Bassiner med gyldige data}
    type: number
    unit: P1
reasons:
  unlimited:
    en: The gate is open, since nothing limits the outflow.
    da: Spjældet er åbent, da intet begrænser udløbet.
  below_limit:
    en: The gate is open, since the outflow is below the permitted {limit} m³/h.
    da: Spjældet er åbent, da udløbet er under de tilladte {limit} m³/h.
  at_limit:
    en: Holds the outflow at the permitted {limit} m³/h, and is about {filling} % full.
    da: Holder udløbet på de tilladte {limit} m³/h og er cirka {filling} % fuldt.
  against_overflow:
    en: Releases more than the permitted {limit} m³/h, since it would otherwise overflow within {minutes} minutes.
    da: Udleder mere end de tilladte {limit} m³/h, da det ellers løber over inden for {minutes} minutter.
  makes_room:
    en: The gate is open although only {limit} m³/h are permitted, since its {capacity} m³ would be full within half an hour.
    da: Spjældet er åbent, selv om kun {limit} m³/h er tilladt, da de {capacity} m³ ville være fyldt inden for en halv time.
  retains:
    en: Retains up to {volume} m³, since only {rain} mm of rain are forecast for the next six hours.
    da: Tilbageholder op til {volume} m³, da der kun ventes {rain} mm regn de næste seks timer.
  waits:
    en: Holds water back, since {below:name} below it is fuller, at about {filling} %.
    da: Holder vand tilbage, da {below:name} nedstrøms er mere fyldt, cirka {filling} %.
  shares:
    en: Is about {own} % full, and releases its share of what {below:name} can take, which is about {filling} % full.
    da: Er cirka {own} % fuldt og udleder sin andel af det, som {below:name} kan modtage; det er cirka {filling} % fuldt.
  open_without_readings:
    en: The gate is open, since the volume or the outflow is unknown or implausible.
    da: Spjældet er åbent, da vandmængden eller udløbet er ukendt eller usandsynligt.
  no_warning:
    en: No overflow can be predicted, since a reading or a property is missing or implausible.
    da: Overløb kan ikke forudsiges, da en måling eller en egenskab mangler eller er usandsynlig.
  rising:
    en: At its present rise, the water reaches its limit at about {full:time}.
    da: Med den nuværende stigning når vandet sin grænse cirka kl. {full:time}.
  imminent:
    en: The water is at its limit, or reaches it within {minutes} minutes.
    da: Vandet har nået sin grænse eller når den inden for {minutes} minutter.
  steady:
    en: At its present rise, the water stays below its limit for more than {hours} hours.
    da: Med den nuværende stigning holder vandet sig under sin grænse i mere end {hours} timer.
  pumping:
    en: Runs at {speed} %, since {station:name} is expected at {level:1} m in half an hour, and its warning level is {alert:2} m.
    da: Kører med {speed} %, da {station:name} ventes at nå {level:1} m om en halv time, og varslingsniveauet er {alert:2} m.
  low_water:
    en: Follows its own control, since {station:name} stays well below its warning level of {alert:2} m.
    da: Følger sin egen styring, da {station:name} holder sig et godt stykke under varslingsniveauet på {alert:2} m.
  still_water:
    en: Follows its own control, since the level at {station:name} is 0 or has not moved for an hour.
    da: Følger sin egen styring, da vandstanden ved {station:name} er 0 eller har stået stille i en time.
  no_station:
    en: Follows its own control, since it has no station with a level, a warning level and a danger level.
    da: Følger sin egen styring, da den ikke har en måler med vandstand, varslingsniveau og kritisk niveau.
  failed_station:
    en: Follows its own control, since the level at {station:name} is missing, old or implausible.
    da: Følger sin egen styring, da vandstanden ved {station:name} mangler, er for gammel eller er usandsynlig.
texts:
  no_warning:
    en: gets no warning, since {cause:text}
    da: får ingen varsling, da {cause:text}
  gate_open:
    en: has its gate open, since {cause:text}
    da: har åbent spjæld, da {cause:text}
  no_curve:
    en: it has a `level` but no `volumeCurve`
    da: det har en vandstand, men mangler `volumeCurve`
  volume_unknown:
    en: its volume is unknown
    da: vandmængden er ukendt
  volume_erratic:
    en: its volume is frozen or erratic
    da: målingen af vandmængden er fastlåst eller ustabil
  outflow_erratic:
    en: its `outflow` is erratic
    da: målingen af udløbet er ustabil
  outflow_unknown:
    en: its `outflow` is unknown
    da: udløbet er ukendt
  retains_nothing:
    en: retains no water, since its volume may be frozen
    da: holder ikke vand tilbage, da målingen af vandmængden kan være fastlåst
  steered_by_level:
    en: is steered by its `level`, since its `volume` has failed
    da: styres efter vandstanden, da målingen af vandmængden har svigtet
  no_station:
    en: is not controlled, since it has no `station`
    da: styres ikke, da den ikke er knyttet til en vandstandsmåler
  left_alone:
    en: is left to its own control, since {station:name} {fault:text}
    da: er overladt til sin egen styring, da {station:name} {fault:text}
  no_limits:
    en: lacks `alertLevel` or `dangerLevel`
    da: mangler `alertLevel` eller `dangerLevel`
  no_level:
    en: has no recent and plausible `currentLevel`
    da: ikke melder en aktuel og sandsynlig vandstand
  implausible_level:
    en: reads an implausible `currentLevel` of {level} m
    da: viser en usandsynlig vandstand på {level} m
inputs:
  - kind: basin
    attribute: capacity
    required: true
    without: The basin gets no warning, and its gate follows its own control.
    without_in:
      da: Der varsles ikke for bassinet, og spjældet følger sin egen styring.
  - kind: basin
    attribute: volume
    age_max_s: 300
    alternative: [level, volumeCurve]
    without: Either `volume` or `level` with `volumeCurve` is needed. Without both, the gate opens and there is no warning.
    without_in:
      da: Der kræves enten `volume` eller `level` med `volumeCurve`. Mangler begge, åbnes spjældet, og der varsles ikke.
  - kind: basin
    attribute: level
    age_max_s: 300
    without: Either `level` with `volumeCurve` or `volume` is needed. Without both, the gate opens and there is no warning.
    without_in:
      da: Der kræves enten `level` med `volumeCurve` eller `volume`. Mangler begge, åbnes spjældet, og der varsles ikke.
  - kind: basin
    attribute: volumeCurve
    without: The `level` cannot be used, so the basin must report its `volume`.
    without_in:
      da: Vandstanden kan ikke bruges, så bassinet skal melde sin vandmængde.
  - kind: basin
    attribute: outflow
    age_max_s: 300
    without: The gate opens. Warnings continue.
    without_in:
      da: Spjældet åbnes. Der varsles fortsat.
  - kind: basin
    attribute: opening
    age_max_s: 600
    follows_within_s: 300
    without: The gate is not controlled.
    without_in:
      da: Spjældet styres ikke.
  - kind: basin
    attribute: outflowMax
    without: The outflow is not limited.
    without_in:
      da: Udløbet begrænses ikke.
  - kind: basin
    attribute: downstream
    without: The basin drains into a stream.
    without_in:
      da: Bassinet udleder til et vandløb.
  - kind: basin
    attribute: retainedVolume
    without: The basin is kept empty.
    without_in:
      da: Bassinet holdes tomt.
  - kind: basin
    attribute: catchmentArea
    without: The basin is kept empty.
    without_in:
      da: Bassinet holdes tomt.
  - kind: flood_level
    attribute: currentLevel
    age_max_s: 2700
    without: There is no warning, and the station's pumps follow their own control.
    without_in:
      da: Der varsles ikke, og målerens pumper følger deres egen styring.
  - kind: flood_level
    attribute: alertLevel
    without: The station's pumps follow their own control.
    without_in:
      da: Målerens pumper følger deres egen styring.
  - kind: flood_level
    attribute: dangerLevel
    without: There is no warning, and the station's pumps follow their own control.
    without_in:
      da: Der varsles ikke, og målerens pumper følger deres egen styring.
  - kind: pump
    attribute: station
    without: The pump serves the nearest station within 300 m.
    without_in:
      da: Pumpen styres efter den nærmeste måler inden for 300 m.
  - kind: pump
    attribute: speed
    age_max_s: 900
    follows_within_s: 900
    without: A pump that ignores its desired value is not noticed.
    without_in:
      da: Det opdages ikke, hvis en pumpe ignorerer den ønskede værdi.
  - kind: weather
    attribute: precipitationForecast
    age_max_s: 10800
    without: The city's forecast applies, or else ponds are kept empty.
    without_in:
      da: Byens prognose gælder, ellers holdes bassinerne tomme.
