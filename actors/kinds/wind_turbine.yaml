name: wind_turbine
title: {en: Wind turbine}
about: things
description: A wind turbine.
source: the names of the kind solar, after Smart Data Models and SunSpec
attributes:
  - number: 1
    name: activePower
    title: {en: Power}
    type: number
    unit: KWT
    minimum: -1000
    maximum: 100000
    interval_s: 60
    description: Power generated now; negative for its own use in a calm.
  - number: 2
    name: nominalPeakPowerGeneration
    title: {en: Rated power}
    type: number
    unit: KWT
    minimum: 0
    maximum: 100000
    property: true
    description: Rated power.
  - number: 3
    name: powerLimit
    title: {en: Power limit}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    writable: true
    interval_s: 300
    description: Curtailment, percent of rated power.
  - number: 121
    name: transformer
    title: {en: Transformer}
    type: text
    property: true
    refers_to: [transformer]
    description: The transformer that it is connected to. Needed only in a district with several.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
