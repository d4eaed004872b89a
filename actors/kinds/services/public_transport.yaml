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
  - number: 190
    name: completeness
    title: {en: Buses with sound data, da: Busser med gyldige data}
    type: number
    unit: P1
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
texts:
  too_many_movements:
    en: it learns from only {most} movements of buses at once; replay more slowly
    da: tjenesten lærer kun af {most} busbevægelser ad gangen; afspil langsommere
  too_many_stretches:
    en: it learns the running times of only {most} of {all} stretches between stops
    da: tjenesten lærer kun køretiden for {most} af {all} strækninger mellem stoppesteder
  incomplete_timetables:
    en: it cannot use incomplete timetables, such as {first:name} ({count} in all)
    da: tjenesten kan ikke bruge ufuldstændige køreplaner, fx {first:name} ({count} i alt)
  too_many_buses:
    en: it follows only {most} of {all} buses
    da: tjenesten følger kun {most} af {all} busser
  no_stop:
    en: reports no `currentStopSequence` of its trip and is not predicted
    da: melder ikke noget stoppested på sin tur og får ingen prognose
  same_stop:
    en: keeps reporting one `currentStopSequence` and is not predicted
    da: bliver ved med at melde samme stoppested og får ingen prognose
  ambiguous_trip:
    en: 'several districts have the trip of {bus:name}; name its district in the bus''s label `{label:word}` (such buses: {count})'
    da: 'turen for {bus:name} findes i flere distrikter; angiv distriktet i bussens etiket `{label:word}` (berørte busser: {count})'
  same_key:
    en: it cannot distinguish the buses {one:name} and {other:name}; register one under another name
    da: tjenesten kan ikke skelne mellem busserne {one:name} og {other:name}; registrér den ene under et andet navn
inputs:
  - kind: bus
    attribute: tripId
    without: The bus is not predicted.
    without_in:
      da: Bussen får ingen prognose.
  - kind: bus
    attribute: currentStopSequence
    age_max_s: 600
    without: The bus is not predicted.
    without_in:
      da: Bussen får ingen prognose.
  - kind: bus
    attribute: currentStatus
    without: The bus counts as driving.
    without_in:
      da: Bussen antages at køre.
  - kind: bus
    attribute: delay
    age_max_s: 600
    without: A bus that is first seen between two stops counts as on time until it is due.
    without_in:
      da: En bus, der først ses mellem to stoppesteder, antages at være til tiden, indtil den skulle være fremme.
  - kind: bus
    attribute: occupancy
    age_max_s: 600
    without: No other bus waits for its passengers.
    without_in:
      da: Ingen andre busser venter på dens passagerer.
  - kind: bus
    attribute: departures
    without: The bus is expected to leave its stops early when it can.
    without_in:
      da: Bussen ventes at køre for tidligt fra stoppestederne, når den kan.
