name: logbook
title: {en: Logbook}
class: record
description: The stops that the driver of a vehicle has marked on the phone today. The portal writes it, and the services waste and fleet read it.
source: Kvarter
closed: [closed]
kept_days: 1
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [open, closed]
    value_titles:
      open: {en: Open}
      closed: {en: Closed}
  - number: 2
    name: served
    title: {en: Served stops}
    type: list
    bytes_max: 12100
    columns:
      - name: id
        title: {en: ID}
        type: integer
      - name: time
        title: {en: Time}
        type: integer
        unit: SEC
        time: true
    description: Each with the time at which the portal got the mark.
  - number: 3
    name: inaccessible
    title: {en: Inaccessible stops}
    type: list
    bytes_max: 4000
    columns:
      - name: id
        title: {en: ID}
        type: integer
      - name: time
        title: {en: Time}
        type: integer
        unit: SEC
        time: true
      - name: subject
        title: {en: Bin or job}
        type: text
        refers_to: [waste_container, job]
    description: No vehicle is sent to these again on the same day.
  - number: 4
    name: lastStop
    title: {en: Last stop}
    type: point
    description: The place of the stop that was marked last.
