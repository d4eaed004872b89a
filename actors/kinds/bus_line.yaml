name: bus_line
title: {en: Bus line}
about: things
description: A line of public transport, with the departures that its operator has cancelled.
source: GTFS-Realtime TripUpdate (schedule_relationship of trips and of stops)
attributes:
  - number: 101
    name: cancellations
    title: {en: Cancellations}
    type: list
    bytes_max: 12000
    columns:
      - name: trip
        title: {en: Trip}
        type: text
      - name: start
        title: {en: First departure}
        type: integer
        unit: SEC
        time: true
      - name: omission
        title: {en: What is left out}
        type: text
        bytes_max: 1000
    description: For each affected departure, its trip as the timetable names it, its planned start in seconds since 1970, and `cancelled`, `deleted`, or the numbers of the stops that it skips (GTFS stop_sequence), separated by spaces.
