name: connector
title: {en: Connector}
description: A running `kvarter connect`, which brings in the messages of a broker, of HTTP clients or of a data provider.
source: this program
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [ok, failing, stopped]
    value_titles:
      ok: {en: OK}
      failing: {en: Source fails}
      stopped: {en: Stopped}
    interval_s: 30
  - number: 2
    name: error
    title: {en: Error}
    type: text
    bytes_max: 600
    description: Why the source fails. Empty while it works.
  - number: 3
    name: source
    title: {en: Source}
    type: text
    bytes_max: 600
    description: The broker, address or provider, with the credit that the provider asks for.
  - number: 4
    name: devices
    title: {en: Devices}
    type: integer
    minimum: 0
    description: Devices that the connector has attached.
  - number: 5
    name: messagesAccepted
    title: {en: Accepted messages}
    type: integer
    minimum: 0
    summary: counter
    description: Messages whose values were all committed, since the connector started.
  - number: 6
    name: messagesRefused
    title: {en: Refused messages}
    type: integer
    minimum: 0
    summary: counter
    description: Messages of which at least one value was refused, since the connector started.
  - number: 7
    name: messagesSent
    title: {en: Messages to devices}
    type: integer
    minimum: 0
    summary: counter
    description: Desired values and commands that were passed on, since the connector started.
  - number: 8
    name: lastAcceptedAt
    title: {en: Last accepted message}
    type: integer
    unit: SEC
    summary: state
    time: true
  - number: 9
    name: refusals
    title: {en: Last refusals}
    type: list
    bytes_max: 12000
    columns:
      - name: time
        title: {en: Time}
        type: integer
        unit: SEC
        time: true
      - name: origin
        title: {en: From}
        type: text
      - name: reason
        title: {en: Reason}
        type: text
        bytes_max: 400
    description: The last refusal of each of the ten latest topics, paths or devices, newest first.
  - number: 10
    name: messagesUnsent
    title: {en: Failed messages to devices}
    type: integer
    minimum: 0
    summary: counter
    description: Attempts to pass on a desired value, a release or a command that failed, since the connector started.
alarms:
  - 'connector_gone high: silent for 2m'
  - 'source_failing high: status = failing for 2m'
alarm_titles:
  connector_gone: {en: Connector is gone}
  source_failing: {en: Connector's source fails}
