name: signals
title: {en: Signal control, da: Signalstyring}
class: service
description: Chooses at each junction the phase that minimises the wait of queued and approaching cars.
source: own rule; least green and longest red as in BEK 426/2023, § 238
headline: 'saved drivers {timeSaved} of waiting'
baseline: {en: fixed signal plans that suit the traffic, da: 'faste signalprogrammer, der passer til trafikken'}
attributes:
  - number: 10
    name: timeSaved
    title: {en: Waiting time saved, da: Sparet ventetid}
    type: number
    unit: HUR
    summary: counter
    description: Total waiting time saved compared with good fixed plans (Webster 1958), since the service began.
  - number: 11
    name: waitingTime
    title: {en: Waiting time of cars, da: Ventetid for biler}
    type: number
    unit: SEC
    minimum: 0
    description: Mean time that a car waited at a signal, in the last hour.
  - number: 14
    name: bicycleWaitingTime
    title: {en: Waiting time of bicycles, da: Ventetid for cykler}
    type: number
    unit: SEC
    minimum: 0
    description: The same for a bicycle, where cycle tracks have lights.
  - number: 12
    name: carsWaiting
    title: {en: Waiting cars, da: Ventende biler}
    type: integer
    minimum: 0
    description: Cars that are queued at the signals now.
  - number: 13
    name: junctions
    title: {en: Junctions, da: Kryds}
    type: integer
    minimum: 0
    description: Traffic signals that report queued and approaching vehicles.
  - number: 20
    name: pedestrianWaitMax
    title: {en: Longest wait of pedestrians, da: Længste ventetid for fodgængere}
    type: number
    unit: SEC
    minimum: 15
    maximum: 120
    writable: true
    description: A crossing gets green within this time after its button was pressed. The default is assumed.
    description_in:
      da: Et fodgængerfelt får grønt inden for denne tid, efter at der er trykket på knappen. Standardværdien er en antagelse.
  - number: 21
    name: timeValue
    title: {en: Value of an hour of waiting (EUR), da: Værdi af en times ventetid (EUR)}
    type: number
    minimum: 0
    maximum: 1000
    writable: true
    description: EUR for an hour that a vehicle waits. Without it no money is counted, since drivers' time is not in the town's budget.
    description_in:
      da: EUR for hver time, et køretøj venter. Uden den opgøres intet beløb, da bilisternes tid ikke indgår i kommunens budget.
  - number: 100
    name: gain
    title: {en: Waiting time saved for drivers, da: Sparet ventetid for bilister}
    type: number
    unit: HUR
    description: The wait that Webster's formula gives for the counted cars, minus the wait that the detectors show, at the signals that it controls. While it advises, an assumed 30 % of the wait that the detectors show.
    description_in:
      da: Ventetiden efter Websters formel for de talte biler minus den ventetid, detektorerne viser, i de styrede signalanlæg. Mens tjenesten kun rådgiver, antages 30 % af den ventetid, detektorerne viser.
  - number: 190
    name: completeness
    title: {en: Traffic signals with sound data, da: Signalanlæg med gyldige data}
    type: number
    unit: P1
reasons:
  least_delay:
    en: 'Chose phase {phase} for the least total delay. Vehicles in its lanes: {vehicles}; in the others: {others}.'
    da: 'Valgte fase {phase} for at få mindst samlet ventetid. Køretøjer i dens spor: {vehicles}; i de øvrige: {others}.'
  minimum_green:
    en: Kept phase {phase}, since its minimum green of {seconds} s was not over.
    da: Beholdt fase {phase}, da dens mindste grøntid på {seconds} s ikke var gået.
  late_bus:
    en: Chose phase {phase} for a late bus in lane {lane}.
    da: Valgte fase {phase} for en forsinket bus i spor {lane}.
  emergency_vehicle:
    en: Chose phase {phase} for an emergency vehicle in lane {lane}.
    da: Valgte fase {phase} for et udrykningskøretøj i spor {lane}.
  usual_flow:
    en: Chose phase {phase} for the usual {flow} vehicles an hour in lane {lane}, whose detector is silent.
    da: Valgte fase {phase} for de sædvanlige {flow} køretøjer i timen i spor {lane}, hvis detektor er tavs.
  pedestrians:
    en: Chose phase {phase} for pedestrians who had waited {seconds} s at crossing {crossing}.
    da: Valgte fase {phase} for fodgængere, der havde ventet {seconds} s ved felt {crossing}.
  turning_vehicles:
    en: Chose phase {phase} to clear the junction of turning vehicles, since lane {lane} stood still during green.
    da: Valgte fase {phase} for at rømme krydset for svingende køretøjer, da spor {lane} holdt stille under grønt.
  long_wait:
    en: Chose phase {phase}, since vehicles had waited {seconds} s for it.
    da: Valgte fase {phase}, da køretøjer havde ventet {seconds} s på den.
  lane_red:
    en: Chose phase {phase}, since lane {lane} had had red for {seconds} s and must get green within 120 s.
    da: Valgte fase {phase}, da spor {lane} havde haft rødt i {seconds} s og skal have grønt inden 120 s.
  crossing_red:
    en: Chose phase {phase}, since crossing {crossing} had had red for {seconds} s and must get green within 120 s.
    da: Valgte fase {phase}, da fodgængerfelt {crossing} havde haft rødt i {seconds} s og skal have grønt inden 120 s.
  no_detectors:
    en: Runs its own plan, since it has neither radar nor loops with a layout.
    da: Kører sit eget program, da det hverken har radar eller spoler med en sporplan.
  no_traffic:
    en: Runs its own plan, since its detectors report no traffic.
    da: Kører sit eget program, da detektorerne ikke melder trafik.
  not_in_operation:
    en: Not controlled, since it is not in normal operation.
    da: Styres ikke, da det ikke er i normal drift.
  chosen_plan:
    en: Runs plan {plan}, which an operator has chosen.
    da: Kører program {plan}, som en operatør har valgt.
  emergency_route:
    en: Not controlled while emergency route {route} is in use.
    da: Styres ikke, mens udrykningsrute {route} er i brug.
safe_state:
  pedestrianWaitMax: 40
# None is required: a signal without detectors is sound, and runs its own plan.
texts:
  no_layout:
    en: has no `laneLayout` for its loops and runs its own plan
    da: mangler `laneLayout` til sine spoler og kører sit eget program
  no_traffic:
    en: reports no traffic and runs its own plan
    da: melder ingen trafik og kører sit eget program
  no_vehicles:
    en: sees no vehicles and runs its own plan
    da: registrerer ingen køretøjer og kører sit eget program
  own_plan:
    en: '{cause:text} and runs its own plan'
    da: '{cause:text} og kører sit eget program'
  not_controlled:
    en: '{fault:text} and is not controlled'
    da: '{fault:text} og styres ikke'
  failed_detectors:
    en: '{detectors:text}: the detector misses its traffic; have it checked'
    da: '{detectors:text}: detektoren overser trafik; få den efterset'
  lane:
    en: '{signal:name} lane {number}'
    da: '{signal:name}, vognbane {number}'
  detector_loop:
    en: '{signal:name} loop {number}'
    da: '{signal:name}, spole {number}'
  arrivals_stopped:
    en: has stopped reporting `laneArrivals`
    da: melder ikke længere ankomster
  no_loops_yet:
    en: has not reported `loopStates`
    da: har ikke sendt data fra sine spoler
  loops_stopped:
    en: has stopped reporting `loopStates`
    da: sender ikke længere data fra sine spoler
  in_state:
    en: has the `{attribute:attribute}` {state:value}
    da: 'melder {attribute:attribute}: {state:value}'
  not_current:
    en: has no current `{attribute:attribute}`
    da: har ingen aktuel værdi for {attribute:attribute}
  lane_stuck:
    en: has vehicles in lane {lane} that never move
    da: viser køretøjer i vognbane {lane}, som aldrig flytter sig
  gridlock:
    en: had queues that its greens did not move, and runs its own plan; check whether the junction or an exit is blocked
    da: havde køer, som ikke flyttede sig ved grønt, og kører sit eget program; undersøg, om krydset eller en frafart er spærret
  misses_traffic:
    en: misses most of its traffic in `{attribute:attribute}`
    da: overser det meste af trafikken i {attribute:attribute}
  lane_blind:
    en: lane {lane} sees no new vehicles and gets green for its usual flow
    da: ser ingen nye køretøjer i vognbane {lane}, som får grønt efter sin normale trafik
  lane_unused:
    en: lane {lane} has never seen a vehicle and gets its shortest green
    da: har aldrig set et køretøj i vognbane {lane}, som får sin korteste grøntid
  lane_not_counted:
    en: lane {lane} is not counted in `laneCounts`
    da: tæller ikke trafikken i vognbane {lane}
  lane_without_phases:
    en: needs phases such as "1 3" for lane {lane} in `laneLayout`
    da: mangler faser, fx »1 3«, for vognbane {lane} i `laneLayout`
  crossing_without_phases:
    en: needs phases such as "1 3" for crossing {crossing} in `crossingPhases`
    da: mangler faser, fx »1 3«, for fodgængerfelt {crossing} i `crossingPhases`
  lacks_crossing:
    en: lacks crossing {crossing} of `crossingCalls` in `crossingPhases`
    da: mangler fodgængerfelt {crossing} fra `crossingCalls` i `crossingPhases`
  lacks_phase:
    en: lacks phase {phase} of `crossingPhases` in `phaseLanes`
    da: mangler fase {phase} fra `crossingPhases` i `phaseLanes`
  unknown_phase:
    en: reports a `cyclePhase` that is not in `{attribute:attribute}`
    da: melder en fase, der ikke findes i {attribute:attribute}
  lanes_differ:
    en: has different numbers of lanes in `laneArrivals` and `laneCounts`
    da: har ikke samme antal vognbaner i `laneArrivals` og `laneCounts`
  invalid_loops:
    en: needs a count and true or false for each loop in `loopStates`
    da: mangler et antal og en tilstand for hver spole i `loopStates`
  lacks_loop:
    en: lacks loop {number} of `laneLayout` in `loopStates`
    da: mangler spole {number} fra `laneLayout` i `loopStates`
inputs:
  - kind: traffic_signal
    attribute: laneArrivals
    age_max_s: 30
    without: The signal runs its own plan. A single lane that sees nothing gets green for its usual flow.
    without_in:
      da: Anlægget kører sit eget program. En enkelt vognbane uden registreringer får grønt efter sin normale trafik.
  - kind: traffic_signal
    attribute: laneCounts
    age_max_s: 30
    without: The signal runs its own plan.
    without_in:
      da: Anlægget kører sit eget program.
  - kind: traffic_signal
    attribute: loopStates
    age_max_s: 30
    without: A signal with loops runs its own plan. A single lane that counts nothing gets green for its usual flow.
    without_in:
      da: Et anlæg med spoler kører sit eget program. En enkelt vognbane uden tællinger får grønt efter sin normale trafik.
  - kind: traffic_signal
    attribute: laneLayout
    without: The signal's loops are not used.
    without_in:
      da: Anlæggets spoler bruges ikke.
  - kind: traffic_signal
    attribute: crossingCalls
    without: Each crossing gets green within 120 s.
    without_in:
      da: Hvert fodgængerfelt får grønt inden for 2 minutter.
  - kind: traffic_signal
    attribute: crossingPhases
    without: A signal that reports pedestrian calls runs its own plan.
    without_in:
      da: Et anlæg, der melder fodgængertryk, kører sit eget program.
  - kind: traffic_signal
    attribute: cyclePhase
    # Signals may report it only when it changes, which it does within the longest red.
    age_max_s: 150
    follows_within_s: 120
    without: The signal runs its own plan.
    without_in:
      da: Anlægget kører sit eget program.
  - kind: traffic_signal
    attribute: phaseLanes
    without: The signal runs its own plan.
    without_in:
      da: Anlægget kører sit eget program.
  - kind: traffic_signal
    attribute: phaseGreenMin
    without: The service plans with 6 s; the signal keeps its own minimum.
    without_in:
      da: Tjenesten regner med 6 sekunder; anlægget overholder sit eget minimum.
  - kind: traffic_signal
    attribute: controlMode
    without: The signal counts as in operation.
    without_in:
      da: Anlægget antages at være i drift.
  - kind: traffic_signal
    attribute: faultLevel
    without: The signal counts as free of faults.
    without_in:
      da: Anlægget antages at være fejlfrit.
  - kind: traffic_signal
    attribute: emergencyRoute
    without: The signal counts as having no emergency route.
    without_in:
      da: Anlægget antages ikke at have nogen udrykningsrute.
