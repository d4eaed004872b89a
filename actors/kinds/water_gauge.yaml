name: water_gauge
title: {en: Pressure and flow gauge}
about: things
description: Measures the pressure at a node of a water network, or the net inflow of the zone that has the node.
source: terms of EPANET 2.2, with units as UN/CEFACT codes
attributes:
  - number: 1
    name: pressure
    title: {en: Pressure}
    type: number
    unit: BAR
    minimum: -1
    maximum: 40
    interval_s: 900
    plausible: {unchanged_max_s: 86400, may_rest_at: [0]}
  - number: 2
    name: inflow
    title: {en: Inflow}
    type: number
    unit: MQH
    minimum: -100000
    maximum: 100000
    interval_s: 900
    plausible: {unchanged_max_s: 10800, may_rest_at: [0], slow_unchanged_max_s: 43200, coarse_step: 0.5}
    description: Net inflow, excluding water that fills tanks or passes on to other zones.
  - number: 3
    name: node
    title: {en: Node}
    type: integer
    summary: state
    minimum: 0
    property: true
    description: As in water_pipe.
  - number: 101
    name: tank
    title: {en: Tank}
    type: text
    property: true
    refers_to: [water_tank]
    description: The tank that supplies it.
  - number: 111
    name: nodeId
    title: {en: Node id}
    type: text
    property: true
    description: Id of its node in the hydraulic model. It takes the place of node.
alarms:
  - 'low_pressure high: pressure < 2 hysteresis 0.2 for 15m'
  - 'high_pressure medium: pressure > 8 hysteresis 0.2 for 15m'
  # A dead meter often reads 0. With this limit, a frozen inflow raises an alarm too.
  - 'no_inflow medium: inflow < 0.001 for 24h'
alarm_titles:
  low_pressure: {en: Low pressure}
  high_pressure: {en: High pressure}
  no_inflow: {en: No inflow or a reverse flow for a day}
