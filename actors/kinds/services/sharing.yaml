name: sharing
class: service
description: Orders moves of shared bicycles and scooters from full stations to empty ones, as jobs for the service fleet.
source: GBFS 3.0 (station_status)
headline: 'moves {vehiclesToMove} bicycles and scooters between stations'
attributes:
  - number: 10
    name: vehiclesToMove
    type: integer
    minimum: 0
    description: Bicycles and scooters of the moves that are not done.
  - number: 11
    name: emptyStations
    type: integer
    minimum: 0
