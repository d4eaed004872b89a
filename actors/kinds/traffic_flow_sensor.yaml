name: traffic_flow_sensor
title: {en: Traffic sensor}
about: things
description: Counts vehicles on a road segment and measures their speed.
source: Smart Data Models Transportation/TrafficFlowObserved 0.0.1; travelTime as in the open data of Aarhus
attributes:
  - number: 1
    name: intensity
    title: {en: Vehicle count}
    type: integer
    unit: C62
    minimum: 0
    maximum: 3000
    interval_s: 300
    # A quiet road may count nothing for hours; the service lighting checks that against its traffic.
    plausible: {unchanged_max_s: 10800, may_rest_at: [0]}
    description: Vehicles counted in the last five minutes.
  - number: 2
    name: averageVehicleSpeed
    title: {en: Average speed}
    type: number
    unit: KMH
    minimum: 0
    maximum: 250
    interval_s: 300
    # Many sensors repeat their last speed while the road is empty.
    plausible: {unchanged_max_s: 86400, may_rest_at: [0], slow_unchanged_max_s: 259200, coarse_step: 2}
    description: Mean speed of these vehicles.
  - number: 3
    name: travelTime
    title: {en: Travel time}
    type: number
    unit: SEC
    minimum: 0
    maximum: 86400
    interval_s: 300
    description: Median time that a vehicle took over the segment.
  - number: 4
    name: occupancy
    title: {en: Occupancy}
    type: number
    minimum: 0
    maximum: 1
    interval_s: 300
    description: Fraction of time in which a vehicle stood on the loop; not percent.
  - number: 5
    name: congested
    title: {en: Congested}
    type: boolean
    interval_s: 300
  - number: 6
    name: laneDirection
    title: {en: Direction of travel}
    type: enum
    values: [forward, backward]
    value_titles:
      forward: {en: Forward}
      backward: {en: Backward}
    property: true
  - number: 7
    name: segmentLength
    title: {en: Segment length}
    type: number
    unit: MTR
    minimum: 0
    maximum: 100000
    property: true
    description: Length of the segment.
  - number: 101
    name: upstream
    title: {en: Supplied from}
    type: text
    property: true
    refers_to: [any]
    description: The device through which it is supplied or connected.
  - number: 131
    name: jam
    title: {en: Jam}
    type: enum
    values: [none, usual, unusual, widespread]
    value_titles:
      none: {en: No jam}
      usual: {en: Usual jam}
      unusual: {en: Unusual jam}
      widespread: {en: One of many unusual jams}
    derived: true
    description: Whether traffic has stayed slow, and whether that is usual at this time of day.
  - number: 132
    name: jams
    title: {en: Latest jams}
    type: list
    bytes_max: 1000
    derived: true
    columns:
      - name: detected
        title: {en: Detected}
        type: integer
        unit: SEC
        time: true
      - name: lastSlow
        title: {en: Last slow report}
        type: integer
        unit: SEC
        time: true
      - name: lowestSpeed
        title: {en: Lowest speed}
        type: number
        unit: KMH
    description: The last 24 jams, the oldest first.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
alarms:
  - 'unusual_jam low: jam = unusual'
alarm_titles:
  unusual_jam: {en: Unusual jam}
texts:
  rule_unusual_jam:
    en: traffic is jammed at a time when it usually flows
