name: ballot_box
title: {en: Ballot box}
class: record
description: Some of the encrypted ballots of a round of citizens' ideas. Only the portal changes these records; staff add voters to the roll.
source: Kvarter
closed: [emptied]
kept_days: 1
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [open, sealed, emptied]
    value_titles:
      open: {en: Open}
      sealed: {en: Sealed}
      emptied: {en: Emptied}
  - number: 2
    name: round
    title: {en: Round}
    type: text
    description: As DISTRICT/DEVICE.
  - number: 3
    name: roll
    title: {en: Electoral roll}
    type: text
    bytes_max: 4000
    personal_days: 365
    description: Digests of the codes that belong to this box.
  - number: 4
    name: envelopes
    title: {en: Encrypted ballots}
    type: text
    bytes_max: 11000
    personal_days: 365
    description: The key is never in the cluster.
  - number: 5
    name: ballots
    title: {en: Ballots}
    type: integer
    minimum: 0
safe_state:
  status: open
