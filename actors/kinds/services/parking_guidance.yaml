name: parking_guidance
title: {en: Parking guidance}
class: service
description: Counts and forecasts free parking spaces, and sets signs to direct drivers to the nearest garage with room.
source: Smart Data Models Parking in spirit
headline: 'counts {availableSpotNumber} free space(s)'
attributes:
  - number: 10
    name: availableSpotNumber
    title: {en: Free spaces}
    type: integer
    unit: C62
    minimum: 0
    description: This is the sum of the free spaces in garages and the free parking bays.
  - number: 11
    name: availableBays
    title: {en: Free bays}
    type: integer
    unit: C62
    minimum: 0
    description: These parking bays are included in `availableSpotNumber`.
  - number: 12
    name: errorIn15Minutes
    title: {en: Forecast error at 15 minutes}
    type: number
    unit: C62
    minimum: 0
    description: This is the mean absolute error, in parking spaces, of the forecasts that were made for garages 15 minutes ahead.
  - number: 13
    name: errorIn30Minutes
    title: {en: Forecast error at 30 minutes}
    type: number
    unit: C62
    minimum: 0
    description: This is the mean absolute error, in parking spaces, of the forecasts that were made for garages 30 minutes ahead.
  - number: 14
    name: errorIn60Minutes
    title: {en: Forecast error at 60 minutes}
    type: number
    unit: C62
    minimum: 0
    description: This is the mean absolute error, in parking spaces, of the forecasts that were made for garages 60 minutes ahead.
  - number: 20
    name: roomAtLeast
    title: {en: Minimum free spaces}
    type: integer
    unit: C62
    minimum: 1
    maximum: 100000
    writable: true
    description: Signs direct drivers only to garages that are expected to have at least this many free spaces when the drivers arrive.
  - number: 190
    name: completeness
    title: {en: Garages and bays with valid data}
    type: number
    unit: P1
reasons:
  nearest:
    en: Leads to {garage:name}, {distance} m away, the nearest open garage that is expected to have at least {room} free spaces.
  most_room:
    en: Leads to {garage:name}, which is expected to have the most free spaces. The distances are unknown.
  no_room:
    en: Shows nothing, since no open garage with a valid count is expected to have {room} free spaces.
  has_room:
    en: Signs may lead here, since at least {room} spaces are expected to be free in 15 minutes.
  fills_up:
    en: No sign leads here, since fewer than {room} spaces are expected to be free in 15 minutes.
  shut:
    en: No sign leads here, since its status is closed or full.
safe_state:
  roomAtLeast: 5
texts:
  left_out:
    en: 'is left out: its `occupiedSpotNumber` {fault:text}'
  dropped:
    en: has dropped to 0
  frozen:
    en: is frozen
  drifted:
    en: no longer fits its `availableSpotNumber`
inputs:
  - kind: garage
    attribute: occupiedSpotNumber
    required: true
    # Garages report every 30 minutes; two reports may be lost.
    age_max_s: 5700
    without: No sign directs drivers to the garage, and its spaces are not counted.
  - kind: garage
    attribute: totalSpotNumber
    required: true
    without: No sign directs drivers to the garage, and its spaces are not counted.
  - kind: garage
    attribute: availableSpotNumber
    without: The service cannot notice that the garage counts too few cars.
  - kind: garage
    attribute: status
    without: The service assumes that the garage is open.
  - kind: parking_bay
    attribute: status
    # Bays report every hour; two reports may be lost.
    age_max_s: 11400
    without: The parking bay is not counted as free.
  - kind: parking_sign
    attribute: destination
    # Signs report every hour.
    follows_within_s: 7200
    without: The service still controls the sign, but cannot notice that the sign is stuck.
