name: work_order
title: {en: Work order}
class: record
description: Something that people are to do in the street, asked for by a service or a person.
source: Open311 GeoReport v2 (service requests)
closed: [done, dismissed, withdrawn]
kept_days: 30
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [open, acknowledged, done, dismissed, withdrawn]
    value_titles:
      open: {en: Open}
      acknowledged: {en: Acknowledged}
      done: {en: Done}
      dismissed: {en: Dismissed}
      withdrawn: {en: Withdrawn}
    description: A service withdraws what is not needed any more; people do the rest.
  - number: 2
    name: description
    title: {en: Description}
    type: text
    bytes_max: 2000
  - number: 3
    name: device
    title: {en: Device}
    type: text
    refers_to: [any]
    description: The device that it is about. In the same district, the last part of its name is enough.
  - number: 4
    name: assignedTo
    title: {en: Assigned to}
    type: text
    personal_days: 90
  - number: 5
    name: expectedBy
    title: {en: Expected completion}
    type: number
    unit: SEC
    time: true
    description: When it should be done, seconds since 1970.
  - number: 6
    name: area
    title: {en: Area}
    type: geometry
    bytes_max: 4000
    description: Where it is, when it is more than a point.
  - number: 7
    name: visitedAt
    title: {en: Visited}
    type: integer
    unit: SEC
    time: true
    description: When the crew marked it on the phone as done or inaccessible, seconds since 1970.
  - number: 8
    name: inaccessible
    title: {en: Inaccessible}
    type: boolean
    description: The crew could not get to it.
  - number: 9
    name: waterLoss
    title: {en: Water loss}
    type: number
    unit: MQH
    description: How much water the fault is losing at present, as estimated by the service that found it.
  - number: 10
    name: powerLoss
    title: {en: Power loss}
    type: number
    unit: KWT
    description: How much power the fault is costing, as a mean over day and night, as estimated by the service that found it.
