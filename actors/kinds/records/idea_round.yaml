name: idea_round
title: {en: Round of voting}
class: record
description: A vote in which citizens share a budget among ideas. Its name is city/round-NAME.
source: Kvarter
closed: [cancelled]
kept_days: 60
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [planned, open, closed, counted, cancelled]
    value_titles:
      planned: {en: Planned}
      open: {en: Open for votes}
      closed: {en: Being counted}
      counted: {en: Counted}
      cancelled: {en: Cancelled}
    description: It only moves forward, and only the portal sets counted. A cancelled round can be closed, and so counted, for 30 days.
  - number: 2
    name: title
    title: {en: Title}
    type: text
  - number: 3
    name: budget
    title: {en: Budget}
    type: integer
    minimum: 1
    maximum: 1000000000000
    description: In whole units of its currency. It cannot be changed once the round has its ballot.
  - number: 4
    name: currency
    title: {en: Currency}
    type: text
    bytes_max: 3
    description: A code of ISO 4217, such as DKK.
  - number: 5
    name: closesAt
    title: {en: Closes}
    type: number
    unit: SEC
    time: true
    description: Without it, the round is open until staff close it.
  - number: 6
    name: ballot
    title: {en: Ballot}
    type: list
    derived: true
    bytes_max: 12500
    columns:
      - name: id
        title: {en: Number}
        type: text
      - name: title
        title: {en: Idea}
        type: text
      - name: cost
        title: {en: Cost}
        type: integer
    description: The service ideas derives it once, when the round opens. Nobody can set it.
  - number: 7
    name: ballotBudget
    title: {en: Budget of the ballot}
    type: integer
    derived: true
    description: Derived together with the ballot.
  - number: 8
    name: winners
    title: {en: Winners}
    type: text
    bytes_max: 2300
    description: The numbers of the funded ideas, separated by spaces.
  - number: 9
    name: voters
    title: {en: Voters}
    type: integer
    minimum: 0
  - number: 10
    name: satisfiedVoters
    title: {en: Voters with a funded idea}
    type: integer
    minimum: 0
  - number: 20
    name: codeKey
    title: {en: Key of the codes}
    type: text
    personal_days: 365
    description: The secret from which the voters' codes follow.
  - number: 21
    name: ballotKey
    title: {en: Fingerprint of the key}
    type: text
    description: Set by the portal.
  - number: 22
    name: sealedAt
    title: {en: Sealed}
    type: integer
    unit: SEC
    time: true
    description: When the portal began the count.
  - number: 23
    name: cancelledAt
    title: {en: Cancelled}
    type: integer
    unit: SEC
    time: true
    description: When the portal first saw the cancellation. It keeps the ballots for 30 days after that.
  - number: 30
    name: keyState
    title: {en: Key of the ballots}
    type: enum
    values: [escrowed, unescrowed, missing, waived]
    value_titles:
      escrowed: {en: Sealed for backups}
      unescrowed: {en: In no backup}
      missing: {en: Missing}
      waived: {en: In no backup by choice}
    description: Set by the portal until the count.
safe_state:
  status: planned
