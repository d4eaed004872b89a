name: tour
title: {en: Tour, da: Tur}
class: record
description: The work order of the crew of a vehicle. Each vehicle has one, which is rewritten for each of its tours.
source: Kvarter; assignedTo and expectedBy as in work_order
closed: [done]
kept_days: 7
attributes:
  - number: 1
    name: status
    title: {en: Status, da: Status}
    type: enum
    values: [underway, done, cancelled]
    value_titles:
      underway: {en: Under way, da: I gang}
      done: {en: Done, da: Udført}
      cancelled: {en: Cancelled, da: Annulleret}
    description: While people hold it at cancelled, other vehicles get the stops.
  - number: 2
    name: assignedTo
    title: {en: Vehicle, da: Køretøj}
    type: text
    refers_to: [fleet_vehicle]
    description: The vehicle, as DISTRICT/DEVICE.
  - number: 3
    name: stopsLeft
    title: {en: Stops left, da: Resterende stop}
    type: integer
    minimum: 0
  - number: 4
    name: length
    title: {en: Length, da: Længde}
    type: number
    unit: KMT
    minimum: 0
    description: From where the vehicle was when the tour was last planned.
  - number: 5
    name: expectedBy
    title: {en: Expected completion, da: Forventet færdig}
    type: number
    unit: SEC
    time: true
    description: When it should be done, seconds since 1970.
  - number: 6
    name: stops
    title: {en: Stops, da: Stop}
    type: list
    bytes_max: 12800
    columns:
      - name: id
        title: {en: ID, da: Id}
        type: integer
      - name: action
        title: {en: Action, da: Handling}
        type: enum
        values: [empty, unload, pickUp, deliver, wait]
        value_titles:
          empty: {en: Empty, da: Tøm}
          unload: {en: Unload, da: Aflæs}
          pickUp: {en: Pick up, da: Afhent}
          deliver: {en: Deliver, da: Levér}
          wait: {en: Wait, da: Vent}
      - name: subject
        title: {en: Bin or job, da: Beholder eller opgave}
        type: text
        refers_to: [waste_container, job]
      - name: latitude
        title: {en: Latitude, da: Breddegrad}
        type: number
        unit: DD
      - name: longitude
        title: {en: Longitude, da: Længdegrad}
        type: number
        unit: DD
      - name: notBefore
        title: {en: Not before, da: Tidligst}
        type: integer
        unit: SEC
        time: true
        description: 0 means any time.
      - name: quantity
        title: {en: Pieces, da: Antal kolli}
        type: integer
    description: As in fleet_vehicle.
  - number: 7
    name: servedStops
    title: {en: Served stops, da: Udførte stop}
    type: list
    bytes_max: 3500
    columns:
      - name: id
        title: {en: ID, da: Id}
        type: integer
    description: Ids of those that are served.
texts:
  too_many_stops:
    en: the last search for tours has left out {count} bins or jobs, since it takes at most {most} stops
    da: den seneste ruteplanlægning udelod {count} beholdere eller opgaver, da den højst kan rumme {most} stop
  stalled:
    en: '{vehicles:name}: no new stop in `servedStops` for 2 h ({outcome:text})'
    da: '{vehicles:name}: intet nyt stop er betjent i 2 timer ({outcome:text})'
  relieved:
    en: other vehicles take the stops
    da: andre køretøjer overtager stoppene
  not_relieved:
    en: no other vehicle is on duty
    da: ingen andre køretøjer er i tjeneste
  no_new_stops:
    en: '{lack:text} and gets no new stops'
    da: '{lack:text} og får ingen nye stop'
  no_gateway:
    en: has no gateway
    da: har ingen gateway
  no_location:
    en: has no `location`
    da: melder ingen position
  no_status:
    en: has no `serviceStatus`
    da: melder ingen driftsstatus
  unreadable:
    en: the stops of {vehicles:name} cannot be read, and count as none
    da: stoppene for {vehicles:name} kan ikke læses og tæller ikke med
