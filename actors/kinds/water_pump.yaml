name: water_pump
title: {en: Water pump}
about: things
description: A pump for drinking water.
source: terms of EPANET 2.2, with units as UN/CEFACT codes
attributes:
  - number: 1
    name: running
    title: {en: Running}
    type: boolean
    writable: true
    interval_s: 300
    change_interval_s: 600
  - number: 2
    name: flow
    title: {en: Flow}
    type: number
    unit: MQH
    minimum: 0
    maximum: 100000
    interval_s: 300
    description: A booster behind another pump of the same tank reports 0.
  - number: 3
    name: activePower
    title: {en: Power}
    type: number
    unit: KWT
    minimum: 0
    maximum: 10000
    interval_s: 300
  - number: 4
    name: energyConsumed
    title: {en: Energy consumption}
    type: number
    unit: KWH
    summary: counter
    minimum: 0
    interval_s: 3600
    description: Energy drawn since its meter was fitted.
  - number: 101
    name: tank
    title: {en: Tank}
    type: text
    property: true
    refers_to: [water_tank]
    description: The tank that it fills.
  - number: 102
    name: tariff
    title: {en: Tariff}
    type: text
    property: true
    refers_to: [electricity_price]
    description: Its own price of electricity, if it has one.
  - number: 111
    name: startOrder
    title: {en: Start order}
    type: integer
    summary: state
    minimum: 1
    property: true
    description: The pumps of a tank start in this order. Those without one follow, in the order of their names.
  - number: 112
    name: headCurve
    title: {en: Pump curve}
    type: list
    bytes_max: 2000
    columns:
      - name: flow
        title: {en: Flow}
        type: number
        unit: MQH
      - name: head
        title: {en: Head}
        type: number
        unit: MTR
    property: true
    description: The head that it adds at its nominal speed. A single row is its design point.
  - number: 121
    name: ratedFlow
    title: {en: Rated flow}
    type: number
    unit: MQH
    minimum: 0
    maximum: 100000
    property: true
    description: What it lifts while it runs. It takes the place of flow for a pump without a flow meter. A booster has 0.
  - number: 122
    name: startLevel
    title: {en: Start level}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    property: true
    description: Its own level switch starts it below this level of its tank.
  - number: 123
    name: stopLevel
    title: {en: Stop level}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    property: true
    description: Its own level switch stops it above this level of its tank.
  - number: 124
    name: sourceTank
    title: {en: Source tank}
    type: text
    property: true
    refers_to: [water_tank]
    description: The tank whose water it draws, if other pumps fill that one.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
  - number: 201
    name: plan
    title: {en: Plan}
    type: list
    bytes_max: 2000
    columns:
      - name: time
        title: {en: From}
        type: integer
        unit: SEC
        time: true
      - name: running
        title: {en: Planned operation}
        type: number
        unit: P1
    derived: true
    description: When it is planned to run (100) and to rest (0) in the next 24 hours.
