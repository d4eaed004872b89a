name: sharing
title: {en: Shared bicycles and scooters, da: Delecykler og løbehjul}
class: service
description: Orders moves of shared bicycles and scooters from full stations to empty ones, as jobs for the service fleet.
source: GBFS 3.0 (station_status)
headline: 'plans to move {vehiclesToMove} vehicle(s)'
baseline: {en: no moves between stations, da: ingen flytning mellem stationer}
attributes:
  - number: 10
    name: vehiclesToMove
    title: {en: Vehicles to move, da: Køretøjer til flytning}
    type: integer
    minimum: 0
    description: Bicycles and scooters of the moves that are not done.
  - number: 11
    name: emptyStations
    title: {en: Empty stations, da: Tomme stationer}
    type: integer
    minimum: 0
  - number: 100
    name: gain
    title: {en: Additional rentals, da: Ekstra udlejninger}
    type: number
    unit: C62
    description: Estimated from the counts, as the rentals at stations that would have been empty without the moves. While it advises, an empty station that would get a move counts with the mean rentals of the others.
    description_in:
      da: Skønnet ud fra tællingerne som udlejningerne på stationer, der ville have været tomme uden flytningerne. Mens tjenesten kun rådgiver, tæller en tom station, der ville blive fyldt op, med de øvriges gennemsnit.
reasons:
  gets:
    en: 'Has {available} vehicle(s) for {capacity} places, and gets {quantity} from {other:name}.'
    da: 'Har {available} køretøj(er) til {capacity} pladser og får {quantity} fra {other:name}.'
  gives:
    en: 'Has {available} vehicle(s) for {capacity} places, and gives {quantity} to {other:name}.'
    da: 'Har {available} køretøj(er) til {capacity} pladser og afgiver {quantity} til {other:name}.'
  balanced:
    en: 'Needs no move, since its taken and its free places are each more than {percent} % of all.'
    da: 'Behøver ingen flytning, da både de optagne og de ledige pladser udgør over {percent} %.'
  no_partner:
    en: 'Has {available} vehicle(s) for {capacity} places, but no other station can exchange {quantity} or more with it now.'
    da: 'Har {available} køretøj(er) til {capacity} pladser, men ingen anden station kan udveksle mindst {quantity} med den nu.'
  settling:
    en: 'Gets no other move until it has reported its count after the last one.'
    da: 'Får ingen ny flytning, før den har meldt sit antal efter den seneste.'
  incomplete:
    en: 'Gets no moves, since it lacks a location or a `capacity`.'
    da: 'Får ingen flytninger, da den mangler placering eller `capacity`.'
texts:
  frozen:
    en: reports the same `numVehiclesAvailable` after two moves and gets no more
    da: melder samme antal ledige køretøjer efter to flytninger og får ikke flere
  incomplete:
    en: needs a location and a `capacity` to get moves
    da: skal have en placering og en kapacitet for at indgå i flytninger
  too_many_stations:
    en: it checks only {most} of {all} stations for frozen counts
    da: tjenesten kontrollerer kun {most} af {all} stationer for fastlåste tællinger
  move_scooters:
    en: Move {count} scooters.
    da: Flyt {count} løbehjul.
  move_bicycles:
    en: Move {count} bicycles.
    da: Flyt {count} cykler.
inputs:
  - kind: sharing_station
    attribute: numVehiclesAvailable
    required: true
    age_max_s: 3600
    without: The station gets no moves.
    without_in:
      da: Stationen indgår ikke i flytninger.
  - kind: sharing_station
    attribute: capacity
    without: The station gets no moves.
    without_in:
      da: Stationen indgår ikke i flytninger.
  - kind: sharing_station
    attribute: formFactor
    without: The station counts as one for bicycles.
    without_in:
      da: Stationen regnes som en cykelstation.
