name: electricity_price
title: {en: Electricity price}
about: things
description: What electric energy costs now where a district is connected.
source: day-ahead market, as Energinet publishes it for Denmark
attributes:
  - number: 1
    name: price
    title: {en: Price}
    type: number
    # Loggers send this for a failure. A minimum would exclude true prices in other currencies.
    plausible: {never: [-999]}
    interval_s: 900
    weekly_profile: true
    description: EUR/MWh; may be below zero.
  - number: 2
    name: comingPrices
    title: {en: Coming prices}
    type: list
    bytes_max: 600
    interval_s: 3600
    columns:
      - name: price
        title: {en: Price}
        type: number
    description: Published prices of the hours after the one of this reading, EUR/MWh.
  - number: 3
    name: co2Intensity
    title: {en: CO2 intensity}
    type: number
    minimum: 0
    maximum: 2000
    interval_s: 900
    description: Grams for a kWh.
  - number: 121
    name: quarterPrices
    title: {en: Prices of quarter hours}
    type: list
    bytes_max: 3200
    interval_s: 3600
    columns:
      - name: time
        title: {en: Time}
        type: integer
        unit: SEC
        time: true
      - name: price
        title: {en: Price (EUR/MWh)}
        type: number
      - name: tariff
        title: {en: Tariffs in it (EUR/MWh)}
        type: number
    description: Published prices of the coming quarter hours, and the part of each that exports do not earn.
  - number: 122
    name: includesTariffs
    title: {en: Includes tariffs}
    type: boolean
    property: true
    description: If so, the town's tariffs are not added. Without it, that is so while quarterPrices lists a tariff.
