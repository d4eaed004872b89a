name: connector
title: {en: Connector}
description: A running `kvarter connect`, which brings in the messages of a broker, of HTTP clients or of a data provider, or the files of a folder.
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
  - number: 11
    name: unknownSenders
    title: {en: Unknown senders}
    type: list
    bytes_max: 2600
    columns:
      - name: time
        title: {en: Time}
        type: integer
        unit: SEC
        time: true
      - name: sender
        title: {en: Sender}
        type: text
    description: The 30 latest senders that had no twin, newest first, including those that the connector has then registered.
  - number: 12
    name: delivery
    title: {en: Delivery of files}
    type: enum
    values: [onTime, missing, refused]
    value_titles:
      onTime: {en: On time}
      missing: {en: A file is missing}
      refused: {en: A file was refused}
    description: Whether the files of a watched folder come as expected. Other connectors have no value.
  - number: 13
    name: deliveryProblem
    title: {en: Problem with the delivery}
    type: text
    bytes_max: 560
    description: Since when a file is missing, or which file was refused and why. Empty while the files are on time.
  - number: 14
    name: deliveryFailed
    title: {en: Delivery has failed}
    type: boolean
    description: True while a file is missing or refused, so that both cases share one alarm.
  - number: 15
    name: polledUntil
    title: {en: Fetched until}
    type: integer
    unit: SEC
    summary: state
    time: true
    description: The time up to which the values of a polled web API are stored. The next poll continues from there.
alarms:
  - 'connector_gone high: silent for 2m'
  - 'source_failing high: status = failing for 2m'
  - 'delivery_failed high: deliveryFailed = true'
alarm_titles:
  delivery_failed: {en: File is missing or refused}
  connector_gone: {en: Connector is gone}
  source_failing: {en: Connector's source fails}
texts:
  rule_source_failing:
    en: the connector cannot use its source
  rule_delivery_failed:
    en: an expected file is missing or was refused
  left_behind:
    en: 'the connector could not release what it wrote under an earlier mapping or address ({cause:detail}): check the plant, and run `kvarter twin confirm`'
  emergency_overridden:
    en: 'the emergency value of `{attribute:attribute}` has no effect, since the device is overridden on site: call somebody at the plant'
  file_missing:
    en: 'no file with new values has come since {since:time}, but one is expected every {interval:duration}'
  file_refused:
    en: 'the file `{file:word}` was refused: {cause:detail}'
  former_sensor:
    en: '`{id:word}` is a former sensor of {device:name}'
  known_by_other_name:
    en: '{device:name} has moved, and connectors serve it only as {known:name}. Give any other sender another id. Only if this is that device, give it the label `known_as={name:word}`'
  served_by_other_name:
    en: '{device:name} is still connected as {served:name}: restart the connector that serves that name'
  bound_to_other:
    en: '{device:name} is bound to `{other:word}`. To change that, bind it to `{own:word}`'
  bound_to_address:
    en: '{device:name} is bound to the sender `{address:word}`. Give any other sender another id, or exchange the sensor'
  listed_elsewhere:
    en: '`{id:word}` is the sensor of a device outside of the role of this connector. To receive its messages, bind that device to `{own:word}`'
  shared_sensor:
    en: '`{id:word}` is the sensor of both {one:name} and {other:name}'
  not_labelled:
    en: 'no device has `{id:word}` in its label `{label:word}`'
  registers_none:
    en: '{device:name} is not registered, and this connector registers no devices'
  without_kind:
    en: '{device:name} is not registered, and its kind is not known: set --kind'
  doubted_kind:
    en: '{device:name} is not registered, and its message does not show that it is a {kind:kind}'
  common_attribute:
    en: 'devices of many kinds report {attribute:attribute}'
  retired:
    en: '{device:name} was retired'
  retired_sender:
    en: '`{id:word}` is the address of a retired device. To accept it again, register or bind a device with that address'
  served_by_other:
    en: '{device:name} is connected, and its label `connector` says that `{other:word}` serves it'
  without_district:
    en: 'it names no district: set --district'
  without_values:
    en: 'it has no value for an attribute of `{kind:kind}` ({attributes:word}); its fields are: {fields:word}. A mapping file can rename them'
  without_device:
    en: 'it names no device: it has no {fields:word}'
  without_topic:
    en: 'it names no device: it has no topic or path like {topic:word}'
  other_format:
    en: 'it names no device: it has no {fields:word}, and no topic or path like {topic:word}. Is --format right?'
  not_json:
    en: 'it is not JSON: {error:detail}'
  binary:
    en: 'it is not JSON in UTF-8; binary payloads have to be decoded before'
  no_object:
    en: 'it is not a JSON object'
  without_field:
    en: 'it has no `{field:word}`'
  without_codec:
    en: 'it has no `{field:word}`: ChirpStack has not decoded it. Set a codec in the device profile'
  without_formatter:
    en: 'it has no `{field:word}`: The Things Stack has not decoded it. Set an uplink payload formatter'
  unreadable_time:
    en: 'its time `{time:word}` cannot be read: set `time_format`'
  unfitting_time:
    en: 'its time `{time:word}` does not fit `time_format`'
  local_time:
    en: 'its time `{time:word}` has no offset: set `time_zone`'
  no_number:
    en: '{attribute:attribute}: `{value:word}` is not a number'
  no_integer:
    en: '{attribute:attribute}: `{value:word}` is not a whole number'
  no_boolean:
    en: '{attribute:attribute}: `{value:word}` is not true or false'
  no_choice:
    en: '{attribute:attribute}: `{value:word}` is not one of {choices:word}'
  absurd_time:
    en: '{attribute:attribute}: its time is before the year 2000 or an exchange of the sensor, or more than 10 minutes ahead'
