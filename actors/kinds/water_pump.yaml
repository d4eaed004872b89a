name: water_pump
title: {en: Water pump, da: Vandpumpe}
about: things
description: A pump for drinking water.
source: terms of EPANET 2.2, with units as UN/CEFACT codes
attributes:
  - number: 1
    name: running
    title: {en: Running, da: I drift}
    type: boolean
    writable: true
    interval_s: 300
    change_interval_s: 600
  - number: 2
    name: flow
    title: {en: Flow, da: Flow}
    type: number
    unit: MQH
    minimum: 0
    maximum: 100000
    interval_s: 300
    description: A booster behind another pump of the same tank reports 0.
  - number: 3
    name: activePower
    title: {en: Power, da: Effekt}
    type: number
    unit: KWT
    minimum: 0
    maximum: 10000
    interval_s: 300
  - number: 101
    name: tank
    title: {en: Tank, da: Beholder}
    type: text
    property: true
    refers_to: [water_tank]
    description: The tank that it fills.
  - number: 102
    name: tariff
    title: {en: Tariff, da: Tarif}
    type: text
    property: true
    refers_to: [electricity_price]
    description: Its own price of electricity, if it has one.
  - number: 111
    name: startOrder
    title: {en: Start order, da: Startrækkefølge}
    type: integer
    summary: state
    minimum: 1
    property: true
    description: The pumps of a tank start in this order. Those without one follow, in the order of their names.
  - number: 112
    name: headCurve
    title: {en: Pump curve, da: Pumpekurve}
    type: list
    bytes_max: 2000
    columns:
      - name: flow
        title: {en: Flow, da: Flow}
        type: number
        unit: MQH
      - name: head
        title: {en: Head, da: Løftehøjde}
        type: number
        unit: MTR
    property: true
    description: The head that it adds at its nominal speed. A single row is its design point.
  - number: 121
    name: ratedFlow
    title: {en: Rated flow, da: Nominelt flow}
    type: number
    unit: MQH
    minimum: 0
    maximum: 100000
    property: true
    description: What it lifts while it runs. It takes the place of flow for a pump without a flow meter. A booster has 0.
  - number: 200
    name: reason
    title: {en: Reason, da: Begrundelse}
    type: text
    derived: true
    description: Why its service decided as it did.
  - number: 201
    name: plan
    title: {en: Plan, da: Plan}
    type: list
    bytes_max: 2000
    columns:
      - name: time
        title: {en: From, da: Fra}
        type: integer
        unit: SEC
        time: true
      - name: running
        title: {en: Planned operation, da: Planlagt drift}
        type: number
        unit: P1
    derived: true
    description: When it is planned to run (100) and to rest (0) in the next 24 hours.
