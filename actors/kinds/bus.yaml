name: bus
title: {en: Bus}
about: things
description: A bus of the public transport.
source: Smart Data Models Transportation/Vehicle 0.2.4; VDV 452 terms for delay
attributes:
  - number: 1
    name: location
    title: {en: Current position}
    type: point
    interval_s: 10
    description: Where the bus is.
  - number: 2
    name: speed
    title: {en: Speed}
    type: number
    unit: KMH
    minimum: 0
    maximum: 150
    interval_s: 10
  - number: 3
    name: heading
    title: {en: Heading}
    type: number
    unit: DD
    summary: direction
    minimum: -1
    maximum: 360
    interval_s: 10
    description: Clockwise from north; -1 is not known.
  - number: 4
    name: serviceStatus
    title: {en: Operating status}
    type: enum
    values: [onRoute, parked, outOfService, broken]
    value_titles:
      onRoute: {en: On route}
      parked: {en: Parked}
      outOfService: {en: Out of service}
      broken: {en: Broken down}
    interval_s: 300
    description: Vehicle.serviceStatus
  - number: 5
    name: delay
    title: {en: Delay}
    type: integer
    unit: SEC
    minimum: -3600
    maximum: 86400
    interval_s: 60
    description: Behind the timetable; negative is early.
  - number: 6
    name: line
    title: {en: Line}
    type: text
    interval_s: 3600
  - number: 7
    name: occupancy
    title: {en: Occupancy}
    type: number
    minimum: 0
    maximum: 1
    interval_s: 60
    description: Taken fraction of all places; not percent.
  - number: 8
    name: battery
    title: {en: Battery level}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    interval_s: 300
    description: Charge of the traction battery; a fraction in the source model.
  - number: 9
    name: mileageFromOdometer
    title: {en: Odometer}
    type: number
    unit: KMT
    summary: counter
    minimum: 0
    interval_s: 3600
  # These three are reported together, as in VehiclePosition of GTFS-Realtime.
  - number: 10
    name: tripId
    title: {en: Trip}
    type: text
    interval_s: 10
    description: Trip that it runs (GTFS trip_id); empty when it runs none.
  - number: 11
    name: currentStopSequence
    title: {en: Stop number}
    type: integer
    summary: state
    minimum: 0
    interval_s: 10
    description: Stop at which it stands or to which it drives (GTFS stop_sequence).
  - number: 12
    name: currentStatus
    title: {en: Stop status}
    type: enum
    values: [INCOMING_AT, STOPPED_AT, IN_TRANSIT_TO]
    value_titles:
      INCOMING_AT: {en: Arriving}
      STOPPED_AT: {en: At the stop}
      IN_TRANSIT_TO: {en: In transit}
    interval_s: 10
  - number: 13
    name: departures
    title: {en: Earliest departures}
    type: list
    bytes_max: 4000
    writable: true
    shared_columns: 1
    columns:
      - name: trip
        title: {en: Trip}
        type: text
      - name: departure
        title: {en: Departure}
        type: number
        unit: SEC
        time: true
    description: A trip (GTFS trip_id), and for each of its stops the earliest time to leave, seconds since 1970.
  - number: 121
    name: trackedOnly
    title: {en: Only tracked}
    type: boolean
    description: Its gateway cannot send anything to it, so it gets no earliest departures.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
