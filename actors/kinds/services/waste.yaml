name: waste
title: {en: Waste collection}
class: service
description: Sends trucks to the bins that may overflow before the next round, on short tours.
source: prize-collecting tours, as in Wouda and others, arXiv 2409.13386
headline: 'plans to empty {plannedBins} bin(s)'
baseline: {en: fixed rounds}
rough: true
attributes:
  - number: 10
    name: plannedBins
    title: {en: Bins to empty}
    type: integer
    minimum: 0
    description: Bins that trucks have yet to empty on their tours.
  - number: 11
    name: fullBins
    title: {en: Full bins}
    type: integer
    minimum: 0
    description: Bins that are full now, by their sensors or their forecasts.
  - number: 12
    name: vehiclesOnDuty
    title: {en: Vehicles on duty}
    type: integer
    minimum: 0
  - number: 13
    name: vehiclesInBarredZones
    title: {en: Vehicles in barred zones}
    type: integer
    minimum: 0
    description: Vehicles in a low-emission zone that does not admit them.
  - number: 14
    name: planning
    title: {en: Planning}
    type: boolean
    description: Whether the service is planning new tours now.
  - number: 15
    name: planningAhead
    title: {en: Planning ahead}
    type: boolean
    description: Whether the service is planning the tours of the next working day now.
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
    name: overflowDistance
    title: {en: Detour to avoid overflow}
    type: number
    unit: KMT
    minimum: 0
    maximum: 1000
    writable: true
    description: The longest detour that is accepted to prevent one day of overflow of one bin.
  - number: 24
    name: daysMax
    title: {en: Maximum emptying interval}
    type: number
    unit: DAY
    minimum: 1
    writable: true
    description: A bin that is more than a tenth full is emptied after this time.
  - number: 25
    name: planTime
    title: {en: Time of the final plan}
    type: number
    unit: HUR
    minimum: 0
    maximum: 24
    writable: true
    description: From this local time on, new levels no longer change tomorrow's tours.
  - number: 26
    name: shareWork
    title: {en: Share the work}
    type: boolean
    writable: true
    description: Whether trucks get even shares of the work, if two or more have a `shiftStart`. That costs some kilometres.
  - number: 27
    name: roundDays
    title: {en: Days between fixed rounds}
    type: number
    unit: DAY
    minimum: 0
    maximum: 60
    writable: true
    description: How often the town would empty all bins without the service. With 0, each bin gets an interval that suits its rate.
  - number: 28
    name: kilometreCost
    title: {en: Cost of a kilometre}
    type: number
    unit: EUR
    minimum: 0
    maximum: 100
    writable: true
    description: Fuel, wear and the crew's time for a kilometre. The default is an assumption.
  - number: 29
    name: kilometreCo2
    title: {en: CO2 of a kilometre}
    type: number
    unit: KGM
    minimum: 0
    maximum: 10
    writable: true
    description: The default assumes half a litre of diesel.
  - number: 100
    name: gain
    title: {en: Driving saved}
    type: number
    unit: KMT
    description: Estimated after each working day, as the length of fixed rounds from the same search, less that of the service's tours.
  - number: 190
    name: completeness
    title: {en: Bins with sound data}
    type: number
    unit: P1
reasons:
  overflows:
    en: 'Fills {rate} % a day, and would overflow at {full:time}; {truck:name} empties it at {at:time}.'
  full:
    en: 'Is full by its sensor or its forecast; {truck:name} empties it at {at:time}.'
  threshold:
    en: 'Is above its threshold of {percent} %; {truck:name} empties it at {at:time}.'
  overdue:
    en: 'Was last emptied more than {days} days ago; {truck:name} empties it at {at:time}.'
  unknown_level:
    en: 'Has reported no level that can be trusted; {truck:name} empties it at {at:time}.'
  on_the_way:
    en: 'Fills {rate} % a day and is expected to last until {full:time}, but was worth the detour when the tour was planned; {truck:name} empties it at {at:time}.'
  on_tour:
    en: 'Is on the present tour of {truck:name}.'
  can_wait:
    en: 'Is on no tour: it fills {rate} % a day and is expected to last until {full:time}, so it can wait for a later round.'
  not_worth:
    en: 'Is on no tour, although it fills {rate} % a day and may need emptying before the next round: when the tours were planned, it was not worth its detour by `overflowDistance`.'
  shifts_full:
    en: 'Is on no tour, although it may need emptying before the next round: the shifts of the trucks that could take it are full.'
  no_truck:
    en: 'Is on no tour, since no truck takes `{waste:name}` waste, has room for its content and may drive there.'
  no_shift:
    en: 'Is on no tour, since no truck that could take it is on duty or has a shift on the next working day.'
  no_location:
    en: 'Is on no tour, since it is registered without a location.'
  burning:
    en: 'Is on no tour, since it has reported a fire within the last day.'
  inaccessible:
    en: 'Was not emptied, since a driver could not get to it today.'
  driving:
    en: 'Drives {length:1} km to bins that are due, and should be done at {end:time}.'
  planned_tour:
    en: 'Empties {bins} bin(s) that are due on a tour of {length:1} km, which begins at {begin:time}.'
  idle:
    en: 'Has no tour: the bins that it could take can wait, or other trucks empty them.'
  held:
    en: 'Keeps what a person has set for its tour.'
  off_duty:
    en: 'Gets no stops, since it is off duty, silent or stalled, and has no shift on the next working day.'
  incomplete:
    en: 'Gets no tours: it needs a registered location with `shiftStart` or a link for its driver, or has to report `location` and `serviceStatus`.'
  baseline_common_rounds:
    en: fixed rounds that empty all bins every {days:1} day(s)
  baseline_own_rounds:
    en: fixed rounds that empty each bin every 1, 2, 4 or 8 days, as its filling rate needs
safe_state:
  period: 10
  speed: 25
  stopTime: 60
  overflowDistance: 6
  daysMax: 14
  planTime: 18
  shareWork: true
  roundDays: 0
  kilometreCost: 2.5
  kilometreCo2: 1.3
# No input has an age, since the service counts ages in the time of its vehicles, which may be played back.
texts:
  too_many_orders:
    en: only {most} of {all} damaged or full bins have a work order
  too_many_emptyings:
    en: it remembers only {most} emptyings that no sensor has confirmed, and may visit other bins twice
  silent:
    en: has not reported `fillingLevel` for 2 days and is emptied by its forecast
  too_many_stops:
    en: the tours of the next working day leave out {count} bins, since a search takes at most {most} stops
  no_gain:
    en: it counts no gain for more than {most} bins
  fits_no_truck:
    en: fits no truck's `wasteKinds`, `cargoVolumeCapacity` and `emissionClass`
  dropped:
    en: The bin {bin:name} is dropped.
  moved:
    en: The bin {bin:name} is moved.
  vandalized:
    en: The bin {bin:name} is vandalized.
  full:
    en: The bin {bin:name} is full and on no tour.
  doubted:
    en: The bin {bin:name} reports no level that can be trusted, and is due but on no tour.
inputs:
  - kind: waste_container
    attribute: fillingLevel
    without: The bin is emptied by its forecast, or as if it filled by a third each day.
  - kind: waste_container
    attribute: status
    without: Damage causes no work order, and a fire keeps no truck away.
  - kind: waste_container
    attribute: binCapacity
    without: The bin counts with 240 litres.
  - kind: waste_container
    attribute: binFullnessThreshold
    without: The bin is emptied when it may overflow.
  - kind: waste_container
    attribute: storedWasteKind
    without: The bin counts as one for residual waste (`inorganic`).
  - kind: fleet_vehicle
    attribute: serviceProvided
    without: The vehicle gets no stops.
  - kind: fleet_vehicle
    attribute: location
    age_max_s: 900
    without: The truck gets no new stops through a gateway. With a `shiftStart`, it still gets tours to print.
  - kind: fleet_vehicle
    attribute: serviceStatus
    without: The truck gets no new stops through a gateway. With a `shiftStart`, it still gets tours to print.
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
    attribute: cargoVolume
    without: The truck counts as empty when a tour is planned.
  - kind: fleet_vehicle
    attribute: nextShift
    without: The next shift is assumed to begin a day from now.
  - kind: fleet_vehicle
    attribute: shiftStart
    without: The vehicle gets tours only while it reports.
  - kind: fleet_vehicle
    attribute: shiftEnd
    without: The shift takes eight hours.
  - kind: fleet_vehicle
    attribute: daysOff
    without: The shift is on every day.
  - kind: fleet_vehicle
    attribute: wasteKinds
    without: The truck takes all kinds of waste.
  - kind: fleet_vehicle
    attribute: compartments
    without: The truck unloads before it takes another kind of waste.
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
