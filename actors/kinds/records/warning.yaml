name: warning
title: {en: Warning}
class: record
description: One message to the public that a person has released. It never changes; a later one updates or cancels it.
source: OASIS Common Alerting Protocol 1.2
closed: [expired]
kept_days: 90
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [released, expired]
    value_titles:
      released: {en: Released}
      expired: {en: Expired}
  - number: 2
    name: incident
    title: {en: Incident}
    type: text
    refers_to: [incident]
  - number: 3
    name: messageType
    title: {en: Type}
    type: enum
    values: [Alert, Update, Cancel]
    value_titles:
      Alert: {en: First message}
      Update: {en: Update}
      Cancel: {en: Cancellation}
  - number: 4
    name: references
    title: {en: Replaces}
    type: text
    bytes_max: 4000
    description: The earlier messages as `sender,identifier,sent`, with spaces between them.
  - number: 5
    name: sender
    title: {en: Sender}
    type: text
  - number: 6
    name: exercise
    title: {en: Exercise}
    type: boolean
  - number: 7
    name: sentAt
    title: {en: Sent}
    type: number
    unit: SEC
    time: true
  - number: 8
    name: expiresAt
    title: {en: Expires}
    type: number
    unit: SEC
    time: true
  - number: 9
    name: category
    title: {en: Category}
    type: enum
    values: [Geo, Met, Safety, Security, Rescue, Fire, Health, Env, Transport, Infra, CBRNE, Other]
    value_titles:
      Geo: {en: Geophysical}
      Met: {en: Weather and flood}
      Safety: {en: Public safety}
      Security: {en: Security}
      Rescue: {en: Rescue}
      Fire: {en: Fire}
      Health: {en: Health}
      Env: {en: Environment}
      Transport: {en: Transport}
      Infra: {en: Utilities}
      CBRNE: {en: Hazardous substances}
      Other: {en: Other}
  - number: 10
    name: urgency
    title: {en: Urgency}
    type: enum
    values: [Immediate, Expected, Future, Past, Unknown]
    value_titles:
      Immediate: {en: Immediate}
      Expected: {en: Within an hour}
      Future: {en: Later}
      Past: {en: Past}
      Unknown: {en: Unknown}
  - number: 11
    name: severity
    title: {en: Severity}
    type: enum
    values: [Extreme, Severe, Moderate, Minor, Unknown]
    value_titles:
      Extreme: {en: Extreme}
      Severe: {en: Severe}
      Moderate: {en: Moderate}
      Minor: {en: Minor}
      Unknown: {en: Unknown}
  - number: 12
    name: certainty
    title: {en: Certainty}
    type: enum
    values: [Observed, Likely, Possible, Unlikely, Unknown]
    value_titles:
      Observed: {en: Observed}
      Likely: {en: Likely}
      Possible: {en: Possible}
      Unlikely: {en: Unlikely}
      Unknown: {en: Unknown}
  - number: 13
    name: event
    title: {en: Event in English}
    type: text
  - number: 14
    name: eventDa
    title: {en: Event in Danish}
    type: text
  - number: 15
    name: headline
    title: {en: Headline in English}
    type: text
  - number: 16
    name: headlineDa
    title: {en: Headline in Danish}
    type: text
  - number: 17
    name: instruction
    title: {en: Instruction in English}
    type: text
    bytes_max: 1500
  - number: 18
    name: instructionDa
    title: {en: Instruction in Danish}
    type: text
    bytes_max: 1500
  - number: 19
    name: area
    title: {en: Area}
    type: text
    bytes_max: 2000
  - number: 20
    name: districts
    title: {en: Districts}
    type: list
    bytes_max: 4000
    columns:
      - {name: district, title: {en: District}, type: text}
  - number: 21
    name: centre
    title: {en: Centre}
    type: point
  - number: 22
    name: radius
    title: {en: Radius}
    type: number
    unit: MTR
    minimum: 0
    maximum: 20000000
safe_state:
  status: released
