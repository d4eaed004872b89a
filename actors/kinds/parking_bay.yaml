name: parking_bay
title: {en: Parking bay}
about: things
description: A single parking space with an occupancy sensor.
source: Smart Data Models Parking/ParkingSpot 0.1.0
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [free, occupied, closed, 'unknown']
    value_titles:
      free: {en: Free}
      occupied: {en: Occupied}
      closed: {en: Closed}
      'unknown': {en: Unknown}
    interval_s: 3600
    description: ParkingSpot.status
  - number: 2
    name: batteryLevel
    title: {en: Battery level}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    interval_s: 86400
    description: Charge of the sensor.
  - number: 101
    name: upstream
    title: {en: Supplied from}
    type: text
    property: true
    refers_to: [any]
    description: The device through which it is supplied or connected.
