name: fleet
title: {en: Fleet management}
class: service
about: things
description: Gives jobs with time windows to vehicles, keeps these out of zones that bar them, and sends idle ones to where jobs usually come.
source: pickup and delivery with time windows
headline: 'has planned {plannedJobs} job(s)'
baseline: {en: a separate trip of the nearest van for each job}
rough: true
attributes:
  - number: 10
    name: plannedJobs
    title: {en: Planned jobs}
    type: integer
    minimum: 0
    description: Jobs on the tours of vehicles.
  - number: 11
    name: waitingJobs
    title: {en: Waiting jobs}
    type: integer
    minimum: 0
    description: Jobs that no vehicle has taken.
  - number: 12
    name: lateJobs
    title: {en: Late jobs}
    type: integer
    minimum: 0
    description: Jobs that are due and not delivered.
  - number: 13
    name: vehiclesOnDuty
    title: {en: Vehicles on duty}
    type: integer
    minimum: 0
  - number: 14
    name: vehiclesInBarredZones
    title: {en: Vehicles in barred zones}
    type: integer
    minimum: 0
    description: Vehicles in a low-emission zone that does not admit them.
  - number: 15
    name: planning
    title: {en: Planning}
    type: boolean
    description: Whether the service is planning new tours now.
  - number: 20
    name: period
    title: {en: Planning interval}
    type: number
    unit: SEC
    minimum: 0.05
    maximum: 30
    writable: true
    description: Interval between two planning runs. Simulations that run faster than real time need a short one.
  - number: 21
    name: speed
    title: {en: Average speed}
    type: number
    unit: KMH
    minimum: 1
    maximum: 100
    writable: true
    description: Mean speed of vehicles between two stops.
  - number: 22
    name: stopTime
    title: {en: Time per stop}
    type: number
    unit: SEC
    minimum: 1
    maximum: 3600
    writable: true
    description: Time at a stop.
  - number: 23
    name: margin
    title: {en: Time margin}
    type: number
    unit: SEC
    minimum: 0
    maximum: 3600
    writable: true
    description: Deliveries are planned this long before they are due.
  - number: 24
    name: kilometreCost
    title: {en: Cost of a kilometre}
    type: number
    unit: EUR
    minimum: 0
    maximum: 100
    writable: true
    description: Fuel, wear and the crew's time for a kilometre. The default is an assumption.
  - number: 25
    name: kilometreCo2
    title: {en: CO2 of a kilometre}
    type: number
    unit: KGM
    minimum: 0
    maximum: 10
    writable: true
    description: The default assumes a little less than a tenth of a litre of diesel.
  - number: 100
    name: gain
    title: {en: Driving saved}
    type: number
    unit: KMT
    description: Estimated from straight lines when a job is first planned, as the length of a separate trip, less its detour on the tour.
reasons:
  baseline_separate_trips:
    en: a separate trip of the nearest van for each job
  driving:
    en: 'Has {jobs} job(s) on a tour of {length:1} km, which had the least driving and lateness, and should be done at {end:time}.'
  posted:
    en: 'Has no job, and drives to wait where jobs usually begin at this time of day.'
  idle:
    en: 'Has no job: none is waiting that it can take, or other vans do them with less driving.'
  held:
    en: 'Keeps what a person has set for its tour.'
  off_duty:
    en: 'Gets no jobs, since it is off duty, silent or stalled.'
  incomplete:
    en: 'Gets no jobs until it reports `location` and `serviceStatus`, or has a registered location and a link for its driver.'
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
inputs:
  - kind: fleet_vehicle
    attribute: serviceProvided
    without: The vehicle gets no stops.
  - kind: fleet_vehicle
    attribute: location
    age_max_s: 900
    without: The vehicle gets no new stops.
  - kind: fleet_vehicle
    attribute: serviceStatus
    without: The vehicle gets no new stops.
  - kind: fleet_vehicle
    attribute: servedStops
    without: After two hours without a served stop, other vehicles get its stops.
  - kind: fleet_vehicle
    attribute: availableUntil
    without: A tour takes eight hours at most.
  - kind: fleet_vehicle
    attribute: cargoVolumeCapacity
    without: The load has no limit.
  - kind: fleet_vehicle
    attribute: emissionClass
    without: The vehicle is kept out of low-emission zones.
  - kind: fleet_vehicle
    attribute: shiftStart
    without: The vehicle is on duty until `availableUntil`, or at any time.
  - kind: fleet_vehicle
    attribute: shiftEnd
    without: The shift takes eight hours.
  - kind: fleet_vehicle
    attribute: daysOff
    without: The shift is on every day.
  - kind: road_segment
    attribute: location
    without: Tours do not use the segment. Without streets, distances are 1.3 times the straight line.
  - kind: road_segment
    attribute: startCrossing
    without: Tours do not use the segment.
  - kind: road_segment
    attribute: endCrossing
    without: Tours do not use the segment.
  - kind: road_segment
    attribute: oneWay
    without: The segment is driven in both directions.
