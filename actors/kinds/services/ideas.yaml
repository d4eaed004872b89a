name: ideas
title: {en: Handling of ideas}
class: service
description: Takes citizens' ideas through the collection of support, the town's answer and the vote, and determines which ideas are on the ballot of each round.
source: own rule
headline: 'ideas carried out: {completedIdeas}'
attributes:
  - number: 10
    name: completedIdeas
    title: {en: Ideas carried out}
    type: integer
    minimum: 0
    summary: counter
  - number: 11
    name: satisfiedShare
    title: {en: Voters with a funded idea}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    description: The share refers to the most recently opened round whose votes have been counted.
  - number: 12
    name: voters
    title: {en: Voters in the last round}
    type: integer
    minimum: 0
  - number: 13
    name: receivedIdeas
    title: {en: Ideas received}
    type: integer
    minimum: 0
    summary: counter
  - number: 14
    name: fundedIdeas
    title: {en: Ideas funded}
    type: integer
    minimum: 0
    summary: counter
  - number: 15
    name: newIdeas
    title: {en: Ideas to moderate}
    type: integer
    minimum: 0
  - number: 16
    name: supportedIdeas
    title: {en: Ideas that gather support}
    type: integer
    minimum: 0
  - number: 17
    name: unansweredIdeas
    title: {en: Ideas to answer}
    type: integer
    minimum: 0
  - number: 18
    name: overdueAnswers
    title: {en: Overdue answers}
    type: integer
    minimum: 0
  - number: 19
    name: roundsWithoutKey
    title: {en: Rounds without their key}
    type: integer
    minimum: 0
    description: This is the number of voting rounds whose key the portal cannot find. That key encrypts the ballots, so nobody can vote in such a round until it is restored.
  - number: 20
    name: supportNeeded
    title: {en: Supporters needed}
    type: integer
    minimum: 0
    maximum: 500
    writable: true
    description: The town answers an idea once it has this many supporters. The number applies in all districts, so choose about 1 % of the population of a typical one.
  - number: 21
    name: supportDays
    title: {en: Days for support}
    type: integer
    minimum: 1
    maximum: 365
    writable: true
    description: Citizens can support an idea for this many days after it is published.
  - number: 22
    name: answerDays
    title: {en: Days for the answer}
    type: integer
    minimum: 1
    maximum: 365
    writable: true
    description: The town's answer is due this many days after an idea has gained enough supporters.
  - number: 23
    name: roundsWithoutEscrow
    title: {en: Rounds without an escrow}
    type: integer
    minimum: 0
    description: This is the number of voting rounds whose key no backup could restore, because the portal has no escrow. Such a round does not open.
safe_state:
  mode: automatic
  supportNeeded: 50
  supportDays: 90
  answerDays: 30
alarms:
  - 'overdue medium: overdueAnswers > 0'
  - 'key_missing high: roundsWithoutKey > 0'
  - 'escrow_missing high: roundsWithoutEscrow > 0'
alarm_titles:
  overdue: {en: The answer to a citizen's idea is overdue}
  key_missing: {en: The key of a vote is missing; run kvarter vote unseal}
  escrow_missing: {en: A vote has no escrow; run kvarter vote escrow}
texts:
  rule_overdue:
    en: the answer is overdue for {count} of the ideas
  rule_key_missing:
    en: the key is missing for {count} of the voting rounds
  rule_escrow_missing:
    en: the portal has no escrow for {count} of the voting rounds
  not_automatic:
    en: moves no idea on and opens no round until its `mode` is `automatic`
  empty_round:
    en: cannot open {round:name} without a budget and an idea that is ready for a vote
  no_escrow:
    en: cannot open {round:name} until a portal runs with the key from `kvarter vote escrow` in `vote_escrow`, or with `no_vote_escrow`
  unaffordable:
    en: cannot open {round:name}, since {idea:name} costs more than the budget or has another currency
  long_ballot:
    en: cannot open {round:name} until it has fewer ideas or shorter titles
