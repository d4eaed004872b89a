name: transformer
title: {en: Transformer}
about: things
description: The transformer that feeds a district.
source: no Smart Data Model; named as the other kinds, with units as UN/CEFACT codes
attributes:
  - number: 1
    name: activePower
    title: {en: Load}
    type: number
    unit: KWT
    minimum: -1000000
    maximum: 1000000
    interval_s: 60
    # Some gateways repeat the mean of a quarter of an hour.
    plausible: {unchanged_max_s: 1800}
    description: Positive when the district takes energy.
  - number: 2
    name: powerRating
    title: {en: Rated power}
    type: number
    unit: KWT
    minimum: 0
    maximum: 1000000
    property: true
    description: Maximum continuous load in either direction.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
alarms:
  - 'overload high: activePower > powerRating for 5m'
alarm_titles:
  overload: {en: Overload}
