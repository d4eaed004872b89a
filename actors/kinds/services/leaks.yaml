name: leaks
title: {en: Leak detection, da: Lækagesøgning}
class: service
about: things
description: Detects and locates leaks in the water network, and proposes the valves to close.
source: night flow; signatures from the Hazen-Williams equation
headline: 'suspects {leaks} leak(s)'
attributes:
  - number: 10
    name: leaks
    title: {en: Suspected leaks, da: Formodede lækager}
    type: integer
    minimum: 0
    maximum: 1
    description: Suspected leaks. The service tracks one at a time.
  - number: 11
    name: workOrder
    title: {en: Work order, da: Arbejdsordre}
    type: text
    description: Name of the work order of the present leak.
  - number: 12
    name: hoursKnown
    title: {en: Time since detection, da: Tid siden opdagelse}
    type: integer
    unit: HUR
    description: Counted since the present leak was found.
  - number: 13
    name: fallback
    title: {en: Fallback, da: Nøddrift}
    type: text
    description: How it handles missing readings; empty if none are missing.
  - number: 14
    name: network
    title: {en: Network, da: Ledningsnet}
    type: text
    description: The parts of the network that it has accepted, and whether it is still learning.
  - number: 15
    name: pipes
    title: {en: Pipes, da: Ledninger}
    type: integer
    minimum: 0
    description: Accepted pipes, including valves, pumps and closed pipes.
  - number: 16
    name: nodes
    title: {en: Nodes, da: Knuder}
    type: integer
    minimum: 0
    description: Nodes at which it can locate a leak.
  - number: 17
    name: gauges
    title: {en: Gauges, da: Målere}
    type: integer
    minimum: 0
    description: Gauges that are at one of the nodes.
  - number: 18
    name: daysToLearn
    title: {en: Days left to learn, da: Dage til indlæring}
    type: integer
    unit: DAY
    minimum: 0
    description: Days of readings that it needs before it evaluates the first gauge.
  - number: 19
    name: leftOut
    title: {en: Left out, da: Udeladt}
    type: text
    bytes_max: 3000
    description: The pipes and gauges that it cannot use, each with the reason; empty if it uses all.
  - number: 190
    name: completeness
    title: {en: Gauges with sound data, da: Målere med gyldige data}
    type: number
    unit: P1
texts:
  at_limit:
    en: it {limit:text}
    da: tjenesten {limit:text}
  too_many_gauges:
    en: uses only {most} of {all} gauges; divide the district
    da: bruger kun {most} af {all} målere; opdel distriktet
  too_many_influences:
    en: it uses only {most} of {all} pumps and tanks; divide the district
    da: tjenesten bruger kun {most} af {all} pumper og beholdere; opdel distriktet
  incomplete_map:
    en: 'its map is incomplete: {faults:text}'
    da: 'ledningskortet er ufuldstændigt: {faults:text}'
  lacks:
    en: '{twin:name} has no {attribute:attribute}'
    da: '{twin:name} mangler {attribute:attribute}'
  off_the_map:
    en: '{gauge:name} is at a node that no open pipe has'
    da: '{gauge:name} sidder i et knudepunkt uden åbne ledninger'
  beyond_limit:
    en: '{gauge:name} is beyond the first {most} gauges'
    da: '{gauge:name} er ikke blandt de første {most} målere'
  disagrees:
    en: 'is ignored: it disagrees with all other gauges'
    da: ignoreres, da den afviger fra alle andre målere
  no_pipes:
    en: has no pipes, so it cannot locate a leak
    da: kender ingen ledninger og kan derfor ikke stedfæste en lækage
  accepted:
    en: has accepted {pipes} pipes, {nodes} nodes and {gauges} gauges
    da: har indlæst {pipes} ledninger, {nodes} knudepunkter og {gauges} målere
  needs_gauges:
    en: needs gauges
    da: mangler målere
  searching:
    en: looks for leaks
    da: søger efter lækager
  needs_a_day:
    en: needs one more day of readings
    da: mangler endnu et døgns målinger
  needs_days:
    en: needs {days} more days of readings
    da: mangler endnu {days} døgns målinger
  learns_anew:
    en: it learns the influence of pumps and tanks anew, since their number has changed
    da: tjenesten lærer pumpers og beholderes påvirkning forfra, da deres antal er ændret
  lacks_readings:
    en: is not used, since it lacks readings of today or of three earlier weeks
    da: bruges ikke, da den mangler målinger fra i dag eller fra tre tidligere uger
  never_reported:
    en: has never reported
    da: har aldrig sendt data
  night_flow:
    en: 'The night flow of this zone is {excess:1} m³/h above the usual one: look for a leak.'
    da: Natforbruget i denne zone er {excess:1} m³/h højere end normalt. Søg efter en lækage.
  leak:
    en: A leak of about {flow:1} m³/h near node {node:word}. The last day of the gauges shows it with {score:1} standard deviations; {least} open a work order.
    da: En lækage på cirka {flow:1} m³/h nær knudepunkt {node:word}. Det seneste døgns målinger viser den med {score:1} standardafvigelser; ved {least} oprettes en arbejdsordre.
  with_valves:
    en: '{leak:text} The valves of these pipes isolate it: {pipes:name}.'
    da: '{leak:text} Den kan afspærres med ventilerne på disse ledninger: {pipes:name}.'
inputs:
  - kind: water_gauge
    attribute: pressure
    age_max_s: 10800
    without: The other gauges are used.
    without_in:
      da: De andre målere bruges.
  - kind: water_gauge
    attribute: inflow
    age_max_s: 10800
    without: The other gauges are used, and the night flow of the zone is not checked.
    without_in:
      da: De andre målere bruges, og zonens natforbrug kontrolleres ikke.
  - kind: water_gauge
    attribute: nodeId
    without: The gauge needs a `node`, or it does not help to locate a leak.
    without_in:
      da: Måleren skal have `node` for at kunne hjælpe med at stedfæste en lækage.
  - kind: water_gauge
    attribute: node
    without: The gauge needs a `nodeId`.
    without_in:
      da: Måleren skal have `nodeId`.
  - kind: water_pump
    attribute: flow
    age_max_s: 10800
    without: The pump's effect on the gauges is unknown, so only larger leaks are found.
    without_in:
      da: Pumpens påvirkning af målerne er ukendt, så kun større lækager findes.
  - kind: water_tank
    attribute: level
    age_max_s: 10800
    without: The tank's effect on the gauges is unknown, so only larger leaks are found.
    without_in:
      da: Beholderens påvirkning af målerne er ukendt, så kun større lækager findes.
  - kind: water_pipe
    attribute: startNodeId
    without: The pipe needs its `startNode`, or it is left out of the map.
    without_in:
      da: Ledningen skal have `startNode`, ellers udelades den af kortet.
  - kind: water_pipe
    attribute: endNodeId
    without: The pipe needs its `endNode`, or it is left out of the map.
    without_in:
      da: Ledningen skal have `endNode`, ellers udelades den af kortet.
  - kind: water_pipe
    attribute: startNode
    without: The pipe needs its `startNodeId`.
    without_in:
      da: Ledningen skal have `startNodeId`.
  - kind: water_pipe
    attribute: endNode
    without: The pipe needs its `endNodeId`.
    without_in:
      da: Ledningen skal have `endNodeId`.
  - kind: water_pipe
    attribute: usualFlow
    without: The pipe is left out of the map.
    without_in:
      da: Ledningen udelades af kortet.
  - kind: water_pipe
    attribute: length
    without: The pipe is left out of the map, unless it has a `headLoss`.
    without_in:
      da: Ledningen udelades af kortet, medmindre `headLoss` er angivet.
  - kind: water_pipe
    attribute: diameter
    without: The pipe is left out of the map, unless it has a `headLoss`.
    without_in:
      da: Ledningen udelades af kortet, medmindre `headLoss` er angivet.
  - kind: water_pipe
    attribute: roughness
    without: The pipe is left out of the map, unless it has a `headLoss`.
    without_in:
      da: Ledningen udelades af kortet, medmindre `headLoss` er angivet.
  - kind: water_pipe
    attribute: headLoss
    without: The loss follows from length, diameter and roughness.
    without_in:
      da: Tryktabet beregnes ud fra længde, diameter og ruhed.
  - kind: water_pipe
    attribute: valve
    without: The pipe has no valve that could be closed.
    without_in:
      da: Ledningen har ingen ventil, der kan lukkes.
  - kind: water_pipe
    attribute: closed
    without: The pipe is open.
    without_in:
      da: Ledningen er åben.
