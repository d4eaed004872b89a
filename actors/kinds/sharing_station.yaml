name: sharing_station
title: {en: Bicycle and scooter station, da: Station til delecykler og løbehjul}
about: things
description: A dock or a marked area for shared bicycles or scooters.
source: GBFS 3.0 (station_information, station_status, vehicle_types)
attributes:
  - number: 1
    name: numVehiclesAvailable
    title: {en: Vehicles available, da: Ledige køretøjer}
    type: integer
    minimum: 0
    maximum: 1000
    interval_s: 300
  - number: 2
    name: capacity
    title: {en: Capacity, da: Kapacitet}
    type: integer
    minimum: 0
    maximum: 1000
    interval_s: 300
    property: true
    description: Places for vehicles.
  - number: 3
    name: formFactor
    title: {en: Vehicle type, da: Køretøjstype}
    type: enum
    values: [bicycle, scooter_standing]
    value_titles:
      bicycle: {en: Bicycle, da: Cykel}
      scooter_standing: {en: Scooter, da: Løbehjul}
    interval_s: 300
    property: true
  - number: 200
    name: reason
    title: {en: Reason, da: Begrundelse}
    type: text
    derived: true
    description: Why its service decided as it did.
