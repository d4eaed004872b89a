name: idea
title: {en: Citizen's idea}
class: record
about: people
description: What a citizen proposes for the registered location of this record. Its name is city/idea-NUMBER.
source: Kvarter
closed: [done, rejected, withdrawn, expired, declined, unfunded]
kept_days: 730
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [new, support, review, ready, voting, funded, done, rejected, withdrawn, expired, declined, unfunded]
    value_titles:
      new: {en: Waits for moderation}
      support: {en: Gathers support}
      review: {en: Waits for the town's answer}
      ready: {en: Ready for a vote}
      voting: {en: On the ballot}
      funded: {en: Being carried out}
      done: {en: Carried out}
      rejected: {en: Rejected}
      withdrawn: {en: Withdrawn}
      expired: {en: Too little support}
      declined: {en: Not possible}
      unfunded: {en: Not chosen}
    description: The service ideas sets it. People set only done, rejected, withdrawn and declined.
  - number: 2
    name: proposedTitle
    title: {en: Proposed title}
    type: text
    personal_days: 365
  - number: 3
    name: proposal
    title: {en: Proposal}
    type: text
    bytes_max: 3000
    personal_days: 365
    description: The citizen's text. It is never public.
  - number: 4
    name: contact
    title: {en: Contact}
    type: text
    personal_days: 365
    description: The citizen's e-mail address, for questions from the staff.
  - number: 5
    name: title
    title: {en: Title}
    type: text
    description: Set by staff. An idea with a title is public, unless it is rejected or withdrawn.
  - number: 6
    name: description
    title: {en: Description}
    type: text
    bytes_max: 3000
    description: The moderated, public text.
  - number: 7
    name: supporters
    title: {en: Supporters}
    type: integer
    minimum: 0
  - number: 8
    name: supporterKeys
    title: {en: Keys of supporters}
    type: text
    bytes_max: 4500
    personal_days: 365
    description: A digest for each browser that has supported it, separated by spaces.
  - number: 9
    name: supportNeeded
    title: {en: Supporters needed}
    type: integer
    minimum: 0
    maximum: 500
    description: The service's setting at the time of publication. Staff may set another number.
  - number: 10
    name: supportUntil
    title: {en: Support until}
    type: number
    unit: SEC
    time: true
  - number: 11
    name: answerBy
    title: {en: Answer by}
    type: number
    unit: SEC
    time: true
  - number: 12
    name: answer
    title: {en: The town's answer}
    type: text
    bytes_max: 1500
  - number: 13
    name: cost
    title: {en: Cost}
    type: integer
    minimum: 1
    maximum: 1000000000000
    description: In whole units of its currency. An idea with a cost is ready for a vote.
  - number: 14
    name: currency
    title: {en: Currency}
    type: text
    bytes_max: 3
    description: A code of ISO 4217, such as DKK.
  - number: 15
    name: round
    title: {en: Round}
    type: text
    refers_to: [idea_round]
    description: It gets on the ballot of this round when that opens.
  - number: 16
    name: steps
    title: {en: Steps of the work}
    type: list
    bytes_max: 3000
    columns:
      - name: time
        title: {en: Date}
        type: number
        unit: SEC
        time: true
      - name: text
        title: {en: Step}
        type: text
    description: Public. A step with a future date is planned.
safe_state:
  status: new
