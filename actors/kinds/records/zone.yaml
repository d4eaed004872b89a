name: zone
class: record
description: A low-emission zone. Vehicles of a lower class get no stops in it, and their tours lead around it.
source: GBFS 2.2 (geofencing_zones), with one rule
closed: [lifted]
attributes:
  - number: 1
    name: status
    type: enum
    values: [active, lifted]
  - number: 2
    name: area
    type: geometry
    bytes_max: 15000
    description: A Polygon or a MultiPolygon.
  - number: 3
    name: emissionClassMin
    type: integer
    minimum: 0
    maximum: 9
    description: The lowest Euro standard that may enter; 9 admits only vehicles without exhaust.
