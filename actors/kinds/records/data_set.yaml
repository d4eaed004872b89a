name: data_set
title: {en: Data set, da: Datasæt}
class: record
description: Open data that the portal serves to everybody. Its name is city/data-ID, and only engineers write it.
source: DCAT-AP-DK 2.0
closed: [withdrawn]
attributes:
  - number: 1
    name: status
    title: {en: Status, da: Status}
    type: enum
    values: [published, withdrawn]
    value_titles:
      published: {en: Published, da: Udgivet}
      withdrawn: {en: Withdrawn, da: Trukket tilbage}
  - number: 2
    name: fresh
    title: {en: Up to date, da: Ajour}
    type: boolean
    derived: true
    description: It was updated within two intervals.
  - number: 3
    name: updatedAt
    title: {en: Updated, da: Opdateret}
    type: integer
    unit: SEC
    time: true
    derived: true
    description: At least half of the devices that ever reported have reported since then.
  - number: 4
    name: content
    title: {en: Content, da: Indhold}
    type: enum
    values: [values, hourlyCounts, dailyCounts]
    value_titles:
      values: {en: Values, da: Værdier}
      hourlyCounts: {en: Counts by the hour, da: Antal pr. time}
      dailyCounts: {en: Counts by the day, da: Antal pr. dag}
    description: It follows from the kind.
  - number: 5
    name: interval
    title: {en: Promised interval, da: Lovet interval}
    type: integer
    unit: SEC
    minimum: 60
    maximum: 31622400
  - number: 6
    name: publishedKind
    title: {en: Kind, da: Type}
    type: text
    description: The kind of its twins. It cannot change.
  - number: 7
    name: publishedAttributes
    title: {en: Attributes, da: Attributter}
    type: text
    bytes_max: 2048
    description: Their names, separated by commas. All others stay closed.
  - number: 8
    name: publishedDistrict
    title: {en: District, da: Distrikt}
    type: text
    description: Only its twins are published. Empty for the whole city.
  - number: 9
    name: titleDa
    title: {en: Danish title, da: Dansk titel}
    type: text
  - number: 10
    name: description
    title: {en: Description, da: Beskrivelse}
    type: text
    bytes_max: 2000
  - number: 11
    name: descriptionDa
    title: {en: Danish description, da: Dansk beskrivelse}
    type: text
    bytes_max: 2000
  - number: 12
    name: publisher
    title: {en: Publisher, da: Udgiver}
    type: text
  - number: 13
    name: contact
    title: {en: Contact, da: Kontakt}
    type: text
    description: The mail address of an office. It is public.
  - number: 14
    name: licence
    title: {en: Licence, da: Licens}
    type: text
    description: Its URL.
  - number: 15
    name: theme
    title: {en: Theme, da: Tema}
    type: enum
    values: [AGRI, ECON, EDUC, ENER, ENVI, GOVE, HEAL, INTR, JUST, REGI, SOCI, TECH, TRAN]
    value_titles:
      AGRI: {en: Agriculture, da: Landbrug}
      ECON: {en: Economy, da: Økonomi}
      EDUC: {en: Education and culture, da: Uddannelse og kultur}
      ENER: {en: Energy, da: Energi}
      ENVI: {en: Environment, da: Miljø}
      GOVE: {en: Government, da: Den offentlige sektor}
      HEAL: {en: Health, da: Sundhed}
      INTR: {en: International issues, da: Internationale spørgsmål}
      JUST: {en: Justice and safety, da: Ret og sikkerhed}
      REGI: {en: Regions and cities, da: Regioner og byer}
      SOCI: {en: Society, da: Samfund}
      TECH: {en: Science and technology, da: Videnskab og teknologi}
      TRAN: {en: Transport, da: Transport}
    description: From the data themes of the European Union.
  - number: 16
    name: counts
    title: {en: Published counts, da: Udgivne antal}
    type: list
    derived: true
    bytes_max: 7000
    shared_columns: 1
    columns:
      - {name: time, title: {en: Time, da: Tid}, type: integer, unit: SEC, time: true}
      - {name: district, title: {en: District, da: Distrikt}, type: text}
      - {name: count, title: {en: Count, da: Antal}, type: integer}
    description: Those of the last period, rounded down to fives. Hidden districts have no row.
safe_state:
  status: withdrawn
