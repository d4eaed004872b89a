name: public_transport
title: {en: Public transport, da: Kollektiv trafik}
class: service
description: Predicts when buses reach their next stops, shows the times at the stops, and holds buses that are early or wait for a connection.
source: GTFS-Realtime (TripUpdate)
headline: 'predicts {arrivals} bus arrival(s)'
attributes:
  - number: 10
    name: arrivals
    title: {en: Predicted arrivals, da: Forventede ankomster}
    type: integer
    minimum: 0
    description: Arrivals that it predicts now.
  - number: 11
    name: buses
    title: {en: Buses in service, da: Busser i drift}
    type: integer
    minimum: 0
    description: Buses on their way whose trip is in a timetable.
  - number: 12
    name: delay
    title: {en: Average delay, da: Gennemsnitlig forsinkelse}
    type: number
    unit: SEC
    description: Mean delay of these buses.
  - number: 13
    name: heldBuses
    title: {en: Buses held for connections, da: 'Busser, der afventer korrespondance'}
    type: integer
    minimum: 0
    description: Buses that wait for passengers of another line.
  - number: 14
    name: unknownTrips
    title: {en: Unknown trips, da: Ukendte ture}
    type: integer
    minimum: 0
    description: Buses whose trip is in no timetable.
  - number: 15
    name: observedAt
    title: {en: Latest report, da: Seneste melding}
    type: number
    unit: SEC
    summary: state
    time: true
    description: Time of the latest report that it uses, seconds since 1970.
reasons:
  connection:
    en: Waits at {stop:name} until {until:time} for passengers from line {line:name}, who gain more time than those aboard lose.
    da: Venter ved {stop:name} til kl. {until:time} på passagerer fra linje {line:name}, som vinder mere tid, end de ombordværende taber.
  changing:
    en: Waits at {stop:name} until {until:time}, since passengers are on their way from another bus.
    da: Venter ved {stop:name} til kl. {until:time}, da passagerer er på vej fra en anden bus.
  timetable:
    en: Leaves each stop of line {line:name} no earlier than its timetable says. No connection is worth a wait.
    da: Kører tidligst fra hvert stop på linje {line:name} til køreplanens tid. Ingen korrespondance er værd at vente på.
  not_predicted:
    en: Is neither predicted nor held, since it is silent, stuck, or on no known trip.
    da: Får hverken prognose eller ventetid, da den er tavs, holder stille eller ikke kører en kendt tur.
  arrivals:
    en: Shows the buses of the next 30 minutes, predicted from their positions and the learnt running times.
    da: Viser busserne de næste 30 minutter, beregnet ud fra deres positioner og de lærte køretider.
  no_arrivals:
    en: Shows nothing, since no bus that reports its position is expected within 30 minutes.
    da: Viser intet, da ingen bus, som melder sin position, ventes inden for 30 minutter.
# None is required, since buses in the depot report nothing. The service checks ages itself, against the latest reading,
# so that it also works in a replay.
inputs:
  - kind: bus
    attribute: tripId
    without: The bus is not predicted.
  - kind: bus
    attribute: currentStopSequence
    age_max_s: 600
    without: The bus is not predicted.
  - kind: bus
    attribute: currentStatus
    without: The bus counts as driving.
  - kind: bus
    attribute: occupancy
    age_max_s: 600
    without: No other bus waits for its passengers.
  - kind: bus
    attribute: departures
    without: The bus is expected to leave its stops early when it can.
