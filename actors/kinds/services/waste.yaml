name: waste
title: {en: Waste collection, da: Affaldsindsamling}
class: service
description: Sends trucks to the bins that may overflow before the next round, on short tours.
source: prize-collecting tours, as in Wouda and others, arXiv 2409.13386
headline: 'plans to empty {plannedBins} bin(s)'
baseline: {en: fixed rounds, da: faste ruter}
attributes:
  - number: 10
    name: plannedBins
    title: {en: Bins to empty, da: Beholdere til tømning}
    type: integer
    minimum: 0
    description: Bins that trucks have yet to empty on their tours.
  - number: 11
    name: fullBins
    title: {en: Full bins, da: Fulde beholdere}
    type: integer
    minimum: 0
    description: Bins that are full now, by their sensors or their forecasts.
  - number: 12
    name: vehiclesOnDuty
    title: {en: Vehicles on duty, da: Køretøjer i drift}
    type: integer
    minimum: 0
  - number: 13
    name: vehiclesInBarredZones
    title: {en: Vehicles in barred zones, da: Køretøjer i forbudte zoner}
    type: integer
    minimum: 0
    description: Vehicles in a low-emission zone that does not admit them.
  - number: 14
    name: planning
    title: {en: Planning, da: Planlægger}
    type: boolean
    description: Whether the service is planning new tours now.
  - number: 15
    name: planningAhead
    title: {en: Planning ahead, da: Planlægger næste dag}
    type: boolean
    description: Whether the service is planning the tours of the next working day now.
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
    name: overflowDistance
    title: {en: Detour to avoid overflow, da: Omvej for at undgå overfyldning}
    type: number
    unit: KMT
    minimum: 0
    maximum: 1000
    writable: true
    description: The longest detour that is accepted to prevent one day of overflow of one bin.
    description_in:
      da: Den længste omvej, der accepteres for at undgå, at én beholder er overfyldt i ét døgn.
  - number: 24
    name: daysMax
    title: {en: Maximum emptying interval, da: Længste tømningsinterval}
    type: number
    unit: DAY
    minimum: 1
    writable: true
    description: A bin that is more than a tenth full is emptied after this time.
    description_in:
      da: En beholder, der er mere end en tiendedel fuld, tømmes efter denne tid.
  - number: 25
    name: planTime
    title: {en: Time of the final plan, da: Tidspunkt for endelig plan}
    type: number
    unit: HUR
    minimum: 0
    maximum: 24
    writable: true
    description: From this local time on, new levels no longer change tomorrow's tours.
    description_in:
      da: Fra dette klokkeslæt ændrer nye målinger ikke længere morgendagens ture.
  - number: 26
    name: shareWork
    title: {en: Share the work, da: Fordel arbejdet}
    type: boolean
    writable: true
    description: Whether trucks get even shares of the work, if two or more have a `shiftStart`. That costs some kilometres.
    description_in:
      da: Om arbejdet fordeles ligeligt mellem skraldebilerne, når mindst to har `shiftStart`. Det koster nogle kilometer.
  - number: 27
    name: roundDays
    title: {en: Days between fixed rounds, da: Dage mellem faste ruter}
    type: number
    unit: DAY
    minimum: 0
    maximum: 60
    writable: true
    description: How often the town would empty all bins without the service. With 0, each bin gets an interval that suits its rate.
    description_in:
      da: Hvor ofte byen ville tømme alle beholdere uden tjenesten. Ved 0 får hver beholder et interval efter, hvor hurtigt den fyldes.
  - number: 28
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
  - number: 29
    name: kilometreCo2
    title: {en: CO2 of a kilometre, da: CO2 pr. kilometer}
    type: number
    unit: KGM
    minimum: 0
    maximum: 10
    writable: true
    description: The default assumes half a litre of diesel.
    description_in:
      da: Standardværdien svarer til en halv liter diesel.
  - number: 100
    name: gain
    title: {en: Driving saved, da: Sparet kørsel}
    type: number
    unit: KMT
    description: Estimated after each working day, as the length of fixed rounds from the same search, less that of the service's tours.
    description_in:
      da: Skønnet efter hver arbejdsdag som længden af faste ruter, planlagt med samme metode, minus længden af tjenestens ture.
  - number: 190
    name: completeness
    title: {en: Bins with sound data, da: Beholdere med gyldige data}
    type: number
    unit: P1
reasons:
  overflows:
    en: 'Fills {rate} % a day, and would overflow at {full:time}; {truck:name} empties it at {at:time}.'
    da: 'Fyldes {rate} % om dagen og ville løbe over kl. {full:time}; {truck:name} tømmer den kl. {at:time}.'
  full:
    en: 'Is full by its sensor or its forecast; {truck:name} empties it at {at:time}.'
    da: 'Er fuld ifølge sensoren eller prognosen; {truck:name} tømmer den kl. {at:time}.'
  threshold:
    en: 'Is above its threshold of {percent} %; {truck:name} empties it at {at:time}.'
    da: 'Er over sin tømningsgrænse på {percent} %; {truck:name} tømmer den kl. {at:time}.'
  overdue:
    en: 'Was last emptied more than {days} days ago; {truck:name} empties it at {at:time}.'
    da: 'Blev senest tømt for mere end {days} dage siden; {truck:name} tømmer den kl. {at:time}.'
  unknown_level:
    en: 'Has reported no level that can be trusted; {truck:name} empties it at {at:time}.'
    da: 'Har ikke meldt en troværdig fyldningsgrad; {truck:name} tømmer den kl. {at:time}.'
  on_the_way:
    en: 'Fills {rate} % a day and is expected to last until {full:time}, but was worth the detour when the tour was planned; {truck:name} empties it at {at:time}.'
    da: 'Fyldes {rate} % om dagen og ventes at række til kl. {full:time}, men var omvejen værd, da turen blev planlagt; {truck:name} tømmer den kl. {at:time}.'
  on_tour:
    en: 'Is on the present tour of {truck:name}.'
    da: 'Er med på den aktuelle tur for {truck:name}.'
  can_wait:
    en: 'Is on no tour: it fills {rate} % a day and is expected to last until {full:time}, so it can wait for a later round.'
    da: 'Er ikke på en tur: den fyldes {rate} % om dagen og ventes at række til kl. {full:time}, så den kan vente til en senere runde.'
  not_worth:
    en: 'Is on no tour, although it fills {rate} % a day and may need emptying before the next round: when the tours were planned, it was not worth its detour by `overflowDistance`.'
    da: 'Er ikke på en tur, selv om den fyldes {rate} % om dagen og måske skal tømmes før næste runde: da turene blev planlagt, var den ikke omvejen værd efter `overflowDistance`.'
  shifts_full:
    en: 'Is on no tour, although it may need emptying before the next round: the shifts of the trucks that could take it are full.'
    da: 'Er ikke på en tur, selv om den måske skal tømmes før næste runde: vagterne er fyldt op for de biler, der kunne tage den.'
  no_truck:
    en: 'Is on no tour, since no truck takes `{waste:name}` waste, has room for its content and may drive there.'
    da: 'Er ikke på en tur, da ingen bil tager fraktionen `{waste:name}`, har plads til indholdet og må køre dertil.'
  no_shift:
    en: 'Is on no tour, since no truck that could take it is on duty or has a shift on the next working day.'
    da: 'Er ikke på en tur, da ingen bil, der kunne tage den, er i drift eller har vagt næste arbejdsdag.'
  no_location:
    en: 'Is on no tour, since it is registered without a location.'
    da: 'Er ikke på en tur, da den er registreret uden placering.'
  burning:
    en: 'Is on no tour, since it has reported a fire within the last day.'
    da: 'Er ikke på en tur, da den har meldt brand inden for det seneste døgn.'
  inaccessible:
    en: 'Was not emptied, since a driver could not get to it today.'
    da: 'Blev ikke tømt, da en chauffør ikke kunne komme til den i dag.'
  driving:
    en: 'Drives {length:1} km to bins that are due, and should be done at {end:time}.'
    da: 'Kører {length:1} km til beholdere, der skal tømmes, og ventes færdig kl. {end:time}.'
  planned_tour:
    en: 'Empties {bins} bin(s) that are due on a tour of {length:1} km, which begins at {begin:time}.'
    da: 'Tømmer {bins} beholder(e) på en tur på {length:1} km, der begynder kl. {begin:time}.'
  idle:
    en: 'Has no tour: the bins that it could take can wait, or other trucks empty them.'
    da: 'Har ingen tur: de beholdere, den kunne tage, kan vente eller tømmes af andre biler.'
  held:
    en: 'Keeps what a person has set for its tour.'
    da: 'Beholder det, som en person har sat for dens tur.'
  off_duty:
    en: 'Gets no stops, since it is off duty, silent or stalled, and has no shift on the next working day.'
    da: 'Får ingen stop, da den er ude af drift, tavs eller gået i stå og ikke har vagt næste arbejdsdag.'
  incomplete:
    en: 'Gets no tours: it needs a registered location with `shiftStart` or a link for its driver, or has to report `location` and `serviceStatus`.'
    da: 'Får ingen ture: den skal have en registreret placering samt `shiftStart` eller et link til chaufføren, eller melde `location` og `serviceStatus`.'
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
    da: kun {most} af {all} beskadigede eller fulde beholdere har en arbejdsordre
  too_many_emptyings:
    en: it remembers only {most} emptyings that no sensor has confirmed, and may visit other bins twice
    da: tjenesten husker kun {most} tømninger, som ingen sensor har bekræftet, så andre beholdere kan blive besøgt to gange
  silent:
    en: has not reported `fillingLevel` for 2 days and is emptied by its forecast
    da: har ikke meldt fyldningsgrad i 2 døgn og tømmes efter prognosen
  too_many_stops:
    en: the tours of the next working day leave out {count} bins, since a search takes at most {most} stops
    da: næste arbejdsdags ture udelader {count} beholdere, da planlægningen højst kan rumme {most} stop
  no_gain:
    en: it counts no gain for more than {most} bins
    da: gevinsten opgøres ikke, når der er over {most} beholdere
  fits_no_truck:
    en: fits no truck's `wasteKinds`, `cargoVolumeCapacity` and `emissionClass`
    da: kan ikke tømmes, da ingen skraldebil har den rette affaldstype, kapacitet og miljøklasse
  dropped:
    en: The bin {bin:name} is dropped.
    da: '{bin:name} er væltet.'
  moved:
    en: The bin {bin:name} is moved.
    da: '{bin:name} er blevet flyttet.'
  vandalized:
    en: The bin {bin:name} is vandalized.
    da: '{bin:name} har været udsat for hærværk.'
  full:
    en: The bin {bin:name} is full and on no tour.
    da: '{bin:name} er fuld og ikke med på nogen tur.'
inputs:
  - kind: waste_container
    attribute: fillingLevel
    without: The bin is emptied by its forecast, or as if it filled by a third each day.
    without_in:
      da: Beholderen tømmes efter prognosen, eller som om den fyldes en tredjedel om dagen.
  - kind: waste_container
    attribute: status
    without: Damage causes no work order, and a fire keeps no truck away.
    without_in:
      da: Skader udløser ingen arbejdsordre, og en brand holder ikke skraldebilen væk.
  - kind: waste_container
    attribute: binCapacity
    without: The bin counts with 240 litres.
    without_in:
      da: Beholderen antages at rumme 240 liter.
  - kind: waste_container
    attribute: binFullnessThreshold
    without: The bin is emptied when it may overflow.
    without_in:
      da: Beholderen tømmes, når den risikerer at blive overfyldt.
  - kind: waste_container
    attribute: storedWasteKind
    without: The bin counts as one for residual waste (`inorganic`).
    without_in:
      da: Beholderen antages at være til restaffald.
  - kind: fleet_vehicle
    attribute: serviceProvided
    without: The vehicle gets no stops.
    without_in:
      da: Køretøjet får ingen stop.
  - kind: fleet_vehicle
    attribute: location
    age_max_s: 900
    without: The truck gets no new stops through a gateway. With a `shiftStart`, it still gets tours to print.
    without_in:
      da: Skraldebilen får ingen nye stop via en gateway. Er `shiftStart` angivet, får den stadig ture til udskrift.
  - kind: fleet_vehicle
    attribute: serviceStatus
    without: The truck gets no new stops through a gateway. With a `shiftStart`, it still gets tours to print.
    without_in:
      da: Skraldebilen får ingen nye stop via en gateway. Er `shiftStart` angivet, får den stadig ture til udskrift.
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
    attribute: cargoVolume
    without: The truck counts as empty when a tour is planned.
    without_in:
      da: Skraldebilen regnes som tom, når en tur planlægges.
  - kind: fleet_vehicle
    attribute: nextShift
    without: The next shift is assumed to begin a day from now.
    without_in:
      da: Næste vagt antages at begynde om et døgn.
  - kind: fleet_vehicle
    attribute: shiftStart
    without: The vehicle gets tours only while it reports.
    without_in:
      da: Køretøjet får kun ture, så længe det sender data.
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
  - kind: fleet_vehicle
    attribute: wasteKinds
    without: The truck takes all kinds of waste.
    without_in:
      da: Skraldebilen tager alle affaldstyper.
  - kind: fleet_vehicle
    attribute: compartments
    without: The truck unloads before it takes another kind of waste.
    without_in:
      da: Skraldebilen læsser af, før den tager en anden affaldstype.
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
