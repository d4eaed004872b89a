name: timetable
title: {en: Timetable}
class: record
description: Trips of a line with the same stops, the same times between them, and the same days.
source: GTFS Schedule (trips.txt, stop_times.txt, calendar.txt); Smart Data Models UrbanMobility/GtfsTrip 0.0.1
closed: [expired]
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [valid, expired]
    value_titles:
      valid: {en: Valid}
      expired: {en: Expired}
    description: An import of timetables marks those that it replaces as expired.
  - number: 2
    name: line
    title: {en: Line}
    type: text
    description: Name of the line for passengers (GTFS route_short_name).
  - number: 3
    name: headSign
    title: {en: Destination}
    type: text
    description: Destination (GTFS trip_headsign).
  - number: 4
    name: stops
    title: {en: Stops}
    type: list
    bytes_max: 6000
    columns:
      - name: stop
        title: {en: Stop}
        type: text
        refers_to: [bus_stop]
    description: The stops in order, as DISTRICT/DEVICE.
  - number: 5
    name: stopSequences
    title: {en: Stop numbers}
    type: list
    bytes_max: 800
    columns:
      - name: sequence
        title: {en: Stop number}
        type: integer
    description: Number of each stop in the trip (GTFS stop_sequence).
  - number: 6
    name: arrivalTimes
    title: {en: Arrival times}
    type: list
    bytes_max: 1200
    columns:
      - name: arrival
        title: {en: Arrival}
        type: integer
        unit: SEC
    description: For each stop, seconds after the departure from the first.
  - number: 7
    name: departureTimes
    title: {en: Departure times}
    type: list
    bytes_max: 1200
    columns:
      - name: departure
        title: {en: Departure}
        type: integer
        unit: SEC
    description: For each stop, seconds after the departure from the first.
  - number: 8
    name: trips
    title: {en: Trips}
    type: list
    bytes_max: 4000
    columns:
      - name: trip
        title: {en: Trip}
        type: text
      - name: start
        title: {en: First departure}
        type: integer
        unit: SEC
      - name: block
        title: {en: Block}
        type: text
    description: For each trip, its id (GTFS trip_id), its first departure in seconds after midnight, and the trips that one bus runs in turn (GTFS block_id).
  - number: 9
    name: firstDay
    title: {en: First day}
    type: text
    description: The first day on which the trips may run, as 2026-12-31.
  - number: 10
    name: operatingDays
    title: {en: Operating days}
    type: text
    bytes_max: 1200
    description: A digit for each day from the first on, 1 if the trips run.
  - number: 11
    name: timezone
    title: {en: Time zone}
    type: text
    description: Time zone of all times (GTFS agency_timezone). Midnight is 12 hours before noon.
  - number: 12
    name: boarding
    title: {en: Boarding and alighting}
    type: text
    bytes_max: 400
    description: A digit for each stop, 0 if passengers may get on and off, 1 only off, 2 only on, 3 neither (GTFS pickup_type, drop_off_type). Without it, all are 0.
  - number: 13
    name: stopHeadSigns
    title: {en: Destination changes}
    type: list
    bytes_max: 1200
    columns:
      - name: sequence
        title: {en: Stop number}
        type: integer
      - name: headSign
        title: {en: Destination}
        type: text
    description: For each stop at which the destination changes, its number in the trip and the destination from there on (GTFS stop_headsign).
  - number: 14
    name: routeId
    title: {en: Route id}
    type: text
    description: The operator's id of the route (GTFS route_id), by which a live position may name its trip.
  - number: 15
    name: directionId
    title: {en: Direction}
    type: text
    description: 0 or 1 (GTFS direction_id), if the timetable states it.
