name: heat_plant
title: {en: Heating plant}
about: things
description: The plant that feeds the heat network of a district.
source: EN 1434 terms; no Smart Data Model exists
attributes:
  - number: 1
    name: supplyTemperature
    title: {en: Supply temperature}
    type: number
    unit: CEL
    minimum: 0
    maximum: 150
    interval_s: 300
    plausible: {never: [0]}
  - number: 2
    name: returnTemperature
    title: {en: Return temperature}
    type: number
    unit: CEL
    minimum: 0
    maximum: 150
    interval_s: 300
    plausible: {never: [0]}
  - number: 3
    name: flow
    title: {en: Flow}
    type: number
    unit: MQH
    minimum: 0
    maximum: 100000
    interval_s: 300
  - number: 4
    name: power
    title: {en: Heat output}
    type: number
    unit: KWT
    minimum: 0
    maximum: 1000000
    interval_s: 300
    description: Heat that it feeds in.
  - number: 5
    name: flowMax
    title: {en: Maximum flow}
    type: number
    unit: MQH
    minimum: 0
    maximum: 100000
    property: true
    description: Maximum flow that its pumps can circulate.
  - number: 6
    name: supplySetpoint
    title: {en: Supply setpoint}
    type: number
    unit: CEL
    minimum: 60
    maximum: 95
    writable: true
    interval_s: 300
    change_max: 1
    change_interval_s: 600
    description: Changes slowly, since pipes expand.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
