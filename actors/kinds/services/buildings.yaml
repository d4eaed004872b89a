name: buildings
class: service
description: Heats each building for the hours in which it is used, and ventilates it by its CO2.
source: optimum start and stop; trim and respond
headline: 'keeps {heatedBuildings} buildings warm, and sets the others back'
attributes:
  - number: 10
    name: heatedBuildings
    type: integer
    minimum: 0
    description: Buildings that are used, or warm up for their use.
  - number: 11
    name: fallback
    type: text
    description: What it does without readings that it lacks; empty if it lacks none.
  - number: 20
    name: comfortTemperature
    type: number
    unit: CEL
    minimum: 19
    maximum: 24
    writable: true
  - number: 21
    name: setbackTemperature
    type: number
    unit: CEL
    minimum: 8
    maximum: 19
    writable: true
  - number: 22
    name: co2Max
    type: number
    unit: '59'
    minimum: 700
    maximum: 1200
    writable: true
safe_state:
  comfortTemperature: 20.5
  setbackTemperature: 16
  co2Max: 1000
