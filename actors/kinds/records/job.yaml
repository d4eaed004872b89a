name: job
title: {en: Transport job}
class: record
description: Goods that a vehicle is to take from the registered location of this record to a destination.
source: Kvarter; volume as in GBFS 2.3
closed: [delivered, cancelled]
kept_days: 1
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [open, incomplete, assigned, pickedUp, delivered, cancelled]
    value_titles:
      open: {en: Open}
      incomplete: {en: Incomplete}
      assigned: {en: Assigned}
      pickedUp: {en: Picked up}
      delivered: {en: Delivered}
      cancelled: {en: Cancelled}
    description: The service fleet sets it; people set only cancelled. An incomplete job lacks its location or its destination.
  - number: 2
    name: description
    title: {en: Description}
    type: text
  - number: 3
    name: destination
    title: {en: Destination}
    type: point
  - number: 4
    name: readyAt
    title: {en: Earliest pickup}
    type: integer
    unit: SEC
    minimum: 0
    time: true
    description: Earliest time to pick it up, seconds since 1970.
  - number: 5
    name: deliverFrom
    title: {en: Earliest delivery}
    type: integer
    unit: SEC
    minimum: 0
    time: true
    description: Earliest time to deliver it, seconds since 1970.
  - number: 6
    name: dueAt
    title: {en: Latest delivery}
    type: integer
    unit: SEC
    minimum: 0
    time: true
    description: Latest time to deliver it, seconds since 1970.
  - number: 7
    name: quantity
    title: {en: Pieces}
    type: integer
    minimum: 1
    maximum: 10000
    description: Pieces; without it, one.
  - number: 8
    name: volume
    title: {en: Volume}
    type: number
    unit: LTR
    minimum: 0
    maximum: 1000000
    description: Total of all pieces.
  - number: 9
    name: assignedTo
    title: {en: Assigned to}
    type: text
    refers_to: [fleet_vehicle]
    description: The vehicle whose tour has it. The service fleet sets this and the next three.
  - number: 10
    name: carriedBy
    title: {en: Carried by}
    type: text
    refers_to: [fleet_vehicle]
    description: The vehicle that picked it up last.
  - number: 11
    name: pickUps
    title: {en: Pickups}
    type: integer
    minimum: 0
    maximum: 1000
    description: More than one if it was fetched from a vehicle that had broken down.
  - number: 12
    name: deliveredAt
    title: {en: Delivered}
    type: number
    unit: SEC
    time: true
    description: Seconds since 1970.
  - number: 13
    name: fromStation
    title: {en: From station}
    type: text
    refers_to: [sharing_station]
    description: For a move of shared vehicles, their station.
  - number: 14
    name: toStation
    title: {en: To station}
    type: text
    refers_to: [sharing_station]
    description: For a move of shared vehicles, the station that gets them.
