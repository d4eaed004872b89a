name: water_pipe
title: {en: Water main}
about: things
description: A main between two nodes of the water network of a district, as the hydraulic model of the utility has it.
source: terms of EPANET 2.2, with units as UN/CEFACT codes
attributes:
  - number: 1
    name: startNode
    title: {en: Start node}
    type: integer
    summary: state
    minimum: 0
    property: true
    description: Pipes with the same node meet there. All tanks and reservoirs are node 0.
  - number: 2
    name: endNode
    title: {en: End node}
    type: integer
    summary: state
    minimum: 0
    property: true
  - number: 3
    name: length
    title: {en: Length}
    type: number
    unit: MTR
    minimum: 0
    maximum: 100000
    property: true
  - number: 4
    name: diameter
    title: {en: Diameter}
    type: number
    unit: MMT
    minimum: 10
    maximum: 5000
    property: true
  - number: 5
    name: roughness
    title: {en: Roughness}
    type: number
    minimum: 10
    maximum: 200
    property: true
    description: Hazen-Williams coefficient.
  - number: 6
    name: usualFlow
    title: {en: Mean flow}
    type: number
    unit: MQH
    minimum: -100000
    maximum: 100000
    property: true
    description: Mean flow from its start to its end.
  - number: 7
    name: valve
    title: {en: Valve}
    type: enum
    values: [none, shutOff, pressureReducing, pump]
    value_titles:
      none: {en: 'None'}
      shutOff: {en: Shut-off valve}
      pressureReducing: {en: Pressure-reducing valve}
      pump: {en: Pump}
    property: true
    description: A reducing valve or a pump holds the pressure at the end node.
  - number: 111
    name: startNodeId
    title: {en: Start node id}
    type: text
    property: true
    description: Id of its start in the hydraulic model. It takes the place of startNode, unless that is 0.
  - number: 112
    name: endNodeId
    title: {en: End node id}
    type: text
    property: true
    description: As startNodeId, for its end.
  - number: 113
    name: closed
    title: {en: Closed}
    type: boolean
    property: true
    description: No water passes it in normal operation.
  - number: 114
    name: headLoss
    title: {en: Head loss}
    type: number
    unit: MTR
    minimum: 0
    maximum: 1000
    property: true
    description: Head loss of a valve at its usual flow. It replaces length, diameter and roughness.
