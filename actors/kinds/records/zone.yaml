name: zone
title: {en: Low-emission zone}
class: record
description: A low-emission zone. Vehicles of a lower class get no stops in it, and their tours lead around it.
source: GBFS 2.2 (geofencing_zones), with one rule
closed: [lifted]
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [active, lifted]
    value_titles:
      active: {en: Active}
      lifted: {en: Lifted}
  - number: 2
    name: area
    title: {en: Area}
    type: geometry
    bytes_max: 15000
    description: A Polygon or a MultiPolygon.
  - number: 3
    name: emissionClassMin
    title: {en: Minimum Euro standard}
    type: integer
    minimum: 0
    maximum: 9
    description: The lowest Euro standard that may enter; 9 admits only vehicles without exhaust.
