name: traffic_signal
title: {en: Traffic signal}
about: things
description: The signals of one intersection.
source: NTCIP 1202 v03 (signal control) and RSMP SXL for traffic light controllers 1.2 (S0014, M0002); no Smart Data Model exists
attributes:
  - number: 1
    name: controlMode
    title: {en: Operating state}
    type: enum
    values: [startup, control, standby, failure, test, manual]
    value_titles:
      startup: {en: Starting}
      control: {en: In operation}
      standby: {en: Standby}
      failure: {en: Failure}
      test: {en: Test}
      manual: {en: Manual control}
    interval_s: 60
    description: Operating state of the controller (RSMP S0020, and S0008 for manual). The service signals steers it only in `control`.
  - number: 2
    name: currentTimePlan
    title: {en: Signal plan}
    type: integer
    summary: state
    minimum: 0
    maximum: 255
    writable: true
    interval_s: 60
    description: Time plan in use (RSMP S0014); 0 is none.
  - number: 3
    name: cyclePhase
    title: {en: Green phase}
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
    title: {en: Cycle time}
    type: number
    unit: SEC
    minimum: 0
    maximum: 600
    interval_s: 300
  - number: 5
    name: emergencyRoute
    title: {en: Emergency route}
    type: integer
    summary: state
    minimum: 0
    maximum: 255
    interval_s: 60
    description: Emergency route in use (RSMP S0006); 0 is none.
  - number: 6
    name: faultLevel
    title: {en: Fault level}
    type: enum
    values: [none, minor, major, critical]
    value_titles:
      none: {en: 'None'}
      minor: {en: Minor}
      major: {en: Major}
      critical: {en: Critical}
    interval_s: 300
    description: Highest alarm that stands.
  # An entry for each incoming lane, in the same order. A cycle track is a lane, too.
  - number: 7
    name: laneArrivals
    title: {en: Arrivals by lane}
    type: list
    bytes_max: 4096
    interval_s: 2
    columns:
      - name: arrivals
        title: {en: Seconds to the stop line}
        type: text
        bytes_max: 4000
    description: For each lane, as "0 0 7", the seconds until each car within 150 m reaches the stop line; 0 for those that stand. Before it, b marks a late bus, e an emergency vehicle, c a bicycle, r a bicycle on a main route.
  - number: 8
    name: laneCounts
    title: {en: Counts by lane}
    type: list
    bytes_max: 4096
    interval_s: 2
    columns:
      - name: count
        title: {en: Vehicles}
        type: integer
    description: For each lane, the cars that have passed the stop line so far (RSMP S0205).
  - number: 9
    name: phaseLanes
    title: {en: Lanes by phase}
    type: list
    bytes_max: 4096
    interval_s: 300
    columns:
      - name: lanes
        title: {en: Lanes with green}
        type: text
    description: For each phase a text with a digit for each lane; 2 if all its movements may go, 1 if some, 0 if none may or their exits are full.
  - number: 10
    name: phaseGreenMin
    title: {en: Minimum green by phase}
    type: list
    bytes_max: 512
    interval_s: 300
    property: true
    columns:
      - name: greenMin
        title: {en: Minimum green}
        type: number
        unit: SEC
    description: For each phase, its shortest green in seconds (NTCIP phaseMinimumGreen); longer than 6 where pedestrians cross wide streets.
  - number: 101
    name: upstream
    title: {en: Supplied from}
    type: text
    property: true
    refers_to: [any]
    description: The device through which it is supplied or connected.
  - number: 121
    name: laneLayout
    title: {en: Lanes and their loops}
    type: list
    bytes_max: 1280
    property: true
    columns:
      - name: approach
        title: {en: Approach}
        type: integer
        minimum: 1
        maximum: 64
        description: Lanes side by side have the same number.
      - name: phases
        title: {en: Phases with green}
        type: text
        description: The phases in which all its movements may go, as "1 3".
      - name: partialPhases
        title: {en: Phases with partial green}
        type: text
        description: The phases in which only some of its movements may go.
      - name: stopLoop
        title: {en: Stop-line loop}
        type: integer
        minimum: 0
        maximum: 255
        description: Its row in loopStates, from 1; 0 is none.
      - name: advanceLoop
        title: {en: Advance loop}
        type: integer
        minimum: 0
        maximum: 255
        description: The same. Lanes that branch after a loop share it.
      - name: distance
        title: {en: Distance of the advance loop}
        type: number
        unit: MTR
        minimum: 0
        maximum: 300
        description: From the stop line.
      - name: speedLimit
        title: {en: Speed limit}
        type: number
        unit: KMH
        minimum: 5
        maximum: 130
    description: A row for each incoming lane of a junction with induction loops. With it, the service signals uses loopStates in place of laneArrivals, laneCounts and phaseLanes.
  - number: 122
    name: loopStates
    title: {en: Induction loops}
    type: list
    bytes_max: 1536
    interval_s: 2
    columns:
      - name: count
        title: {en: Vehicles}
        type: integer
        minimum: 0
      - name: occupied
        title: {en: Occupied}
        type: boolean
    description: For each loop, the vehicles that have reached it so far, and whether one is on it now (RSMP S0002).
  - number: 123
    name: crossingPhases
    title: {en: Phases by pedestrian crossing}
    type: list
    bytes_max: 192
    property: true
    columns:
      - name: phases
        title: {en: Phases with green}
        type: text
    description: For each pedestrian crossing, the phases in which it has green, as "1 3".
  - number: 124
    name: crossingCalls
    title: {en: Pedestrian calls}
    type: list
    bytes_max: 128
    interval_s: 60
    columns:
      - name: called
        title: {en: Button pressed}
        type: boolean
    description: For each pedestrian crossing, whether its button was pressed since its last green. Reported on each change.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
commands:
  - name: set_plan
    title: {en: Set signal plan}
    description: Switches to a time plan (RSMP M0002).
    arguments:
      - name: plan
        title: {en: Plan}
        type: integer
        minimum: 1
        maximum: 255
    sets:
      plan: currentTimePlan
    hold_s: 7200
  - name: set_emergency_route
    title: {en: Set emergency route}
    description: Gives green along an emergency route (RSMP M0005); 0 ends it.
    arguments:
      - name: route
        title: {en: Route}
        type: integer
        minimum: 0
        maximum: 255
alarms:
  - 'dark critical: controlMode = failure'
  - 'fault high: faultLevel = critical'
alarm_titles:
  dark: {en: Signals are out}
  fault: {en: Critical fault}
texts:
  rule_dark:
    en: the controller has failed and does not control the traffic
  rule_fault:
    en: the controller reports a critical fault
