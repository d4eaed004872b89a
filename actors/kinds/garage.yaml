name: garage
title: {en: Car park}
about: things
description: A parking garage that counts its cars.
source: Smart Data Models Parking/OffStreetParking 0.1.3
attributes:
  - number: 1
    name: occupiedSpotNumber
    title: {en: Occupied spaces}
    type: integer
    unit: C62
    minimum: 0
    maximum: 100000
    interval_s: 1800
    weekly_profile: true
    description: Cars counted; may stand above the total when counters drift.
  - number: 2
    name: totalSpotNumber
    title: {en: Spaces}
    type: integer
    unit: C62
    minimum: 0
    maximum: 100000
    property: true
    description: Spaces of the garage.
  - number: 3
    name: availableSpotNumber
    title: {en: Free spaces}
    type: integer
    unit: C62
    minimum: 0
    maximum: 100000
    interval_s: 1800
  - number: 4
    name: occupancy
    title: {en: Occupancy}
    type: number
    minimum: 0
    maximum: 1
    interval_s: 1800
    description: Occupied fraction of all spaces; not percent.
  - number: 5
    name: status
    title: {en: Status}
    type: enum
    values: [almostFull, closed, closedAbnormal, full, fullAtEntrance, open, openingTimesInForce, spacesAvailable]
    value_titles:
      almostFull: {en: Almost full}
      closed: {en: Closed}
      closedAbnormal: {en: Closed exceptionally}
      full: {en: Full}
      fullAtEntrance: {en: Full at the entrance}
      open: {en: Open}
      openingTimesInForce: {en: Opening hours apply}
      spacesAvailable: {en: Spaces available}
    writable: true
    interval_s: 1800
  - number: 6
    name: availableIn15Minutes
    title: {en: Free in 15 minutes}
    type: integer
    unit: C62
    minimum: 0
    derived: true
    description: Spaces that are expected to be free then.
  - number: 7
    name: availableIn30Minutes
    title: {en: Free in 30 minutes}
    type: integer
    unit: C62
    minimum: 0
    derived: true
  - number: 8
    name: availableIn60Minutes
    title: {en: Free in 60 minutes}
    type: integer
    unit: C62
    minimum: 0
    derived: true
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
commands:
  - name: set_sign
    title: {en: Set sign}
    description: Sets what the sign at the entrance shows.
    arguments:
      - name: status
        title: {en: Status}
        type: enum
        values: [open, closed, full]
        value_titles:
          open: {en: Open}
          closed: {en: Closed}
          full: {en: Full}
