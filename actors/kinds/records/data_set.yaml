name: data_set
title: {en: Data set}
class: record
description: Open data that the portal serves to everybody. Its name is city/data-ID, and only engineers write it.
source: DCAT-AP-DK 2.0
closed: [withdrawn]
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [published, withdrawn]
    value_titles:
      published: {en: Published}
      withdrawn: {en: Withdrawn}
  - number: 2
    name: fresh
    title: {en: Up to date}
    type: boolean
    derived: true
    description: It was updated within two intervals.
  - number: 3
    name: updatedAt
    title: {en: Updated}
    type: integer
    unit: SEC
    time: true
    derived: true
    description: At least half of the devices have reported a good value since then. For counts, it is the time at which the published counts were taken.
  - number: 4
    name: content
    title: {en: Content}
    type: enum
    values: [values, hourlyCounts, dailyCounts]
    value_titles:
      values: {en: Values}
      hourlyCounts: {en: Counts by the hour}
      dailyCounts: {en: Counts by the day}
    description: It follows from the kind.
  - number: 5
    name: interval
    title: {en: Promised interval}
    type: integer
    unit: SEC
    minimum: 60
    maximum: 31622400
  - number: 6
    name: publishedKind
    title: {en: Kind}
    type: text
    description: The kind of its twins. It cannot change.
  - number: 7
    name: publishedAttributes
    title: {en: Attributes}
    type: text
    bytes_max: 2048
    description: Their names, separated by commas. All others stay closed.
  - number: 8
    name: publishedDistrict
    title: {en: District}
    type: text
    description: Only its twins are published. Empty for the whole city.
  - number: 9
    name: titleDa
    title: {en: Danish title}
    type: text
  - number: 10
    name: description
    title: {en: Description}
    type: text
    bytes_max: 2000
  - number: 11
    name: descriptionDa
    title: {en: Danish description}
    type: text
    bytes_max: 2000
  - number: 12
    name: publisher
    title: {en: Publisher}
    type: text
  - number: 13
    name: contact
    title: {en: Contact}
    type: text
    description: The mail address of an office. It is public.
  - number: 14
    name: licence
    title: {en: Licence}
    type: text
    description: Its URL.
  - number: 15
    name: theme
    title: {en: Theme}
    type: enum
    values: [AGRI, ECON, EDUC, ENER, ENVI, GOVE, HEAL, INTR, JUST, REGI, SOCI, TECH, TRAN]
    value_titles:
      AGRI: {en: Agriculture}
      ECON: {en: Economy}
      EDUC: {en: Education and culture}
      ENER: {en: Energy}
      ENVI: {en: Environment}
      GOVE: {en: Government}
      HEAL: {en: Health}
      INTR: {en: International issues}
      JUST: {en: Justice and safety}
      REGI: {en: Regions and cities}
      SOCI: {en: Society}
      TECH: {en: Science and technology}
      TRAN: {en: Transport}
    description: From the data themes of the European Union.
  - number: 16
    name: counts
    title: {en: Published counts}
    type: list
    derived: true
    bytes_max: 7000
    shared_columns: 1
    columns:
      - {name: time, title: {en: Time}, type: integer, unit: SEC, time: true}
      - {name: district, title: {en: District}, type: text}
      - {name: count, title: {en: Count}, type: integer}
    description: Those of the last period, rounded down to fives. Hidden districts have no row.
  - number: 17
    name: withTitles
    title: {en: Titles are published}
    type: boolean
    description: Whether the titles of its twins are public. A new data set must state it. One from release 0.3.0 or earlier lacks it, and publishes them.
safe_state:
  status: withdrawn
