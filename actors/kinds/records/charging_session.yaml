name: charging_session
title: {en: Charging session}
class: record
description: One transaction of a charging station, as `kvarter connect ocpp` stores it.
source: OCPP 2.0.1 (TransactionEvent)
closed: [ended, incomplete]
# Six years, since accounts are commonly kept for five years after the end of their year.
kept_days: 2192
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [active, ended, incomplete]
    value_titles:
      active: {en: In progress}
      ended: {en: Ended}
      incomplete: {en: Incomplete}
    description: An incomplete one has no energy, since a meter reading is missing or the meter ran backwards.
  - number: 2
    name: charger
    title: {en: Charger}
    type: text
    refers_to: [ev_charger]
    description: The twin of its connector.
  - number: 3
    name: station
    title: {en: Station}
    type: text
    description: The identity of the station.
  - number: 4
    name: outlet
    title: {en: Connector}
    type: integer
    description: The number of the connector, or in OCPP 2.0.1 of the EVSE.
  - number: 5
    name: transactionId
    title: {en: Transaction}
    type: text
    description: Unique for the station.
  - number: 6
    name: startedAt
    title: {en: Start}
    type: integer
    unit: SEC
    time: true
    description: Seconds since 1970.
  - number: 7
    name: endedAt
    title: {en: End}
    type: integer
    unit: SEC
    time: true
    description: Seconds since 1970.
  - number: 8
    name: energy
    title: {en: Energy}
    type: number
    unit: KWH
    summary: state
    description: The difference of the two meter readings.
  - number: 9
    name: meterStart
    title: {en: Meter at the start}
    type: number
    unit: KWH
    summary: state
    description: Measurand Energy.Active.Import.Register.
  - number: 10
    name: meterStop
    title: {en: Meter at the end}
    type: number
    unit: KWH
    summary: state
    description: Measurand Energy.Active.Import.Register.
  - number: 11
    name: token
    title: {en: Token}
    type: text
    personal_days: 62
    description: The token that started it.
  - number: 12
    name: authorized
    title: {en: Authorised}
    type: boolean
    description: Whether the token was accepted when the session was stored. A station that is offline decides by itself.
  - number: 13
    name: stopReason
    title: {en: Reason for the end}
    type: text
    description: As the station names it.
  - number: 14
    name: timeEstimated
    title: {en: Time is estimated}
    type: boolean
    description: The station's clock was wrong, so the start or the end is the time at which its message arrived.
