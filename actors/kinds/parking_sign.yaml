name: parking_sign
title: {en: Parking sign}
about: things
description: A sign at a road that leads to a garage.
source: NTCIP 1203 (dynamic message signs) in spirit
attributes:
  - number: 1
    name: destination
    title: {en: Directs to}
    type: text
    writable: true
    interval_s: 3600
    description: Name of the garage that it leads to; empty when it shows nothing.
  - number: 101
    name: upstream
    title: {en: Supplied from}
    type: text
    property: true
    refers_to: [any]
    description: The device through which it is supplied or connected.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
safe_state:
  destination: ''
safe_after_s: 1800
