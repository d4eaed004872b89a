name: bin_forecast
title: {en: Fill level forecast}
class: service
description: Forecasts when each bin is full, from its own history.
source: exponentially weighted mean and variance of the daily growth
headline: 'expects {fullByTomorrow} full bin(s) within a day'
attributes:
  - number: 10
    name: fullByTomorrow
    title: {en: Bins full within a day}
    type: integer
    minimum: 0
    description: Bins that are full within a day unless they are emptied.
  - number: 190
    name: completeness
    title: {en: Bins with sound data}
    type: number
    unit: P1
inputs:
  - kind: waste_container
    attribute: fillingLevel
    # Many sensors report only once or twice a day.
    age_max_s: 172800
    without: The forecast starts from the last trusted level, and the bin is not counted as full.
