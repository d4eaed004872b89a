name: congestion
title: {en: Congestion}
class: service
description: Reports the number of congested roads, the worst one, and the time lost.
source: Highway Capacity Manual 2010, urban streets (levels of service E and F)
headline: 'counted {timeLost} lost in traffic'
attributes:
  - number: 10
    name: timeLost
    title: {en: Time lost}
    type: number
    unit: HUR
    summary: counter
    minimum: 0
    description: Time that all vehicles together lost compared with free flow, since the service began.
  - number: 11
    name: congestedRoads
    title: {en: Congested roads}
    type: integer
    minimum: 0
    description: Roads whose traffic is slower than 40 % of its speed on a free road.
  - number: 12
    name: worstRoad
    title: {en: Most congested road}
    type: text
    description: The traffic flow sensor on the slowest of them; empty when there is none.
  - number: 13
    name: jammedRoads
    title: {en: Jams}
    type: integer
    minimum: 0
    description: Roads on which enough vehicles have been that slow to rule out chance.
  - number: 14
    name: widespreadJams
    title: {en: Jams with a shared alarm}
    type: integer
    minimum: 0
    description: Unusual jams that began while there were more than `alarmsMax`.
  - number: 20
    name: alarmsMax
    title: {en: Most alarms for single jams}
    type: integer
    minimum: 0
    maximum: 1000
    writable: true
    description: While there are more unusual jams, new ones share one alarm of the service.
  - number: 190
    name: completeness
    title: {en: Traffic sensors with sound data}
    type: number
    unit: P1
reasons:
  flowing:
    en: No jam, since traffic has not stayed below 40 % of its free-flow speed.
  empty:
    en: No jam, since the road is empty.
  unknown:
    en: Not evaluated, since the speed is missing, old or implausible.
  usual_jam:
    en: 'Jam since {since:time}, down to {speed} km/h from about {free} km/h. No alarm, since it had one at this time on {days} of the last 14 days.'
  unusual_jam:
    en: 'Jam since {since:time}, down to {speed} km/h from about {free} km/h. That is unusual at this time of day.'
safe_state:
  alarmsMax: 5
alarms:
  - 'widespread_jams medium: widespreadJams > 0'
alarm_titles:
  widespread_jams: {en: Many unusual jams}
# The service checks ages itself, against the latest reading, so that it also works in a replay.
texts:
  rule_widespread_jams:
    en: traffic is unusually slow on {count} of the roads
  same_key:
    en: it cannot distinguish the roads {one:name} and {other:name}; register one under another name
  too_many_roads:
    en: it follows only {most} of {all} roads
inputs:
  - kind: traffic_flow_sensor
    attribute: averageVehicleSpeed
    age_max_s: 900
    without: The road is left out.
  - kind: traffic_flow_sensor
    attribute: intensity
    age_max_s: 900
    without: No lost time is counted for the road, and speed 0 means that it is empty.
  - kind: traffic_flow_sensor
    attribute: travelTime
    age_max_s: 900
    without: No lost time is counted for the road.
  - kind: traffic_flow_sensor
    attribute: occupancy
    age_max_s: 900
    without: A queue that stands still looks like an empty road.
