name: operations
title: {en: Operations centre, da: Driftscenter}
class: service
about: things
description: Joins alarms, citizens' reports and weather into incidents, and runs their playbooks.
source: own rule
headline: 'has {open} open incident(s)'
attributes:
  - number: 10
    name: open
    title: {en: Open incidents, da: Igangværende hændelser}
    type: integer
    minimum: 0
  - number: 11
    name: stage
    title: {en: Highest stage, da: Højeste trin}
    type: integer
    minimum: 1
    maximum: 5
  - number: 12
    name: stages
    title: {en: Stages of districts, da: Kvarterernes trin}
    type: list
    bytes_max: 12000
    columns:
      - {name: district, title: {en: District, da: Kvarter}, type: text}
      - {name: stage, title: {en: Stage, da: Trin}, type: integer}
    description: Districts that are not listed are at stage 1.
  - number: 13
    name: checkedUntil
    title: {en: Newest alarm checked, da: Nyeste vurderede alarm}
    type: number
    unit: SEC
    time: true
    description: Notifiers delay a newer alarm, since it may belong to an incident.
  - number: 14
    name: sender
    title: {en: Sender of warnings, da: Afsender af varsler}
    type: text
    writable: true
    description: An address in the town's own domain. No warning can be released without it.
    description_in:
      da: En adresse i kommunens eget domæne. Uden den kan der ikke udsendes varsler.
  - number: 15
    name: exercise
    title: {en: Exercise, da: Øvelse}
    type: boolean
    writable: true
    description: New warnings are marked as an exercise.
    description_in:
      da: Nye varsler markeres som øvelse.
safe_state:
  mode: automatic
  exercise: false
texts:
  summary:
    en: 'stage {stage} in {districts:district}; alarms: {alarms}, reports: {reports}'
    da: 'trin {stage} i {districts:district}; alarmer: {alarms}, henvendelser: {reports}'
  untaken:
    en: nobody has taken the lead for {minutes} minutes
    da: ingen har taget ledelsen i {minutes} minutter
  ordered:
    en: '{incident:name} needs this work: {work:word}'
    da: '{incident:name} kræver dette arbejde: {work:word}'
  ordered_in_both:
    en: '{incident:name} needs this work: {english:word} / {danish:word}'
    da: '{incident:name} kræver dette arbejde: {danish:word} / {english:word}'
  unconfirmed_rain:
    en: 'it rains heavily, but a flood would not be seen at {gauges:name}: silent, frozen or implausible'
    da: 'det regner kraftigt, men en oversvømmelse vil ikke blive opdaget ved {gauges:name}: tavs, fastlåst eller usandsynlig'
  frozen:
    en: opens no incident, since its reading has not changed for an hour
    da: udløser ingen hændelse, da målingen ikke har ændret sig i en time
  no_sender:
    en: warnings need a `sender`, which is an address without spaces or commas
    da: varsler kræver en afsender, som er en adresse uden mellemrum og kommaer
  further_critical:
    en: 'critical alarms since the lead was taken: {count}'
    da: 'kritiske alarmer siden ledelsen blev taget: {count}'
  unreadable_playbook:
    en: '{playbook:name} is not used, since this version cannot read it'
    da: '{playbook:name} bruges ikke, da denne udgave ikke kan læse den'
  too_many_incidents:
    en: '{count} incidents are open, so further alarms are sent one by one'
    da: '{count} hændelser er i gang, så yderligere alarmer sendes enkeltvis'
  too_many_signs:
    en: 'incidents have {count} alarms and reports, so further alarms are sent one by one'
    da: 'hændelserne har {count} alarmer og henvendelser, så yderligere alarmer sendes enkeltvis'
  too_many_values:
    en: 'playbooks set only the first {count} values'
    da: 'indsatsplanerne sætter kun de første {count} værdier'
  too_many_districts:
    en: 'the lists of incidents and stages have no room for {count} districts'
    da: 'listerne over hændelser og trin har ikke plads til {count} kvarterer'
inputs:
  - kind: flood_level
    attribute: currentLevel
    age_max_s: 2700
    without: The gauge's alarms open no incident. Incidents nearby name the gauge, and heavy rain nearby raises an alarm.
    without_in:
      da: Målerens alarmer udløser ingen hændelse. Hændelser i nærheden nævner måleren, og kraftig regn i nærheden udløser en alarm.
  - kind: weather
    attribute: precipitation
    age_max_s: 2700
    without: Incidents are found by alarms and reports alone.
    without_in:
      da: Hændelser findes kun ud fra alarmer og henvendelser.
