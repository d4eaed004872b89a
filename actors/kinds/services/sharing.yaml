name: sharing
title: {en: Shared bicycles and scooters}
class: service
description: Orders moves of shared bicycles and scooters from full stations to empty ones, as jobs for the service fleet.
source: GBFS 3.0 (station_status)
headline: 'plans to move {vehiclesToMove} vehicle(s)'
baseline: {en: no moves between stations}
rough: true
attributes:
  - number: 10
    name: vehiclesToMove
    title: {en: Vehicles to move}
    type: integer
    minimum: 0
    description: The service has ordered this many bicycles and scooters to be moved, and the moves are not yet done.
  - number: 11
    name: emptyStations
    title: {en: Empty stations}
    type: integer
    minimum: 0
  - number: 100
    name: gain
    title: {en: Additional rentals}
    type: number
    unit: C62
    description: The service estimates from the vehicle counts how many rentals took place at stations that would have been empty without its moves. In the mode `advise`, it assumes that an empty station that it would refill has the mean rentals of the other stations.
reasons:
  baseline_no_moves:
    en: no moves between stations
  gets:
    en: 'Has {available} vehicle(s) for {capacity} places, and gets {quantity} from {other:name}.'
  gives:
    en: 'Has {available} vehicle(s) for {capacity} places, and gives {quantity} to {other:name}.'
  balanced:
    en: 'Needs no move, since its taken and its free places are each more than {percent} % of all.'
  no_partner:
    en: 'Has {available} vehicle(s) for {capacity} places, but no other station can exchange {quantity} or more with it now.'
  settling:
    en: 'Gets no other move until it has reported its count after the last one.'
  incomplete:
    en: 'Gets no moves, since it lacks a location or a `capacity`.'
  closed:
    en: 'Gets no moves, since it reports that it is closed for rentals or returns.'
texts:
  frozen:
    en: reports the same `numVehiclesAvailable` after two moves and gets no more
  incomplete:
    en: needs a location and a `capacity` to get moves
  too_many_stations:
    en: it checks only {most} of {all} stations for frozen counts
  move_scooters:
    en: Move {count} scooters.
  move_bicycles:
    en: Move {count} bicycles.
inputs:
  - kind: sharing_station
    attribute: numVehiclesAvailable
    required: true
    age_max_s: 3600
    without: The service orders no vehicles to be moved to or from the station.
  - kind: sharing_station
    attribute: capacity
    without: The service orders no vehicles to be moved to or from the station.
  - kind: sharing_station
    attribute: formFactor
    without: The service assumes that the station is for bicycles.
  - kind: sharing_station
    attribute: isRenting
    without: The service assumes that the station is open for rentals.
  - kind: sharing_station
    attribute: isReturning
    without: The service assumes that the station is open for returns.
  - kind: sharing_station
    attribute: numDocksAvailable
    without: The service assumes that all places without a vehicle are free.
  - kind: sharing_station
    attribute: offline
    without: The service assumes that the station is installed.
