name: tour
title: {en: Tour}
class: record
description: The work order of the crew of a vehicle. Each vehicle has one, which is rewritten for each of its tours.
source: Kvarter; assignedTo and expectedBy as in work_order
closed: [done]
kept_days: 7
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [underway, done, cancelled]
    value_titles:
      underway: {en: Under way}
      done: {en: Done}
      cancelled: {en: Cancelled}
    description: While people hold it at cancelled, other vehicles get the stops.
  - number: 2
    name: assignedTo
    title: {en: Vehicle}
    type: text
    refers_to: [fleet_vehicle]
    description: The vehicle, as DISTRICT/DEVICE.
  - number: 3
    name: stopsLeft
    title: {en: Stops left}
    type: integer
    minimum: 0
  - number: 4
    name: length
    title: {en: Length}
    type: number
    unit: KMT
    minimum: 0
    description: From where the vehicle was when the tour was last planned.
  - number: 5
    name: expectedBy
    title: {en: Expected completion}
    type: number
    unit: SEC
    time: true
    description: When it should be done, seconds since 1970.
  - number: 6
    name: stops
    title: {en: Stops}
    type: list
    bytes_max: 12800
    columns:
      - name: id
        title: {en: ID}
        type: integer
      - name: action
        title: {en: Action}
        type: enum
        values: [empty, unload, pickUp, deliver, wait]
        value_titles:
          empty: {en: Empty}
          unload: {en: Unload}
          pickUp: {en: Pick up}
          deliver: {en: Deliver}
          wait: {en: Wait}
      - name: subject
        title: {en: Bin or job}
        type: text
        refers_to: [waste_container, job]
      - name: latitude
        title: {en: Latitude}
        type: number
        unit: DD
      - name: longitude
        title: {en: Longitude}
        type: number
        unit: DD
      - name: notBefore
        title: {en: Not before}
        type: integer
        unit: SEC
        time: true
        description: 0 means any time.
      - name: quantity
        title: {en: Pieces}
        type: integer
    description: As in fleet_vehicle.
  - number: 7
    name: servedStops
    title: {en: Served stops}
    type: list
    bytes_max: 3500
    columns:
      - name: id
        title: {en: ID}
        type: integer
    description: Ids of those that are served.
texts:
  too_many_stops:
    en: the last search for tours has left out {count} bins or jobs, since it takes at most {most} stops
  stalled:
    en: '{vehicles:name}: no new stop in `servedStops` for 2 h ({outcome:text})'
  relieved:
    en: other vehicles take the stops
  not_relieved:
    en: no other vehicle is on duty
  no_new_stops:
    en: '{lack:text} and gets no new stops'
  no_gateway:
    en: has no gateway
  no_location:
    en: has no `location`
  no_status:
    en: has no `serviceStatus`
  unreadable:
    en: the stops of {vehicles:name} cannot be read, and count as none
