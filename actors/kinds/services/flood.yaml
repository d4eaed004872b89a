name: flood
class: service
description: Says how much time is left until water overflows, steers the gates of basins, and runs storm pumps.
source: real-time control by degree of filling
headline: 'holds back {waterHeld} of rain'
attributes:
  - number: 10
    name: waterHeld
    type: number
    unit: MTQ
    minimum: 0
  - number: 11
    name: fallback
    type: text
    description: What it does without readings that it lacks; empty if it lacks none.
