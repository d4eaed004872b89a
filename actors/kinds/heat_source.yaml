name: heat_source
title: {en: Heat source}
about: things
description: A boiler, a heat pump or a supplier of surplus heat at the heat plant of a district.
source: no Smart Data Model; named as the other kinds, with units as UN/CEFACT codes
attributes:
  - number: 1
    name: power
    title: {en: Heat output}
    type: number
    unit: KWT
    minimum: 0
    maximum: 1000000
    interval_s: 300
    description: Heat that it supplies now.
  - number: 2
    name: availablePower
    title: {en: Available output}
    type: number
    unit: KWT
    minimum: 0
    maximum: 1000000
    interval_s: 300
  - number: 3
    name: temperatureMax
    title: {en: Maximum temperature}
    type: number
    unit: CEL
    minimum: 0
    maximum: 200
    property: true
    description: The highest temperature to which it heats water.
  - number: 4
    name: cost
    title: {en: Marginal cost}
    type: number
    property: true
    description: EUR for one more MWh of heat.
  - number: 5
    name: powerSetpoint
    title: {en: Power setpoint}
    type: number
    unit: KWT
    minimum: 0
    maximum: 1000000
    writable: true
    interval_s: 300
    description: Maximum heat output. It supplies less while the plant's supply is warm enough.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
