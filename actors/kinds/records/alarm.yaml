name: alarm
title: {en: Alarm, da: Alarm}
class: record
description: A fault or abnormal condition that needs an operator's attention.
source: Smart Data Models Alert; states as in IEC 62682 (alarm systems)
closed: [cleared]
kept_days: 30
attributes:
  - number: 1
    name: status
    title: {en: Status, da: Status}
    type: enum
    values: [active, cleared]
    value_titles:
      active: {en: Active, da: Aktiv}
      cleared: {en: Cleared, da: Ophørt}
    description: The service clears the alarm when its condition has ended.
  - number: 2
    name: severity
    title: {en: Severity, da: Alvorsgrad}
    type: enum
    values: [informational, low, medium, high, critical]
    value_titles:
      informational: {en: Informational, da: Til orientering}
      low: {en: Low, da: Lav}
      medium: {en: Medium, da: Middel}
      high: {en: High, da: Høj}
      critical: {en: Critical, da: Kritisk}
  - number: 3
    name: rule
    title: {en: Rule, da: Regel}
    type: text
    description: Name of the rule in the device's kind.
  - number: 4
    name: alertSource
    title: {en: Source, da: Kilde}
    type: text
    description: The device, gateway or node that is the cause.
  - number: 5
    name: description
    title: {en: Description, da: Beskrivelse}
    type: text
    bytes_max: 1000
  - number: 6
    name: raisedAt
    title: {en: Raised, da: Udløst}
    type: number
    unit: SEC
    time: true
    description: Seconds since 1970, like all times here.
  - number: 7
    name: clearedAt
    title: {en: Cleared, da: Ophørt}
    type: number
    unit: SEC
    time: true
  - number: 8
    name: acknowledgedAt
    title: {en: Acknowledged, da: Kvitteret}
    type: number
    unit: SEC
    time: true
    description: Set by people. An alarm that is raised again has to be acknowledged again.
  - number: 9
    name: note
    title: {en: Note, da: Bemærkning}
    type: text
    bytes_max: 500
    description: An operator's comment.
  - number: 10
    name: shelvedUntil
    title: {en: Shelved until, da: Udsat til}
    type: number
    unit: SEC
    time: true
    description: Set by an operator. No notifications are sent until this time.
  - number: 11
    name: escalated
    title: {en: Escalated, da: Eskaleret}
    type: boolean
    description: Nobody has acknowledged it in time.
  - number: 12
    name: memberCount
    title: {en: Number of devices, da: Antal enheder}
    type: integer
    minimum: 0
    description: Devices that have the same cause.
  - number: 13
    name: members
    title: {en: Affected devices, da: Berørte enheder}
    type: list
    bytes_max: 10000
    columns:
      - name: member
        title: {en: Device, da: Enhed}
        type: text
        refers_to: [any]
    description: Their names, as many as fit.
  - number: 14
    name: incident
    title: {en: Incident, da: Hændelse}
    type: text
    refers_to: [incident]
    description: While this incident is open, receivers get its messages instead of those of the alarm.
# The rules of the cluster itself. Those of a kind have their titles there.
alarm_titles:
  silent: {en: No readings, da: Ingen målinger}
  uncertain: {en: Value frozen or implausible, da: Fastlåst eller usandsynlig værdi}
  out_of_range: {en: Value out of range, da: Værdi uden for måleområdet}
  broken_reference: {en: Broken reference, da: Ugyldig henvisning}
  gateway_gone: {en: Gateway is disconnected, da: Gatewayen har mistet forbindelsen}
  gateway_silent: {en: Gateway sends no readings, da: Gatewayen sender ingen målinger}
  not_handed_back: {en: Device was not handed back, da: Enheden har ikke fået styringen tilbage}
  node_gone: {en: Node does not answer, da: Noden svarer ikke}
  cluster: {en: Problem on a node, da: Problem på en node}
  restore_waits: {en: A restore waits for confirmation, da: En gendannelse venter på bekræftelse}
  backup: {en: Problem with backups, da: Problem med sikkerhedskopier}
  shard_unchecked: {en: Shard is not monitored, da: En shard overvåges ikke}
  quarantined: {en: Device is quarantined, da: Enheden er i karantæne}
  service_problem: {en: Service has a problem, da: Tjenesten har et problem}
  service_failed: {en: Service has failed, da: Tjenesten har fejlet}
  service_refused: {en: Service request was refused, da: Tjenestens anmodning blev afvist}
  undelivered: {en: Alarms are not delivered, da: Alarmer bliver ikke leveret}
  unserved: {en: No notifier is running, da: Ingen afsender af alarmer kører}
  overflow: {en: Too many alarms, da: For mange alarmer}
  records_nearly_full: {en: Little room for records, da: Kun lidt plads til poster}
  reports_nearly_full: {en: Little room for reports, da: Kun lidt plads til henvendelser}
  ideas_nearly_full: {en: Little room for ideas, da: Kun lidt plads til forslag}
  moderation_nearly_full: {en: Many ideas wait for moderation, da: Mange forslag venter på gennemsyn}
  conditions_omitted: {en: Alarm conditions were omitted, da: Alarmtilstande er udeladt}
texts:
  about:
    en: '{twin:name} {what:text}'
    da: '{twin:name} {what:text}'
  and_more:
    en: '{list:text} and {count} more'
    da: '{list:text} og {count} mere'
  with_consequence:
    en: '{fault:text} ({without:text})'
    da: '{fault:text} ({without:text})'
  input_without_twin:
    en: there is no {kind:kind}
    da: der er ikke registreret noget af typen {kind:kind}
  input_missing:
    en: '{twins:name}: `{attribute:attribute}` is missing'
    da: '{twins:name}: {attribute:attribute} mangler'
  input_stale:
    en: '{twins:name}: `{attribute:attribute}` is older than {age:duration}'
    da: '{twins:name}: {attribute:attribute} er ældre end {age:duration}'
  input_uncertain:
    en: '{twins:name}: `{attribute:attribute}` is frozen or implausible'
    da: '{twins:name}: {attribute:attribute} er fastlåst eller usandsynlig'
  input_out_of_range:
    en: '{twins:name}: `{attribute:attribute}` is out of range'
    da: '{twins:name}: {attribute:attribute} er uden for måleområdet'
  not_following:
    en: '{twins:name}: does not follow the desired `{attribute:attribute}`'
    da: '{twins:name}: følger ikke den ønskede værdi for {attribute:attribute}'
  left_alone:
    en: '{fault:text} and is left to its local control'
    da: '{fault:text} og er overladt til sin egen styring'
  gain_lost:
    en: a gain could not be computed, and is not counted
    da: en gevinst kunne ikke beregnes og er ikke talt med
  steps_fail:
    en: 'its steps fail: {cause:detail}'
    da: 'tjenesten kan ikke køre: {cause:detail}'
  cannot_steer:
    en: 'it cannot set desired values: {cause:detail}'
    da: 'tjenesten kan ikke sætte ønskede værdier: {cause:detail}'
  missed_readings:
    en: it has missed readings, while it was failing or because the log no longer had them
    da: tjenesten er gået glip af målinger, mens den var ude af drift, eller fordi de ikke længere var i loggen
  state:
    en: its stored state
    da: tjenestens gemte tilstand
  reset:
    en: '{what:text} was reset, since it does not decode ({error:detail})'
    da: '{what:text} blev nulstillet, da den ikke kan læses ({error:detail})'
  old_state_reset:
    en: its stored state was reset, since it has the format of the first release
    da: tjenestens gemte tilstand blev nulstillet, da den har formatet fra den første udgave
  items_reset:
    en: its stored state about {twins:name} was reset, since it does not decode
    da: tjenestens gemte tilstand for {twins:name} blev nulstillet, da den ikke kan læses
  beyond_limit:
    en: '{attribute:attribute} is {value:value}, and the limit {limit:value}'
    da: '{attribute:attribute} er {value:value}, og grænsen er {limit:value}'
  has_value:
    en: '{attribute:attribute} is {value:value}'
    da: '{attribute:attribute} er {value:value}'
  has_value_and_error:
    en: '{attribute:attribute} is {value:value}, with the error {code:word}'
    da: '{attribute:attribute} er {value:value}, med fejlen {code:word}'
  out_of_range:
    en: '{attribute:attribute} is outside the range of its kind'
    da: '{attribute:attribute} er uden for måleområdet'
  ignored:
    en: '{attribute:attribute} does not follow its desired value'
    da: '{attribute:attribute} følger ikke den ønskede værdi'
  uncertain:
    en: '{attribute:attribute} is frozen or implausible'
    da: '{attribute:attribute} er fastlåst eller usandsynlig'
  silent:
    en: reports nothing
    da: sender ingen data
  never_reported:
    en: has never reported
    da: har aldrig sendt data
  group:
    en: '{kind:kind} devices in {district:district}'
    da: enheder af typen {kind:kind} i {district:district}
  group_never_reported:
    en: have never reported, or have no gateway
    da: har aldrig sendt data eller har ingen gateway
  gateway_silent:
    en: the gateway is connected, but sends nothing
    da: gatewayen er forbundet, men sender intet
  gateway_gone:
    en: the gateway is not connected
    da: gatewayen er ikke forbundet
  cannot_hand_back:
    en: 'keeps its last order for {attribute:attribute}, since its gateway cannot tell it that the order has ended'
    da: 'beholder sin sidste ordre for {attribute:attribute}, da gatewayen ikke kan give besked om, at ordren er ophørt'
  release_unconfirmed:
    en: 'may keep its last order for {attribute:attribute}: its gateway has not confirmed the release'
    da: 'beholder måske sin sidste ordre for {attribute:attribute}: gatewayen har ikke bekræftet frigivelsen'
  no_commands:
    en: 'gets no commands, since the code for it keeps failing: see the log'
    da: 'får ingen kommandoer på grund af en gentagen programfejl: se loggen'
  broken_reference:
    en: '{fault:text}, but is the `{attribute:attribute}` of {twin:name}'
    da: '{fault:text}, men er angivet som {attribute:attribute} for {twin:name}'
  wrong_kind:
    en: is a {found:kind}, not a {wanted:kind}
    da: er af typen {found:kind} i stedet for {wanted:kind}
  not_registered:
    en: is not registered
    da: er ikke registreret
  undelivered:
    en: 'alarms do not reach {receiver:word}: {cause:detail}'
    da: 'alarmer når ikke frem til {receiver:word}: {cause:detail}'
  no_notifier:
    en: 'no notifier runs for it; start one, or: kvarter twin retire {record:word}'
    da: 'ingen afsender kører for den; start en, eller kør: kvarter twin retire {record:word}'
  wrong_answer:
    en: its answer has the wrong type
    da: svaret har den forkerte type
  records_nearly_full:
    en: 'has {count} of at most {most} records: retire those that are not needed, or raise the limit of the nodes'
    da: 'har {count} af højst {most} poster: fjern de overflødige, eller hæv nodernes grænse'
  reports_nearly_full:
    en: 'has {count} of the {most} reports, comments and followers that the portal takes: reject those that are not serious'
    da: 'har {count} af de {most} henvendelser, kommentarer og følgere, som portalen tager imod: afvis de useriøse'
  ideas_nearly_full:
    en: 'has {count} of the {most} ideas that the portal takes: reject or retire some'
    da: 'har {count} af de {most} forslag, som portalen tager imod: afvis eller fjern nogle'
  moderation_nearly_full:
    en: 'has {count} new ideas, and the portal takes no more at {most}: publish or reject them'
    da: 'har {count} nye forslag, og ved {most} tager portalen ikke imod flere: offentliggør eller afvis dem'
  too_many_conditions:
    en: 'too many conditions at once: its {count} least severe conditions raise no alarm'
    da: 'for mange fejl på én gang: de {count} mindst alvorlige udløser ingen alarm'
  too_many_alarms:
    en: 'too many alarms at once: these get their own as soon as there is room'
    da: 'for mange alarmer på én gang: disse får hver sin, så snart der er plads'
  unchecked:
    en: 'does not answer, so the alarms of {districts:district} do not change: {cause:detail}'
    da: 'svarer ikke, så alarmerne for {districts:district} opdateres ikke: {cause:detail}'
  node_gone:
    en: 'does not answer: start it again; if its disk is lost, let another node join'
    da: 'svarer ikke: start den igen; hvis disken er gået tabt, så tilføj en anden node'
  complaint:
    en: '{nodes:name}: {complaint:text}'
    da: '{nodes:name}: {complaint:text}'
  certificate_ends:
    en: 'its certificate expires at {end:time}: renew it'
    da: 'certifikatet udløber {end:time}: forny det'
  disk_filling:
    en: 'its disk is filling up: give it a larger one'
    da: 'disken er ved at blive fyldt: udskift den med en større'
  disk_full:
    en: 'its disk is nearly full, so it accepts no data and leads no shards: give it a larger one'
    da: 'disken er næsten fuld, så noden tager ikke imod data og leder ingen shards: udskift disken med en større'
  disk_hangs:
    en: 'writes to its disk hang, so it leads no shards: check the disk'
    da: 'skrivning til disken hænger, så noden leder ingen shards: kontrollér disken'
  memory_short:
    en: 'its memory is nearly used up, so it accepts no more devices: give it more memory'
    da: 'hukommelsen er næsten brugt op, så noden tager ikke imod flere enheder: giv den mere hukommelse'
  clock_off:
    en: 'its clock is far from those of the others, so it leads no shards: synchronise the clock'
    da: 'uret afviger meget fra de andres, så noden leder ingen shards: synkronisér uret'
  backup_old:
    en: 'the latest backup is older than a day: check the backup job'
    da: 'den seneste sikkerhedskopi er over et døgn gammel: kontrollér sikkerhedskopieringen'
  backup_fails:
    en: 'the last attempt at a backup has failed: the log of the backup job has the reason'
    da: 'det seneste forsøg på sikkerhedskopiering mislykkedes: årsagen står i kopieringens log'
  backup_partial:
    en: 'the latest backup lacks parts of the town: `kvarter check-backup` names them'
    da: 'den seneste sikkerhedskopi mangler dele af byens data: `kvarter check-backup` viser hvilke'
  restore_waits:
    en: 'the cluster was restored, and counts no vote and deletes no photo before `kvarter restore confirm`'
    da: 'klyngen er gendannet og hverken tæller stemmer op eller sletter fotos før `kvarter restore confirm`'
  restore_holds_orders:
    en: 'the cluster was restored, and steers no device, mails no citizen and counts no vote before `kvarter restore confirm`'
    da: 'klyngen er gendannet og hverken styrer enheder, skriver til borgere eller tæller stemmer op før `kvarter restore confirm`'
  history_not_copied:
    en: 'it cannot copy its history to the object store: check `history.copy_to`; its log has the reason'
    da: 'noden kan ikke kopiere sin historik til objektlageret: kontrollér `history.copy_to`; årsagen står i loggen'
  history_of_other_town:
    en: 'it copies no history, since `history.copy_to` belongs to another town: restore that town, or name another place'
    da: 'noden kopierer ingen historik, da `history.copy_to` tilhører en anden by: gendan den by, eller angiv et andet sted'
  history_damaged:
    en: 'no replica has replaced a damaged file of its history: check the disk, then restore or delete `history/*/*.damaged`'
    da: 'ingen replika har erstattet en beskadiget fil i historikken: kontrollér disken, og gendan eller slet derefter `history/*/*.damaged`'
  cannot_scrub:
    en: 'it cannot remove erased and expired data from its files: give its disk more room; its log has the reason'
    da: 'noden kan ikke fjerne slettede og udløbne data fra sine filer: skaf mere diskplads; årsagen står i loggen'
  many_denials:
    en: 'it denies many calls, of {callers:word}: see `kvarter audit --denied`'
    da: 'noden afviser mange kald fra {callers:word}: se `kvarter audit --denied`'
  audit_fails:
    en: 'it cannot write its audit log: check the disk; its log has the reason'
    da: 'noden kan ikke skrive sin revisionslog: kontrollér disken; årsagen står i loggen'
  audit_full:
    en: 'its audit log is nearly full, and old denials may be deleted early: raise `audit.bytes`'
    da: 'revisionsloggen er næsten fuld, og gamle afvisninger kan blive slettet før tid: hæv `audit.bytes`'
