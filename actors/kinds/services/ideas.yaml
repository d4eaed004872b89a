name: ideas
title: {en: Handling of ideas, da: Behandling af borgerforslag}
class: service
description: Leads citizens' ideas through support, the town's answer and the vote, and fixes the ballot of each round.
source: own rule
headline: 'ideas carried out: {completedIdeas}'
attributes:
  - number: 10
    name: completedIdeas
    title: {en: Ideas carried out, da: Gennemførte forslag}
    type: integer
    minimum: 0
    summary: counter
  - number: 11
    name: satisfiedShare
    title: {en: Voters with a funded idea, da: Vælgere med et valgt forslag}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    description: In the counted round that was opened last.
  - number: 12
    name: voters
    title: {en: Voters in the last round, da: Vælgere i seneste runde}
    type: integer
    minimum: 0
  - number: 13
    name: receivedIdeas
    title: {en: Ideas received, da: Modtagne forslag}
    type: integer
    minimum: 0
    summary: counter
  - number: 14
    name: fundedIdeas
    title: {en: Ideas funded, da: Valgte forslag}
    type: integer
    minimum: 0
    summary: counter
  - number: 15
    name: newIdeas
    title: {en: Ideas to moderate, da: Forslag til gennemsyn}
    type: integer
    minimum: 0
  - number: 16
    name: supportedIdeas
    title: {en: Ideas that gather support, da: Forslag der samler støtte}
    type: integer
    minimum: 0
  - number: 17
    name: unansweredIdeas
    title: {en: Ideas to answer, da: Forslag til besvarelse}
    type: integer
    minimum: 0
  - number: 18
    name: overdueAnswers
    title: {en: Overdue answers, da: Forsinkede svar}
    type: integer
    minimum: 0
  - number: 19
    name: roundsWithoutKey
    title: {en: Rounds without their key, da: Runder uden deres nøgle}
    type: integer
    minimum: 0
  - number: 20
    name: supportNeeded
    title: {en: Supporters needed, da: Nødvendige støtter}
    type: integer
    minimum: 0
    maximum: 500
    writable: true
    description: The town answers an idea with this many supporters. Take about 1 % of a district's people.
    description_in:
      da: Kommunen besvarer et forslag med så mange støtter. Vælg omkring 1 % af et kvarters indbyggere.
  - number: 21
    name: supportDays
    title: {en: Days for support, da: Dage til støtte}
    type: integer
    minimum: 1
    maximum: 365
    writable: true
    description: An idea gathers support for this many days after its publication.
    description_in:
      da: Et forslag samler støtte i så mange dage efter offentliggørelsen.
  - number: 22
    name: answerDays
    title: {en: Days for the answer, da: Dage til svaret}
    type: integer
    minimum: 1
    maximum: 365
    writable: true
    description: The town's answer is due this many days after an idea has its support.
    description_in:
      da: Kommunen skal svare så mange dage efter, at et forslag har fået sin støtte.
safe_state:
  mode: automatic
  supportNeeded: 50
  supportDays: 90
  answerDays: 30
alarms:
  - 'overdue medium: overdueAnswers > 0'
  - 'key_missing high: roundsWithoutKey > 0'
alarm_titles:
  overdue: {en: The answer to a citizen's idea is overdue, da: Svaret på et borgerforslag er forsinket}
  key_missing: {en: The key of a vote is missing; run kvarter vote unseal, da: Nøglen til en afstemning mangler; kør kvarter vote unseal}
texts:
  not_automatic:
    en: moves no idea on and opens no round until its `mode` is `automatic`
    da: fører ingen forslag videre og åbner ingen runde, før driftsformen er automatisk
  empty_round:
    en: cannot open {round:name} without a budget and an idea that is ready for a vote
    da: kan ikke åbne {round:name} uden et budget og et forslag, der er klar til afstemning
  unaffordable:
    en: cannot open {round:name}, since {idea:name} costs more than the budget or has another currency
    da: kan ikke åbne {round:name}, da {idea:name} koster mere end budgettet eller har en anden valuta
  long_ballot:
    en: cannot open {round:name} until it has fewer ideas or shorter titles
    da: kan ikke åbne {round:name}, før den har færre forslag eller kortere titler
