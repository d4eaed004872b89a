name: city_figures
title: {en: City indicators, da: Byens nøgletal}
class: service
about: things
description: Gathers what the services of all districts report into figures of the city, by which cities can be compared.
source: ISO 37120:2018, ISO 37122:2019 and ITU-T Y.4903, where they fit
headline: 'counts {openWorkOrders} open work order(s)'
attributes:
  - number: 10
    name: managedStreetLighting
    title: {en: Managed street lighting, da: Styret gadebelysning}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    description: Lamps that a light performance management system steers (ISO 37122).
  - number: 11
    name: streetLightingEnergy
    title: {en: Street lighting consumption, da: Gadebelysningens elforbrug}
    type: number
    unit: MWH
    summary: counter
    minimum: 0
    description: Consumption of public street lighting (ISO 37120), since the service began.
  - number: 12
    name: streetLightingSaved
    title: {en: Street lighting savings, da: Besparelse på gadebelysning}
    type: number
    unit: P1
    description: Share of the energy that lamps would use at full light from dusk to dawn.
  - number: 13
    name: pm25
    title: {en: PM2.5, da: 'PM2,5'}
    type: number
    unit: GQ
    minimum: 0
    description: Fine particulate matter (ISO 37120), mean of the last day and of all districts that measure it, as the next two.
  - number: 14
    name: pm10
    title: {en: PM10, da: PM10}
    type: number
    unit: GQ
    minimum: 0
  - number: 15
    name: no2
    title: {en: NO2, da: NO2}
    type: number
    unit: GQ
    minimum: 0
  - number: 16
    name: hotSpots
    title: {en: Hot spots, da: Belastede steder}
    type: integer
    minimum: 0
    description: Places where air or noise was above a limit for many hours of the last day.
  - number: 17
    name: availableSpotNumber
    title: {en: Free spaces, da: Ledige pladser}
    type: integer
    minimum: 0
    description: Free parking places that are known in real time (ITU-T Y.4903).
  - number: 18
    name: vehicleEnergy
    title: {en: Energy charged into vehicles, da: El til elbiler}
    type: number
    unit: MWH
    summary: counter
    minimum: 0
    description: Charged into electric vehicles.
  - number: 19
    name: openWorkOrders
    title: {en: Open work orders, da: Åbne arbejdsordrer}
    type: integer
    minimum: 0
inputs:
  - kind: lighting
    attribute: lamps
    without: The district is left out of the managed street lighting.
    without_in:
      da: Distriktet tæller ikke med i den styrede gadebelysning.
  - kind: lighting
    attribute: energyUsed
    without: The district is left out of the consumption and the savings.
    without_in:
      da: Distriktet tæller ikke med i forbrug og besparelser.
  - kind: lighting
    attribute: energySaved
    without: The district is left out of the savings.
    without_in:
      da: Distriktet tæller ikke med i besparelserne.
  - kind: charging
    attribute: energyCharged
    without: The district is left out of the sum.
    without_in:
      da: Distriktet tæller ikke med i summen.
  - kind: parking_guidance
    attribute: availableSpotNumber
    without: The district is left out of the sum.
    without_in:
      da: Distriktet tæller ikke med i summen.
  - kind: hot_spots
    attribute: hotSpots
    without: The district is left out of the sum.
    without_in:
      da: Distriktet tæller ikke med i summen.
  - kind: hot_spots
    attribute: pm25
    without: The district is left out of the mean.
    without_in:
      da: Distriktet tæller ikke med i gennemsnittet.
  - kind: hot_spots
    attribute: pm10
    without: The district is left out of the mean.
    without_in:
      da: Distriktet tæller ikke med i gennemsnittet.
  - kind: hot_spots
    attribute: no2
    without: The district is left out of the mean.
    without_in:
      da: Distriktet tæller ikke med i gennemsnittet.
