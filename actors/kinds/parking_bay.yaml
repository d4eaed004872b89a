name: parking_bay
title: {en: Parking bay, da: Parkeringsbås}
about: things
description: A single parking space with an occupancy sensor.
source: Smart Data Models Parking/ParkingSpot 0.1.0
attributes:
  - number: 1
    name: status
    title: {en: Status, da: Status}
    type: enum
    values: [free, occupied, closed, 'unknown']
    value_titles:
      free: {en: Free, da: Ledig}
      occupied: {en: Occupied, da: Optaget}
      closed: {en: Closed, da: Lukket}
      'unknown': {en: Unknown, da: Ukendt}
    interval_s: 3600
    description: ParkingSpot.status
  - number: 2
    name: batteryLevel
    title: {en: Battery level, da: Batteriniveau}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    interval_s: 86400
    description: Charge of the sensor.
  - number: 101
    name: upstream
    title: {en: Supplied from, da: Forsynes fra}
    type: text
    property: true
    refers_to: [any]
    description: The device through which it is supplied or connected.
