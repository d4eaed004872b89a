name: parking_guidance
title: {en: Parking guidance, da: P-henvisning}
class: service
description: Says how many places are free now and soon, and lets signs lead to the nearest garage with room.
source: Smart Data Models Parking in spirit
headline: 'counts {availableSpotNumber} free space(s)'
attributes:
  - number: 10
    name: availableSpotNumber
    title: {en: Free spaces, da: Ledige pladser}
    type: integer
    unit: C62
    minimum: 0
    description: Free places of garages and bays.
  - number: 11
    name: availableBays
    title: {en: Free bays, da: Ledige båse}
    type: integer
    unit: C62
    minimum: 0
    description: Free bays among them.
  - number: 12
    name: errorIn15Minutes
    title: {en: Forecast error at 15 minutes, da: Prognosefejl ved 15 minutter}
    type: number
    unit: C62
    minimum: 0
    description: Mean absolute error of what was expected of a garage a quarter of an hour before, places.
  - number: 13
    name: errorIn30Minutes
    title: {en: Forecast error at 30 minutes, da: Prognosefejl ved 30 minutter}
    type: number
    unit: C62
    minimum: 0
    description: The same, half an hour before.
  - number: 14
    name: errorIn60Minutes
    title: {en: Forecast error at 60 minutes, da: Prognosefejl ved 60 minutter}
    type: number
    unit: C62
    minimum: 0
    description: The same, an hour before.
  - number: 20
    name: roomAtLeast
    title: {en: Minimum free spaces, da: Mindste antal ledige pladser}
    type: integer
    unit: C62
    minimum: 1
    maximum: 100000
    writable: true
    description: Signs lead only to garages that are expected to have this many free places on arrival.
    description_in:
      da: Skiltene henviser kun til parkeringshuse, der ventes at have så mange ledige pladser ved ankomsten.
  - number: 190
    name: completeness
    title: {en: Garages and bays with sound data, da: P-huse og båse med gyldige data}
    type: number
    unit: P1
reasons:
  nearest:
    en: Leads to {garage:name}, {distance} m away, the nearest open garage that is expected to have at least {room} free places.
    da: Henviser til {garage:name}, {distance} m væk, det nærmeste åbne P-hus, som ventes at have mindst {room} ledige pladser.
  most_room:
    en: Leads to {garage:name}, which is expected to have the most free places. The distances are unknown.
    da: Henviser til {garage:name}, som ventes at have flest ledige pladser. Afstandene er ukendte.
  no_room:
    en: Shows nothing, since no open garage with a sound count is expected to have {room} free places.
    da: Viser intet, da intet åbent P-hus med en pålidelig tælling ventes at have {room} ledige pladser.
  has_room:
    en: Signs may lead here, since at least {room} places are expected to be free in 15 minutes.
    da: Skilte må henvise hertil, da mindst {room} pladser ventes at være ledige om 15 minutter.
  fills_up:
    en: No sign leads here, since fewer than {room} places are expected to be free in 15 minutes.
    da: Ingen skilte henviser hertil, da færre end {room} pladser ventes at være ledige om 15 minutter.
  shut:
    en: No sign leads here, since its status is closed or full.
    da: Ingen skilte henviser hertil, da dets status er lukket eller fuldt.
safe_state:
  roomAtLeast: 5
texts:
  left_out:
    en: 'is left out: its `occupiedSpotNumber` {fault:text}'
    da: 'er udeladt: antallet af optagne pladser {fault:text}'
  dropped:
    en: has dropped to 0
    da: er faldet til 0
  frozen:
    en: is frozen
    da: er fastlåst
inputs:
  - kind: garage
    attribute: occupiedSpotNumber
    required: true
    # Garages report every 30 minutes; two reports may be lost.
    age_max_s: 5700
    without: No sign leads to the garage, and its places are not counted.
    without_in:
      da: Ingen skilte henviser til parkeringshuset, og dets pladser tælles ikke med.
  - kind: garage
    attribute: totalSpotNumber
    required: true
    without: No sign leads to the garage, and its places are not counted.
    without_in:
      da: Ingen skilte henviser til parkeringshuset, og dets pladser tælles ikke med.
  - kind: garage
    attribute: status
    without: The garage counts as open.
    without_in:
      da: Parkeringshuset regnes som åbent.
  - kind: parking_bay
    attribute: status
    # Bays report every hour; two reports may be lost.
    age_max_s: 11400
    without: The bay is not counted as free.
    without_in:
      da: Båsen regnes ikke som ledig.
  - kind: parking_sign
    attribute: destination
    # Signs report every hour.
    follows_within_s: 7200
    without: The sign is steered, but nobody notices when it is stuck.
    without_in:
      da: Skiltet styres, men det opdages ikke, hvis det går i stå.
