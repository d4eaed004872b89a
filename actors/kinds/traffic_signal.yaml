name: traffic_signal
title: {en: Traffic signal, da: Signalanlæg}
about: things
description: The signals of one intersection.
source: NTCIP 1202 v03 (signal control) and RSMP SXL for traffic light controllers 1.2 (S0014, M0002); no Smart Data Model exists
attributes:
  - number: 1
    name: controlMode
    title: {en: Operating state, da: Driftstilstand}
    type: enum
    values: [startup, control, standby, failure, test, manual]
    value_titles:
      startup: {en: Starting, da: Opstart}
      control: {en: In operation, da: I drift}
      standby: {en: Standby, da: Standby}
      failure: {en: Failure, da: Fejl}
      test: {en: Test, da: Test}
      manual: {en: Manual control, da: Manuel styring}
    interval_s: 60
    description: Operating state of the controller (RSMP S0020, and S0008 for manual). The service signals steers it only in `control`.
  - number: 2
    name: currentTimePlan
    title: {en: Signal plan, da: Signalprogram}
    type: integer
    summary: state
    minimum: 0
    maximum: 255
    writable: true
    interval_s: 60
    description: Time plan in use (RSMP S0014); 0 is none.
  - number: 3
    name: cyclePhase
    title: {en: Green phase, da: Grøn fase}
    type: integer
    summary: state
    minimum: 0
    maximum: 64
    writable: true
    interval_s: 5
    change_interval_s: 11
    description: Phase that shows green (NTCIP phaseStatusGroupGreens); 0 is none.
  - number: 4
    name: cycleLength
    title: {en: Cycle time, da: Omløbstid}
    type: number
    unit: SEC
    minimum: 0
    maximum: 600
    interval_s: 300
  - number: 5
    name: emergencyRoute
    title: {en: Emergency route, da: Udrykningsrute}
    type: integer
    summary: state
    minimum: 0
    maximum: 255
    interval_s: 60
    description: Emergency route in use (RSMP S0006); 0 is none.
  - number: 6
    name: faultLevel
    title: {en: Fault level, da: Fejlniveau}
    type: enum
    values: [none, minor, major, critical]
    value_titles:
      none: {en: 'None', da: Ingen}
      minor: {en: Minor, da: Mindre}
      major: {en: Major, da: Alvorlig}
      critical: {en: Critical, da: Kritisk}
    interval_s: 300
    description: Highest alarm that stands.
  # An entry for each incoming lane, in the same order. A cycle track is a lane, too.
  - number: 7
    name: laneArrivals
    title: {en: Arrivals by lane, da: Ankomster pr. kørespor}
    type: list
    bytes_max: 4096
    interval_s: 2
    columns:
      - name: arrivals
        title: {en: Seconds to the stop line, da: Sekunder til stoplinjen}
        type: text
        bytes_max: 4000
    description: For each lane, as "0 0 7", the seconds until each car within 150 m reaches the stop line; 0 for those that stand. Before it, b marks a late bus, e an emergency vehicle, c a bicycle, r a bicycle on a main route.
  - number: 8
    name: laneCounts
    title: {en: Counts by lane, da: Tællinger pr. kørespor}
    type: list
    bytes_max: 4096
    interval_s: 2
    columns:
      - name: count
        title: {en: Vehicles, da: Køretøjer}
        type: integer
    description: For each lane, the cars that have passed the stop line so far (RSMP S0205).
  - number: 9
    name: phaseLanes
    title: {en: Lanes by phase, da: Kørespor pr. fase}
    type: list
    bytes_max: 4096
    interval_s: 300
    columns:
      - name: lanes
        title: {en: Lanes with green, da: Kørespor med grønt}
        type: text
    description: For each phase a text with a digit for each lane; 2 if all its movements may go, 1 if some, 0 if none may or their exits are full.
  - number: 10
    name: phaseGreenMin
    title: {en: Minimum green by phase, da: Mindste grøntid pr. fase}
    type: list
    bytes_max: 512
    interval_s: 300
    property: true
    columns:
      - name: greenMin
        title: {en: Minimum green, da: Mindste grøntid}
        type: number
        unit: SEC
    description: For each phase, its shortest green in seconds (NTCIP phaseMinimumGreen); longer than 6 where pedestrians cross wide streets.
  - number: 101
    name: upstream
    title: {en: Supplied from, da: Forsynes fra}
    type: text
    property: true
    refers_to: [any]
    description: The device through which it is supplied or connected.
  - number: 121
    name: laneLayout
    title: {en: Lanes and their loops, da: Kørespor og deres spoler}
    type: list
    bytes_max: 1280
    property: true
    columns:
      - name: approach
        title: {en: Approach, da: Tilfart}
        type: integer
        minimum: 1
        maximum: 64
        description: Lanes side by side have the same number.
      - name: phases
        title: {en: Phases with green, da: Faser med grønt}
        type: text
        description: The phases in which all its movements may go, as "1 3".
      - name: partialPhases
        title: {en: Phases with partial green, da: Faser med delvist grønt}
        type: text
        description: The phases in which only some of its movements may go.
      - name: stopLoop
        title: {en: Stop-line loop, da: Spole ved stoplinjen}
        type: integer
        minimum: 0
        maximum: 255
        description: Its row in loopStates, from 1; 0 is none.
      - name: advanceLoop
        title: {en: Advance loop, da: Fremskudt spole}
        type: integer
        minimum: 0
        maximum: 255
        description: The same. Lanes that branch after a loop share it.
      - name: distance
        title: {en: Distance of the advance loop, da: Afstand til fremskudt spole}
        type: number
        unit: MTR
        minimum: 0
        maximum: 300
        description: From the stop line.
      - name: speedLimit
        title: {en: Speed limit, da: Hastighedsgrænse}
        type: number
        unit: KMH
        minimum: 5
        maximum: 130
    description: A row for each incoming lane of a junction with induction loops. With it, the service signals uses loopStates in place of laneArrivals, laneCounts and phaseLanes.
  - number: 122
    name: loopStates
    title: {en: Induction loops, da: Detektorspoler}
    type: list
    bytes_max: 1536
    interval_s: 2
    columns:
      - name: count
        title: {en: Vehicles, da: Køretøjer}
        type: integer
        minimum: 0
      - name: occupied
        title: {en: Occupied, da: Belagt}
        type: boolean
    description: For each loop, the vehicles that have reached it so far, and whether one is on it now (RSMP S0002).
  - number: 123
    name: crossingPhases
    title: {en: Phases by pedestrian crossing, da: Faser pr. fodgængerfelt}
    type: list
    bytes_max: 192
    property: true
    columns:
      - name: phases
        title: {en: Phases with green, da: Faser med grønt}
        type: text
    description: For each pedestrian crossing, the phases in which it has green, as "1 3".
  - number: 124
    name: crossingCalls
    title: {en: Pedestrian calls, da: Fodgængeranmeldelser}
    type: list
    bytes_max: 128
    interval_s: 60
    columns:
      - name: called
        title: {en: Button pressed, da: Der er trykket}
        type: boolean
    description: For each pedestrian crossing, whether its button was pressed since its last green. Reported on each change.
  - number: 200
    name: reason
    title: {en: Reason, da: Begrundelse}
    type: text
    derived: true
    description: Why its service decided as it did.
commands:
  - name: set_plan
    title: {en: Set signal plan, da: Skift signalprogram}
    description: Switches to a time plan (RSMP M0002).
    arguments:
      - name: plan
        title: {en: Plan, da: Program}
        type: integer
        minimum: 1
        maximum: 255
    sets:
      plan: currentTimePlan
    hold_s: 7200
  - name: set_emergency_route
    title: {en: Set emergency route, da: Vælg udrykningsrute}
    description: Gives green along an emergency route (RSMP M0005); 0 ends it.
    arguments:
      - name: route
        title: {en: Route, da: Rute}
        type: integer
        minimum: 0
        maximum: 255
alarms:
  - 'dark critical: controlMode = failure'
  - 'fault high: faultLevel = critical'
alarm_titles:
  dark: {en: Signals are out, da: Signalanlægget er ude af drift}
  fault: {en: Critical fault, da: Kritisk fejl}
