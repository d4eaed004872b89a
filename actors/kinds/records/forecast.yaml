name: forecast
title: {en: Forecast}
class: record
description: Forecasts for the whole city, in the record city/forecast. Each row holds from its time until the next one.
source: Kvarter; quarter hours as on the European day-ahead market
closed: [withdrawn]
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [current, withdrawn]
    value_titles:
      current: {en: Current}
      withdrawn: {en: Withdrawn}
    description: Services use it unless it is withdrawn.
  - number: 2
    name: prices
    title: {en: Electricity prices}
    type: list
    bytes_max: 4600
    property: true
    columns:
      - name: time
        title: {en: Time}
        type: integer
        unit: SEC
        time: true
      - name: price
        title: {en: Price (EUR/MWh)}
        type: number
    description: Price of electricity, EUR/MWh. There is room for two days of quarter hours.
  - number: 3
    name: co2Intensities
    title: {en: CO2 intensity}
    type: list
    bytes_max: 3900
    property: true
    columns:
      - name: time
        title: {en: Time}
        type: integer
        unit: SEC
        time: true
      - name: co2Intensity
        title: {en: CO2 intensity (g/kWh)}
        type: number
        minimum: 0
        maximum: 2000
    description: Grams of CO2 for a kWh of electricity.
  - number: 4
    name: precipitation
    title: {en: Precipitation}
    type: list
    bytes_max: 2500
    property: true
    columns:
      - name: time
        title: {en: Time}
        type: integer
        unit: SEC
        time: true
      - name: precipitation
        title: {en: Precipitation}
        type: number
        unit: MMT
        minimum: 0
        maximum: 500
    description: Rain and snow that fall until the next row.
  - number: 5
    name: temperatures
    title: {en: Temperature}
    type: list
    bytes_max: 2500
    property: true
    columns:
      - name: time
        title: {en: Time}
        type: integer
        unit: SEC
        time: true
      - name: temperature
        title: {en: Temperature}
        type: number
        unit: CEL
        minimum: -60
        maximum: 60
    description: Temperature of the air.
  - number: 6
    name: solarRadiation
    title: {en: Solar radiation}
    type: list
    bytes_max: 2500
    property: true
    columns:
      - name: time
        title: {en: Time}
        type: integer
        unit: SEC
        time: true
      - name: solarRadiation
        title: {en: Solar radiation}
        type: number
        unit: D54
        minimum: 0
        maximum: 2000
    description: Global radiation on a horizontal surface.
  - number: 7
    name: tariffs
    title: {en: Tariffs}
    type: list
    bytes_max: 380
    property: true
    columns:
      - name: from
        title: {en: From}
        type: number
        unit: HUR
        minimum: 0
        maximum: 24
      - name: tariff
        title: {en: Tariff (EUR/MWh)}
        type: number
    description: Added to the price of bought electricity, by the local time of day. The last row holds until the first.
  - number: 8
    name: fixedPrice
    title: {en: Fixed price (EUR/MWh)}
    type: number
    minimum: 0
    maximum: 10000
    property: true
    description: Price of electricity while no other is known, EUR/MWh. The tariffs are added to it.
  - number: 9
    name: fixedCo2Intensity
    title: {en: Fixed CO2 intensity (g/kWh)}
    type: number
    minimum: 0
    maximum: 2000
    property: true
    description: Grams of CO2 for a kWh of electricity while no other intensity is known.
  - number: 10
    name: exportShare
    title: {en: Share of the price for exports}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    property: true
    description: Exported electricity earns this share of the price without tariffs. Without it, 0.
  - number: 11
    name: exportPrice
    title: {en: Fixed pay for exports (EUR/MWh)}
    type: number
    minimum: -10000
    maximum: 10000
    property: true
    description: What exported electricity earns besides its share of the price, EUR/MWh. A fee is negative. Without it, 0.
  - number: 12
    name: currency
    title: {en: Currency}
    type: text
    bytes_max: 3
    property: true
    description: The code of the town's currency after ISO 4217, such as DKK. Services count in euros; the page and reasons convert them with exchangeRate.
  - number: 13
    name: exchangeRate
    title: {en: Value of one euro}
    type: number
    minimum: 0
    property: true
    description: The value of one euro in the town's currency. For DKK, the central rate applies without it.
