# Zigbee2MQTT with JSON output. A friendly name may contain slashes.
topic: zigbee2mqtt/{device#}
ignore: [bridge, set, get, availability, action]
state_topic: zigbee2mqtt/bridge/state
availability: availability
# Only there if `advanced.last_seen` is `ISO_8601` or `epoch`.
time: /last_seen
fields: ''
attributes:
  # A lamp that is off still reports its last brightness, of 0 to 254.
  dimmingLevel:
    - {pointer: /state, values: {'OFF': 0}}
    - {pointer: /brightness, factor: 0.3937, round: true}
  powerState: {pointer: /state, values: {'ON': 'on', 'OFF': 'off'}}
  activePower: {pointer: /power, unit: W}
  power: {pointer: /power, unit: W}
  energy: {pointer: /energy, unit: kWh}
  batteryLevel: /battery
  relativeHumidity: {pointer: /humidity, factor: 0.01}
  atmosphericPressure: {pointer: /pressure, unit: hPa}
  pressure: {pointer: /pressure, unit: hPa}
down:
  topic: zigbee2mqtt/{device}/set
  fields: ''
