name: district
title: {en: District}
class: record
description: The title and the place of a district, in the record DISTRICT/district. That of the district city names the whole town.
source: Kvarter
closed: [dissolved]
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [current, dissolved]
    value_titles:
      current: {en: Current}
      dissolved: {en: Dissolved}
  - number: 2
    name: language
    title: {en: Language}
    type: text
    bytes_max: 35
    property: true
    description: Only in city/district. The tag of the town's language, such as da. With it, reports and drivers' sheets take their language, currency and heading from the town.
  - number: 131
    name: electricityPrice
    title: {en: Electricity price}
    type: text
    property: true
    refers_to: [electricity_price]
    description: The price that all services of the district use. A district's only price needs no setting.
