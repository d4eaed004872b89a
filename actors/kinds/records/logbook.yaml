name: logbook
title: {en: Logbook, da: Kørebog}
class: record
description: The stops that the driver of a vehicle has marked on the phone today. The portal writes it, and the services waste and fleet read it.
source: Kvarter
closed: [closed]
kept_days: 1
attributes:
  - number: 1
    name: status
    title: {en: Status, da: Status}
    type: enum
    values: [open, closed]
    value_titles:
      open: {en: Open, da: Åben}
      closed: {en: Closed, da: Lukket}
  - number: 2
    name: served
    title: {en: Served stops, da: Udførte stop}
    type: list
    bytes_max: 12100
    columns:
      - name: id
        title: {en: ID, da: Id}
        type: integer
      - name: time
        title: {en: Time, da: Tidspunkt}
        type: integer
        unit: SEC
        time: true
    description: Each with the time at which the portal got the mark.
  - number: 3
    name: inaccessible
    title: {en: Inaccessible stops, da: Utilgængelige stop}
    type: list
    bytes_max: 4000
    columns:
      - name: id
        title: {en: ID, da: Id}
        type: integer
      - name: time
        title: {en: Time, da: Tidspunkt}
        type: integer
        unit: SEC
        time: true
      - name: subject
        title: {en: Bin or job, da: Beholder eller opgave}
        type: text
        refers_to: [waste_container, job]
    description: No vehicle is sent to these again on the same day.
  - number: 4
    name: lastStop
    title: {en: Last stop, da: Seneste stop}
    type: point
    description: The place of the stop that was marked last.
