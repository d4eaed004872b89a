name: road_segment
title: {en: Road segment}
about: things
description: A street between two crossings. With all of them, a program knows the network of streets.
source: Smart Data Models Transportation/RoadSegment 0.4.1; it has no crossings, so startCrossing, endCrossing and oneWay are added
attributes:
  - number: 1
    name: roadName
    title: {en: Street name}
    type: text
    property: true
  - number: 2
    name: roadClass
    title: {en: Road class}
    type: enum
    values: [NATIONAL_HIGHWAY, STATE_HIGHWAY, MAJOR_DISTRICT_ROAD, OTHER_DISTRICT_ROAD, MAJOR_CITY_ROAD, MINOR_CITY_ROAD, OTHER_PUBLIC_ROAD, SERVICE_ROAD, PORT_ROAD, PRIVATE_ROAD]
    value_titles:
      NATIONAL_HIGHWAY: {en: Motorway}
      STATE_HIGHWAY: {en: Trunk road}
      MAJOR_DISTRICT_ROAD: {en: Major regional road}
      OTHER_DISTRICT_ROAD: {en: Other regional road}
      MAJOR_CITY_ROAD: {en: Major urban road}
      MINOR_CITY_ROAD: {en: Local road}
      OTHER_PUBLIC_ROAD: {en: Other public road}
      SERVICE_ROAD: {en: Service road}
      PORT_ROAD: {en: Port road}
      PRIVATE_ROAD: {en: Private road}
    property: true
  - number: 3
    name: length
    title: {en: Length}
    type: number
    unit: KMT
    minimum: 0
    maximum: 100
    property: true
  - number: 4
    name: maximumAllowedSpeed
    title: {en: Speed limit}
    type: number
    unit: KMH
    minimum: 0
    maximum: 130
    property: true
  - number: 5
    name: totalLaneNumber
    title: {en: Lanes}
    type: integer
    minimum: 1
    maximum: 16
    property: true
    description: Lanes in both directions together.
  - number: 6
    name: location
    title: {en: Centre line}
    type: geometry
    bytes_max: 4000
    property: true
    description: The middle of the street, from its start to its end.
  - number: 7
    name: startCrossing
    title: {en: Start junction}
    type: integer
    summary: state
    minimum: 0
    property: true
    description: Number of the crossing at the start. Segments with the same crossing meet there. A traffic signal has the number in its label `crossing`.
  - number: 8
    name: endCrossing
    title: {en: End junction}
    type: integer
    summary: state
    minimum: 0
    property: true
    description: Number of the crossing at the end, which may be a dead end.
  - number: 101
    name: oneWay
    title: {en: One-way}
    type: boolean
    property: true
    description: Vehicles may drive only from the start to the end.
