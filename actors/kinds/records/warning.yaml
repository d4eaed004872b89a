name: warning
title: {en: Warning, da: Varsel}
class: record
description: One message to the public that a person has released. It never changes; a later one updates or cancels it.
source: OASIS Common Alerting Protocol 1.2
closed: [expired]
kept_days: 90
attributes:
  - number: 1
    name: status
    title: {en: Status, da: Status}
    type: enum
    values: [released, expired]
    value_titles:
      released: {en: Released, da: Udsendt}
      expired: {en: Expired, da: Udløbet}
  - number: 2
    name: incident
    title: {en: Incident, da: Hændelse}
    type: text
    refers_to: [incident]
  - number: 3
    name: messageType
    title: {en: Type, da: Type}
    type: enum
    values: [Alert, Update, Cancel]
    value_titles:
      Alert: {en: First message, da: Første melding}
      Update: {en: Update, da: Opdatering}
      Cancel: {en: Cancellation, da: Aflysning}
  - number: 4
    name: references
    title: {en: Replaces, da: Erstatter}
    type: text
    bytes_max: 4000
    description: The earlier messages as `sender,identifier,sent`, with spaces between them.
  - number: 5
    name: sender
    title: {en: Sender, da: Afsender}
    type: text
  - number: 6
    name: exercise
    title: {en: Exercise, da: Øvelse}
    type: boolean
  - number: 7
    name: sentAt
    title: {en: Sent, da: Udsendt}
    type: number
    unit: SEC
    time: true
  - number: 8
    name: expiresAt
    title: {en: Expires, da: Udløber}
    type: number
    unit: SEC
    time: true
  - number: 9
    name: category
    title: {en: Category, da: Kategori}
    type: enum
    values: [Geo, Met, Safety, Security, Rescue, Fire, Health, Env, Transport, Infra, CBRNE, Other]
    value_titles:
      Geo: {en: Geophysical, da: Geofysisk}
      Met: {en: Weather and flood, da: Vejr og oversvømmelse}
      Safety: {en: Public safety, da: Offentlig sikkerhed}
      Security: {en: Security, da: Politi og sikring}
      Rescue: {en: Rescue, da: Redning}
      Fire: {en: Fire, da: Brand}
      Health: {en: Health, da: Sundhed}
      Env: {en: Environment, da: Miljø}
      Transport: {en: Transport, da: Transport}
      Infra: {en: Utilities, da: Forsyning}
      CBRNE: {en: Hazardous substances, da: Farlige stoffer}
      Other: {en: Other, da: Andet}
  - number: 10
    name: urgency
    title: {en: Urgency, da: Hastegrad}
    type: enum
    values: [Immediate, Expected, Future, Past, Unknown]
    value_titles:
      Immediate: {en: Immediate, da: Straks}
      Expected: {en: Within an hour, da: Inden for en time}
      Future: {en: Later, da: Senere}
      Past: {en: Past, da: Overstået}
      Unknown: {en: Unknown, da: Ukendt}
  - number: 11
    name: severity
    title: {en: Severity, da: Alvorsgrad}
    type: enum
    values: [Extreme, Severe, Moderate, Minor, Unknown]
    value_titles:
      Extreme: {en: Extreme, da: Ekstrem}
      Severe: {en: Severe, da: Alvorlig}
      Moderate: {en: Moderate, da: Moderat}
      Minor: {en: Minor, da: Mindre}
      Unknown: {en: Unknown, da: Ukendt}
  - number: 12
    name: certainty
    title: {en: Certainty, da: Sikkerhed}
    type: enum
    values: [Observed, Likely, Possible, Unlikely, Unknown]
    value_titles:
      Observed: {en: Observed, da: Konstateret}
      Likely: {en: Likely, da: Sandsynlig}
      Possible: {en: Possible, da: Mulig}
      Unlikely: {en: Unlikely, da: Usandsynlig}
      Unknown: {en: Unknown, da: Ukendt}
  - number: 13
    name: event
    title: {en: Event in English, da: Hændelse på engelsk}
    type: text
  - number: 14
    name: eventDa
    title: {en: Event in Danish, da: Hændelse på dansk}
    type: text
  - number: 15
    name: headline
    title: {en: Headline in English, da: Overskrift på engelsk}
    type: text
  - number: 16
    name: headlineDa
    title: {en: Headline in Danish, da: Overskrift på dansk}
    type: text
  - number: 17
    name: instruction
    title: {en: Instruction in English, da: Anvisning på engelsk}
    type: text
    bytes_max: 1500
  - number: 18
    name: instructionDa
    title: {en: Instruction in Danish, da: Anvisning på dansk}
    type: text
    bytes_max: 1500
  - number: 19
    name: area
    title: {en: Area, da: Område}
    type: text
    bytes_max: 2000
  - number: 20
    name: districts
    title: {en: Districts, da: Kvarterer}
    type: list
    bytes_max: 4000
    columns:
      - {name: district, title: {en: District, da: Kvarter}, type: text}
  - number: 21
    name: centre
    title: {en: Centre, da: Centrum}
    type: point
  - number: 22
    name: radius
    title: {en: Radius, da: Radius}
    type: number
    unit: MTR
    minimum: 0
    maximum: 20000000
safe_state:
  status: released
