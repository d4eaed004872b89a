name: receiver
title: {en: Alarm receiver}
class: record
description: A webhook or mail address that gets alarms. Notifiers keep this record, and the cluster raises an alarm when delivery fails.
source: this program
closed: [removed]
kept_days: 1
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [served, released, removed]
    value_titles:
      served: {en: Served}
      released: {en: Released}
      removed: {en: Removed}
    description: A notifier releases it when it stops, and removes it when its configuration no longer has it.
  - number: 2
    name: receiver
    title: {en: Receiver}
    type: text
    bytes_max: 200
    description: Its name in the configuration.
  - number: 3
    name: notifier
    title: {en: Notifier}
    type: text
    description: Id of the notifier that holds the lease.
  - number: 4
    name: host
    title: {en: Host}
    type: text
    description: Where that notifier runs.
  - number: 5
    name: acquiredAt
    title: {en: Lease acquired}
    type: integer
    unit: SEC
    time: true
    description: Seconds since 1970, like all times here.
  - number: 6
    name: renewedAt
    title: {en: Lease renewed}
    type: integer
    unit: SEC
    time: true
  - number: 7
    name: delivered
    title: {en: Last delivery}
    type: text
    description: Digest of the latest list of alarms whose changes the receiver has got.
  - number: 8
    name: error
    title: {en: Error}
    type: text
    bytes_max: 600
    description: Why delivery began to fail, without mail addresses. Empty while it works.
  - number: 9
    name: address
    title: {en: Mail address}
    type: text
    bytes_max: 200
    personal_days: 30
    description: Only mail receivers have one. It is renewed for as long as a notifier serves the receiver.
  - number: 10
    name: wants
    title: {en: Selection and severity}
    type: text
    bytes_max: 2200
    description: JSON, from the notifier's configuration. Nodes and other notifiers compute from it who gets an alarm.
  - number: 11
    name: selectionProblem
    title: {en: Problem with the selection}
    type: text
    description: Names a kind, a district or a label of the selection that does not exist. Empty if there is none.
