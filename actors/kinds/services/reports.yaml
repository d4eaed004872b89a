name: reports
title: {en: Handling of reports, da: Behandling af henvendelser}
class: service
description: Attaches citizens' reports to devices, promises dates, orders the work, and tells citizens what happens.
source: own rule; FixMyStreet
headline: 'has kept {keptShare} of its promises'
attributes:
  - number: 10
    name: keptShare
    title: {en: Promises kept, da: Løfter holdt}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    description: The share of all first promises whose outcome is known.
  - number: 11
    name: keptPromises
    title: {en: Closed in time, da: Lukket til tiden}
    type: integer
    minimum: 0
    summary: counter
  - number: 12
    name: brokenPromises
    title: {en: Not closed in time, da: Ikke lukket til tiden}
    type: integer
    minimum: 0
    summary: counter
  - number: 13
    name: openReports
    title: {en: Open reports, da: Åbne henvendelser}
    type: integer
    minimum: 0
  - number: 14
    name: overdueReports
    title: {en: Overdue reports, da: Forsinkede henvendelser}
    type: integer
    minimum: 0
    description: Open reports whose first promise is broken.
  - number: 20
    name: deviceDistanceMax
    title: {en: Greatest distance to a device, da: Største afstand til en enhed}
    type: number
    unit: MTR
    minimum: 1
    maximum: 500
    writable: true
    description: A report is attached to the nearest fitting device within this distance.
    description_in:
      da: En henvendelse knyttes til den nærmeste passende enhed inden for denne afstand.
safe_state:
  mode: automatic
  deviceDistanceMax: 25
alarms:
  - 'overdue medium: overdueReports > 0'
alarm_titles:
  overdue: {en: A promise to a citizen is broken, da: Et løfte til en borger er brudt}
texts:
  reported:
    en: 'A citizen has reported: {category:text}'
    da: 'En borger har anmeldt: {category:text}'
  reported_under:
    en: A citizen has reported a problem in the category {title:word}
    da: En borger har anmeldt et problem i kategorien {title:word}
  not_needed:
    en: The citizen's report no longer needs this work.
    da: Borgerens henvendelse kræver ikke længere dette arbejde.
  not_automatic:
    en: leaves citizens' reports unanswered until its `mode` is `automatic`
    da: besvarer ikke borgernes henvendelser, før driftsformen er automatisk
  held_open:
    en: cannot close {reports:name} until a person releases the status
    da: kan ikke lukke {reports:name}, før en person frigiver status
  too_many_orders:
    en: orders no more work while {most} of its work orders are open
    da: bestiller ikke mere arbejde, så længe {most} af dens arbejdsordrer er åbne
  too_many_categories:
    en: has not learnt from some reports, since there are too many categories
    da: har ikke lært af alle henvendelser, da der er for mange kategorier
  lost_readings:
    en: has dropped reports that came as readings, since too many were waiting
    da: har kasseret henvendelser, der kom som målinger, da for mange ventede
  unreadable:
    en: has ignored past reports whose list does not fit its columns
    da: har ignoreret tidligere henvendelser, hvis liste ikke passer til kolonnerne
  no_date:
    en: promises no date for {categories:name}
    da: lover ingen dato for {categories:name}
  learnt:
    en: 'reports that its promises rest on: {count}'
    da: 'henvendelser, som løfterne bygger på: {count}'
inputs:
  - kind: citizen_reports
    attribute: service_code
    without: Reports come only from the portal and the staff.
    without_in:
      da: Henvendelser kommer kun fra portalen og medarbejderne.
  - kind: citizen_reports
    attribute: location
    without: The channel's report has no place and no device.
    without_in:
      da: Kanalens henvendelse får hverken sted eller enhed.
