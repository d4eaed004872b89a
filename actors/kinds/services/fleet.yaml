name: fleet
title: {en: Fleet management, da: Flådestyring}
class: service
about: things
description: Gives jobs with time windows to vehicles, keeps these out of zones that bar them, and sends idle ones to where jobs usually come.
source: pickup and delivery with time windows
headline: 'has planned {plannedJobs} job(s)'
baseline: {en: a separate trip of the nearest van for each job, da: en særskilt tur med nærmeste varebil for hver opgave}
attributes:
  - number: 10
    name: plannedJobs
    title: {en: Planned jobs, da: Planlagte opgaver}
    type: integer
    minimum: 0
    description: Jobs on the tours of vehicles.
  - number: 11
    name: waitingJobs
    title: {en: Waiting jobs, da: Ventende opgaver}
    type: integer
    minimum: 0
    description: Jobs that no vehicle has taken.
  - number: 12
    name: lateJobs
    title: {en: Late jobs, da: Forsinkede opgaver}
    type: integer
    minimum: 0
    description: Jobs that are due and not delivered.
  - number: 13
    name: vehiclesOnDuty
    title: {en: Vehicles on duty, da: Køretøjer i drift}
    type: integer
    minimum: 0
  - number: 14
    name: vehiclesInBarredZones
    title: {en: Vehicles in barred zones, da: Køretøjer i forbudte zoner}
    type: integer
    minimum: 0
    description: Vehicles in a low-emission zone that does not admit them.
  - number: 15
    name: planning
    title: {en: Planning, da: Planlægger}
    type: boolean
    description: Whether the service is planning new tours now.
  - number: 20
    name: period
    title: {en: Planning interval, da: Planlægningsinterval}
    type: number
    unit: SEC
    minimum: 0.05
    maximum: 30
    writable: true
    description: Interval between two planning runs. Simulations that run faster than real time need a short one.
    description_in:
      da: Tiden mellem to planlægninger. Simuleringer, der kører hurtigere end virkeligheden, kræver et kort interval.
  - number: 21
    name: speed
    title: {en: Average speed, da: Gennemsnitshastighed}
    type: number
    unit: KMH
    minimum: 1
    maximum: 100
    writable: true
    description: Mean speed of vehicles between two stops.
    description_in:
      da: Køretøjernes gennemsnitshastighed mellem to stop.
  - number: 22
    name: stopTime
    title: {en: Time per stop, da: Tid pr. stop}
    type: number
    unit: SEC
    minimum: 1
    maximum: 3600
    writable: true
    description: Time at a stop.
    description_in:
      da: Den tid, et stop tager.
  - number: 23
    name: margin
    title: {en: Time margin, da: Tidsmargen}
    type: number
    unit: SEC
    minimum: 0
    maximum: 3600
    writable: true
    description: Deliveries are planned this long before they are due.
    description_in:
      da: Leveringer planlægges så længe før deres frist.
  - number: 24
    name: kilometreCost
    title: {en: Cost of a kilometre, da: Pris pr. kilometer}
    type: number
    unit: EUR
    minimum: 0
    maximum: 100
    writable: true
    description: Fuel, wear and the crew's time for a kilometre. The default is an assumption.
    description_in:
      da: Brændstof, slid og mandskabets tid pr. kilometer. Standardværdien er en antagelse.
  - number: 25
    name: kilometreCo2
    title: {en: CO2 of a kilometre, da: CO2 pr. kilometer}
    type: number
    unit: KGM
    minimum: 0
    maximum: 10
    writable: true
    description: The default assumes a little less than a tenth of a litre of diesel.
    description_in:
      da: Standardværdien svarer til knap en tiendedel liter diesel.
  - number: 100
    name: gain
    title: {en: Driving saved, da: Sparet kørsel}
    type: number
    unit: KMT
    description: Estimated from straight lines when a job is first planned, as the length of a separate trip, less its detour on the tour.
    description_in:
      da: 'Skønnet i fugleflugtslinje, når en opgave planlægges første gang: længden af en særskilt tur minus omvejen på den fælles tur.'
reasons:
  driving:
    en: 'Has {jobs} job(s) on a tour of {length:1} km, which had the least driving and lateness, and should be done at {end:time}.'
    da: 'Har {jobs} opgave(r) på en tur på {length:1} km, som gav mindst kørsel og forsinkelse, og ventes færdig kl. {end:time}.'
  posted:
    en: 'Has no job, and drives to wait where jobs usually begin at this time of day.'
    da: 'Har ingen opgave og kører hen for at vente, hvor opgaver plejer at begynde på denne tid af døgnet.'
  idle:
    en: 'Has no job: none is waiting that it can take, or other vans do them with less driving.'
    da: 'Har ingen opgave: ingen ventende opgave passer til den, eller andre biler klarer dem med mindre kørsel.'
  held:
    en: 'Keeps what a person has set for its tour.'
    da: 'Beholder det, som en person har sat for dens tur.'
  off_duty:
    en: 'Gets no jobs, since it is off duty, silent or stalled.'
    da: 'Får ingen opgaver, da den er ude af drift, tavs eller gået i stå.'
  incomplete:
    en: 'Gets no jobs until it reports `location` and `serviceStatus`, or has a registered location and a link for its driver.'
    da: 'Får ingen opgaver, før den melder `location` og `serviceStatus` eller har en registreret placering og et link til chaufføren.'
safe_state:
  period: 5
  speed: 25
  stopTime: 120
  margin: 300
  kilometreCost: 1.5
  kilometreCo2: 0.25
# No input has an age, since the service counts ages in the time of its vehicles, which may be played back.
texts:
  too_many_areas:
    en: it learns the demand only for the {most} busiest areas and times of day
    da: tjenesten lærer kun efterspørgslen for de {most} travleste områder og tidspunkter
inputs:
  - kind: fleet_vehicle
    attribute: serviceProvided
    without: The vehicle gets no stops.
    without_in:
      da: Køretøjet får ingen stop.
  - kind: fleet_vehicle
    attribute: location
    age_max_s: 900
    without: The vehicle gets no new stops.
    without_in:
      da: Køretøjet får ingen nye stop.
  - kind: fleet_vehicle
    attribute: serviceStatus
    without: The vehicle gets no new stops.
    without_in:
      da: Køretøjet får ingen nye stop.
  - kind: fleet_vehicle
    attribute: servedStops
    without: After two hours without a served stop, other vehicles get its stops.
    without_in:
      da: Efter to timer uden et betjent stop overtager andre køretøjer stoppene.
  - kind: fleet_vehicle
    attribute: availableUntil
    without: A tour takes eight hours at most.
    without_in:
      da: En tur varer højst otte timer.
  - kind: fleet_vehicle
    attribute: cargoVolumeCapacity
    without: The load has no limit.
    without_in:
      da: Der er ingen grænse for lasten.
  - kind: fleet_vehicle
    attribute: emissionClass
    without: The vehicle is kept out of low-emission zones.
    without_in:
      da: Køretøjet holdes ude af miljøzoner.
  - kind: fleet_vehicle
    attribute: shiftStart
    without: The vehicle is on duty until `availableUntil`, or at any time.
    without_in:
      da: Køretøjet er i tjeneste indtil tidspunktet i `availableUntil`, ellers altid.
  - kind: fleet_vehicle
    attribute: shiftEnd
    without: The shift takes eight hours.
    without_in:
      da: Vagten varer otte timer.
  - kind: fleet_vehicle
    attribute: daysOff
    without: The shift is on every day.
    without_in:
      da: Vagten gælder alle dage.
  - kind: road_segment
    attribute: location
    without: Tours do not use the segment. Without streets, distances are 1.3 times the straight line.
    without_in:
      da: Turene bruger ikke strækningen. Uden vejnet regnes afstande som 1,3 gange fugleflugtslinjen.
  - kind: road_segment
    attribute: startCrossing
    without: Tours do not use the segment.
    without_in:
      da: Turene bruger ikke strækningen.
  - kind: road_segment
    attribute: endCrossing
    without: Tours do not use the segment.
    without_in:
      da: Turene bruger ikke strækningen.
  - kind: road_segment
    attribute: oneWay
    without: The segment is driven in both directions.
    without_in:
      da: Strækningen kan køres i begge retninger.
