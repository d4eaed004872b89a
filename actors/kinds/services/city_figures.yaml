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
    group: technical
    standard: 'ISO 37122: Percentage of street lighting managed by a light performance management system'
    description: Lamps in districts with automatic lighting ÷ all registered lamps.
    description_in:
      da: Lamper i distrikter med automatisk belysning divideret med alle registrerede lamper.
  - number: 11
    name: streetLightingEnergy
    title: {en: Street lighting consumption, da: Gadebelysningens elforbrug}
    type: number
    unit: MWH
    summary: counter
    minimum: 0
    group: environmental
    description: Sum over all lamps of rated power × level × time.
    description_in:
      da: Summen af mærkeeffekt × lysniveau × tid for alle lamper.
  - number: 12
    name: streetLightingSaved
    title: {en: Street lighting savings, da: Besparelse på gadebelysning}
    type: number
    unit: P1
    group: environmental
    description: Energy saved ÷ energy at full light from dusk to dawn, over all nights so far.
    description_in:
      da: Sparet energi divideret med energi ved fuldt lys fra skumring til daggry, for alle nætter indtil nu.
  - number: 13
    name: pm25
    title: {en: PM2.5, da: 'PM2,5'}
    type: number
    unit: GQ
    minimum: 0
    group: environmental
    standard: 'ISO 37120: Fine particulate matter (PM2.5) concentration'
    description: Mean of the districts' PM2.5 in the last 24 hours.
    description_in:
      da: Gennemsnit af distrikternes PM2,5 i det seneste døgn.
  - number: 14
    name: pm10
    title: {en: PM10, da: PM10}
    type: number
    unit: GQ
    minimum: 0
    group: environmental
    standard: 'ISO 37120: Particulate matter (PM10) concentration'
    description: Mean of the districts' PM10 in the last 24 hours.
    description_in:
      da: Gennemsnit af distrikternes PM10 i det seneste døgn.
  - number: 15
    name: no2
    title: {en: NO2, da: NO2}
    type: number
    unit: GQ
    minimum: 0
    group: environmental
    standard: 'ISO 37120: NO2 (nitrogen dioxide) concentration'
    description: Mean of the districts' NO2 in the last 24 hours.
    description_in:
      da: Gennemsnit af distrikternes NO2 i det seneste døgn.
  - number: 16
    name: hotSpots
    title: {en: Hot spots, da: Belastede steder}
    type: integer
    minimum: 0
    group: environmental
    description: Places where air or noise was above a limit for many hours of the last day.
    description_in:
      da: Steder, hvor luft eller støj lå over en grænse i mange timer af det seneste døgn.
  - number: 17
    name: availableSpotNumber
    title: {en: Free spaces, da: Ledige pladser}
    type: integer
    minimum: 0
    group: citizens
    description: Free spaces in garages + free parking bays.
    description_in:
      da: Ledige pladser i p-huse + ledige p-båse.
  - number: 18
    name: vehicleEnergy
    title: {en: Energy charged into vehicles, da: El til elbiler}
    type: number
    unit: MWH
    summary: counter
    minimum: 0
    group: environmental
    about_people: true
    description: Sum over all chargers of power × time.
    description_in:
      da: Summen af effekt × tid for alle ladere.
  - number: 19
    name: openWorkOrders
    title: {en: Open work orders, da: Åbne arbejdsordrer}
    type: integer
    minimum: 0
    group: governance
    description: Number of work orders whose status is open.
    description_in:
      da: Antal arbejdsordrer med status åben.
  - number: 20
    name: adaptiveJunctions
    title: {en: Adaptive traffic signals, da: Adaptive signalanlæg}
    type: number
    unit: P1
    group: technical
    standard: 'ITU-T Y.4903: Intersection control'
    description: Signals with working detectors in districts with automatic control ÷ all registered signals.
    description_in:
      da: Signalanlæg med fungerende detektorer i distrikter med automatisk styring divideret med alle registrerede anlæg.
  - number: 21
    name: peakLoadAvoided
    title: {en: Peak load avoided, da: Undgået spidslast}
    type: number
    unit: KWH
    summary: balance
    group: technical
    description: Energy above each transformer's mean load without the service − the same with it, estimated.
    description_in:
      da: Energi over hver transformers middellast uden tjenesten − det samme med den, skønnet.
  - number: 22
    name: badHeatInstallations
    title: {en: Heat installations with poor cooling, da: Varmeanlæg med dårlig afkøling}
    type: integer
    group: technical
    about_people: true
    description: Number of installations that cool the district heating water too little.
    description_in:
      da: Antal anlæg, der afkøler fjernvarmevandet for lidt.
  - number: 23
    name: suspectedLeaks
    title: {en: Suspected water leaks, da: Formodede vandlækager}
    type: integer
    group: technical
    description: Number of districts whose pressures or night flow indicate a leak.
    description_in:
      da: Antal distrikter, hvor tryk eller natforbrug tyder på en lækage.
  - number: 24
    name: driftingDevices
    title: {en: Devices expected to fail, da: 'Enheder, der ventes at svigte'}
    type: integer
    group: technical
    description: Number of devices that drift from their group or from their own past.
    description_in:
      da: Antal enheder, der afviger stadig mere fra deres gruppe eller fra tidligere.
  - number: 25
    name: stormWaterHeld
    title: {en: Storm water held back, da: Tilbageholdt regnvand}
    type: number
    unit: MTQ
    group: environmental
    description: Sum of the water in all basins.
    description_in:
      da: Summen af vandet i alle bassiner.
  - number: 26
    name: co2Saved
    title: {en: CO2 saved, da: Sparet CO2}
    type: number
    unit: KGM
    summary: balance
    group: environmental
    about_people: true
    description: Sum over the automatic services of estimated gain × emission factor.
    description_in:
      da: Summen af skønnet gevinst × emissionsfaktor for de automatiske tjenester.
  - number: 27
    name: moneySaved
    title: {en: Money saved, da: Sparede penge}
    type: number
    unit: EUR
    summary: balance
    group: economic
    about_people: true
    description: Sum over the automatic services of estimated gain × known price.
    description_in:
      da: Summen af skønnet gevinst × kendt pris for de automatiske tjenester.
  - number: 28
    name: buildingEnergySaved
    title: {en: Energy saved in buildings, da: Sparet energi i bygninger}
    type: number
    unit: KWH
    summary: balance
    group: economic
    about_people: true
    description: Electricity and heat with fixed times − the same with the service, estimated.
    description_in:
      da: El og varme med faste tider − det samme med tjenesten, skønnet.
  - number: 29
    name: wasteDrivingSaved
    title: {en: Driving saved in waste collection, da: Sparet kørsel ved affaldsindsamling}
    type: number
    unit: KMT
    summary: balance
    group: economic
    description: Length of fixed rounds − length of the planned tours, estimated.
    description_in:
      da: Længden af faste ruter − længden af de planlagte ture, skønnet.
  - number: 30
    name: timeLost
    title: {en: Time lost in traffic, da: Tid tabt i trafikken}
    type: number
    unit: HUR
    summary: counter
    group: economic
    description: Sum over the measured roads of vehicles × (travel time − travel time on a free road).
    description_in:
      da: Summen af køretøjer × (rejsetid − rejsetid på fri vej) for de målte veje.
  - number: 31
    name: lateDeliveries
    title: {en: Late deliveries, da: Forsinkede leverancer}
    type: integer
    group: economic
    description: Number of jobs that are due and not delivered.
    description_in:
      da: Antal opgaver, der har overskredet fristen og ikke er leveret.
  - number: 32
    name: busDelay
    title: {en: Delay of buses, da: Bussernes forsinkelse}
    type: number
    unit: SEC
    group: citizens
    description: Mean of actual time − scheduled time over the buses on their way.
    description_in:
      da: Gennemsnit af faktisk tid − køreplanens tid for busser undervejs.
  - number: 33
    name: binsSoonFull
    title: {en: Bins full within a day, da: Beholdere fulde inden for et døgn}
    type: integer
    group: citizens
    description: Number of bins whose forecast reaches full within 24 hours.
    description_in:
      da: Antal beholdere, der ifølge prognosen er fulde inden for 24 timer.
  - number: 34
    name: completedIdeas
    title: {en: Ideas carried out, da: Gennemførte forslag}
    type: integer
    summary: counter
    group: citizens
    description: Number of citizens' ideas whose work is done.
    description_in:
      da: Antal borgerforslag, hvor arbejdet er udført.
  - number: 35
    name: voters
    title: {en: Voters in the last round, da: Vælgere i seneste runde}
    type: integer
    group: citizens
    description: Number of ballots in the last counted round of ideas.
    description_in:
      da: Antal stemmesedler i den senest optalte forslagsrunde.
  - number: 36
    name: keptPromises
    title: {en: Reports solved in the promised time, da: Henvendelser løst til lovet tid}
    type: number
    unit: P1
    group: governance
    description: First promises that were kept ÷ all first promises whose outcome is known.
    description_in:
      da: Overholdte første løfter divideret med alle første løfter med kendt udfald.
  - number: 37
    name: openIncidents
    title: {en: Open incidents, da: Åbne hændelser}
    type: integer
    group: governance
    description: Number of incidents that the operations centre has not closed.
    description_in:
      da: Antal hændelser, som driftscentret ikke har afsluttet.
  - number: 38
    name: dataSets
    title: {en: Open data sets, da: Åbne datasæt}
    type: integer
    group: governance
    standard: 'ITU-T Y.4903: Open data'
    description: Number of published data sets.
    description_in:
      da: Antal offentliggjorte datasæt.
  - number: 39
    name: freshDataSets
    title: {en: Data sets that are up to date, da: Opdaterede datasæt}
    type: number
    unit: P1
    group: governance
    description: Fresh data sets ÷ all published ones.
    description_in:
      da: Opdaterede datasæt divideret med alle offentliggjorte.
  - number: 40
    name: indicatorsWithData
    title: {en: Indicators with data, da: Nøgletal med data}
    type: number
    unit: P1
    group: governance
    description: Other indicators that have data ÷ all other indicators.
    description_in:
      da: Øvrige nøgletal, der har data divideret med alle øvrige nøgletal.
  - {number: 210, name: managedStreetLightingCompleteness, type: number, unit: P1,
     title: {en: Managed street lighting (completeness), da: Styret gadebelysning (datadækning)}}
  - {number: 211, name: streetLightingEnergyCompleteness, type: number, unit: P1,
     title: {en: Street lighting consumption (completeness), da: Gadebelysningens elforbrug (datadækning)}}
  - {number: 212, name: streetLightingSavedCompleteness, type: number, unit: P1,
     title: {en: Street lighting savings (completeness), da: Besparelse på gadebelysning (datadækning)}}
  - {number: 213, name: pm25Completeness, type: number, unit: P1,
     title: {en: PM2.5 (completeness), da: 'PM2,5 (datadækning)'}}
  - {number: 214, name: pm10Completeness, type: number, unit: P1,
     title: {en: PM10 (completeness), da: PM10 (datadækning)}}
  - {number: 215, name: no2Completeness, type: number, unit: P1,
     title: {en: NO2 (completeness), da: NO2 (datadækning)}}
  - {number: 216, name: hotSpotsCompleteness, type: number, unit: P1,
     title: {en: Hot spots (completeness), da: Belastede steder (datadækning)}}
  - {number: 217, name: availableSpotNumberCompleteness, type: number, unit: P1,
     title: {en: Free spaces (completeness), da: Ledige pladser (datadækning)}}
  - {number: 218, name: vehicleEnergyCompleteness, type: number, unit: P1, about_people: true,
     title: {en: Energy charged into vehicles (completeness), da: El til elbiler (datadækning)}}
  - {number: 219, name: openWorkOrdersCompleteness, type: number, unit: P1,
     title: {en: Open work orders (completeness), da: Åbne arbejdsordrer (datadækning)}}
  - {number: 220, name: adaptiveJunctionsCompleteness, type: number, unit: P1,
     title: {en: Adaptive traffic signals (completeness), da: Adaptive signalanlæg (datadækning)}}
  - {number: 221, name: peakLoadAvoidedCompleteness, type: number, unit: P1,
     title: {en: Peak load avoided (completeness), da: Undgået spidslast (datadækning)}}
  - {number: 222, name: badHeatInstallationsCompleteness, type: number, unit: P1, about_people: true,
     title: {en: Heat installations with poor cooling (completeness), da: Varmeanlæg med dårlig afkøling (datadækning)}}
  - {number: 223, name: suspectedLeaksCompleteness, type: number, unit: P1,
     title: {en: Suspected water leaks (completeness), da: Formodede vandlækager (datadækning)}}
  - {number: 224, name: driftingDevicesCompleteness, type: number, unit: P1,
     title: {en: Devices expected to fail (completeness), da: 'Enheder, der ventes at svigte (datadækning)'}}
  - {number: 225, name: stormWaterHeldCompleteness, type: number, unit: P1,
     title: {en: Storm water held back (completeness), da: Tilbageholdt regnvand (datadækning)}}
  - {number: 226, name: co2SavedCompleteness, type: number, unit: P1, about_people: true,
     title: {en: CO2 saved (completeness), da: Sparet CO2 (datadækning)}}
  - {number: 227, name: moneySavedCompleteness, type: number, unit: P1, about_people: true,
     title: {en: Money saved (completeness), da: Sparede penge (datadækning)}}
  - {number: 228, name: buildingEnergySavedCompleteness, type: number, unit: P1, about_people: true,
     title: {en: Energy saved in buildings (completeness), da: Sparet energi i bygninger (datadækning)}}
  - {number: 229, name: wasteDrivingSavedCompleteness, type: number, unit: P1,
     title: {en: Driving saved in waste collection (completeness), da: Sparet kørsel ved affaldsindsamling (datadækning)}}
  - {number: 230, name: timeLostCompleteness, type: number, unit: P1,
     title: {en: Time lost in traffic (completeness), da: Tid tabt i trafikken (datadækning)}}
  - {number: 231, name: lateDeliveriesCompleteness, type: number, unit: P1,
     title: {en: Late deliveries (completeness), da: Forsinkede leverancer (datadækning)}}
  - {number: 232, name: busDelayCompleteness, type: number, unit: P1,
     title: {en: Delay of buses (completeness), da: Bussernes forsinkelse (datadækning)}}
  - {number: 233, name: binsSoonFullCompleteness, type: number, unit: P1,
     title: {en: Bins full within a day (completeness), da: Beholdere fulde inden for et døgn (datadækning)}}
  - {number: 234, name: completedIdeasCompleteness, type: number, unit: P1,
     title: {en: Ideas carried out (completeness), da: Gennemførte forslag (datadækning)}}
  - {number: 235, name: votersCompleteness, type: number, unit: P1,
     title: {en: Voters in the last round (completeness), da: Vælgere i seneste runde (datadækning)}}
  - {number: 236, name: keptPromisesCompleteness, type: number, unit: P1,
     title: {en: Reports solved in the promised time (completeness), da: Henvendelser løst til lovet tid (datadækning)}}
  - {number: 237, name: openIncidentsCompleteness, type: number, unit: P1,
     title: {en: Open incidents (completeness), da: Åbne hændelser (datadækning)}}
  - {number: 238, name: dataSetsCompleteness, type: number, unit: P1,
     title: {en: Open data sets (completeness), da: Åbne datasæt (datadækning)}}
  - {number: 239, name: freshDataSetsCompleteness, type: number, unit: P1,
     title: {en: Data sets that are up to date (completeness), da: Opdaterede datasæt (datadækning)}}
  - {number: 240, name: indicatorsWithDataCompleteness, type: number, unit: P1,
     title: {en: Indicators with data (completeness), da: Nøgletal med data (datadækning)}}
texts:
  technical: {en: Technical indicators, da: Tekniske nøgletal}
  environmental: {en: Environmental indicators, da: Nøgletal for miljø}
  economic: {en: Economic indicators, da: Økonomiske nøgletal}
  citizens: {en: Indicators for citizens, da: Nøgletal for borgere}
  governance: {en: Governance indicators, da: Nøgletal for forvaltning}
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
  - kind: air_quality
    attribute: pm25
    age_max_s: 10800
    without: The mean is less complete.
    without_in:
      da: Gennemsnittet får lavere datadækning.
  - kind: air_quality
    attribute: pm10
    age_max_s: 10800
    without: The mean is less complete.
    without_in:
      da: Gennemsnittet får lavere datadækning.
  - kind: air_quality
    attribute: no2
    age_max_s: 10800
    without: The mean is less complete.
    without_in:
      da: Gennemsnittet får lavere datadækning.
