name: draining
class: service
description: Runs each stormwater pump while the water at its gauge is high.
source: an example
attributes:
  - number: 10
    name: pumpsReleased
    type: integer
    minimum: 0
    description: Pumps that are left to their local control.
  - number: 11
    name: startLevel
    type: number
    unit: MTR
    writable: true
    description: A pump runs above this level.
  - number: 12
    name: gain
    type: number
    unit: KWH
    description: The energy that a timer would have used, less that of the pumps, at 4 kW for each.
safe_state: {startLevel: 1.0}
baseline: {en: a timer that runs each pump for half of the time}
rough: true
reasons:
  high: {en: 'Runs, since the water is at {level:2} m.'}
  low: {en: 'Rests, since the water is at {level:2} m.'}
inputs:
  - kind: flood_level
    attribute: currentLevel
    required: true
    age_max_s: 1800
    releases: [pump.station]
    without: The pumps at this gauge are left to their local control.
  - kind: pump
    attribute: station
    required: true
    without: The pump is left to its local control.
