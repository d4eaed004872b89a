name: bus_stop
title: {en: Bus stop}
about: things
description: A public transport stop, or the sign at it.
source: GTFS Schedule (stops.txt); GTFS-Realtime StopTimeEvent for time; Smart Data Models UrbanMobility/GtfsStop 0.0.1
attributes:
  - number: 1
    name: arrivals
    title: {en: Arrivals}
    type: list
    bytes_max: 4000
    writable: true
    columns:
      - name: line
        title: {en: Line}
        type: text
      - name: destination
        title: {en: Destination}
        type: text
      - name: trip
        title: {en: Trip}
        type: text
      - name: arrival
        title: {en: Arrival}
        type: number
        unit: SEC
        time: true
    description: For each of the next buses, soonest first, its line, destination, trip (GTFS trip_id), and time of arrival, seconds since 1970.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
safe_state:
  arrivals: '[]'
safe_after_s: 600
