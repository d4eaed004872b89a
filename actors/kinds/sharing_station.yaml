name: sharing_station
title: {en: Bicycle and scooter station}
about: things
description: A dock or a marked area for shared bicycles or scooters.
source: GBFS 3.0 (station_information, station_status, vehicle_types)
attributes:
  - number: 1
    name: numVehiclesAvailable
    title: {en: Vehicles available}
    type: integer
    minimum: 0
    maximum: 1000
    interval_s: 300
  - number: 2
    name: capacity
    title: {en: Capacity}
    type: integer
    minimum: 0
    maximum: 1000
    interval_s: 300
    property: true
    description: Places for vehicles.
  - number: 3
    name: formFactor
    title: {en: Vehicle type}
    type: enum
    values: [bicycle, scooter_standing]
    value_titles:
      bicycle: {en: Bicycle}
      scooter_standing: {en: Scooter}
    interval_s: 300
    property: true
  - number: 121
    name: isRenting
    title: {en: Open for rentals}
    type: boolean
    description: Whether people can rent vehicles here. Without a value, the station counts as open for rentals.
  - number: 122
    name: isReturning
    title: {en: Open for returns}
    type: boolean
    description: Whether people can return vehicles here. Without a value, the station counts as open for returns.
  - number: 123
    name: numDocksAvailable
    title: {en: Free docks}
    type: integer
    minimum: 0
    description: The docks that are free and work. A station without docks has no value.
  - number: 124
    name: offline
    title: {en: Offline}
    type: boolean
    description: Its operator says that it is not installed, or that it cannot be reached.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
