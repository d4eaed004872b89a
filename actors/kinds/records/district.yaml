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
