# ChirpStack 4, with the JSON marshaler. The device profile's codec decodes uplinks into `object`, and encodes downlinks from it.
topic: application/{application}/device/{device}/event/up
# Over HTTP, all events arrive, each with its name in `?event=`.
ignore: [join, ack, txack, log, status, location, integration]
device: /deviceInfo/devEui
title: /deviceInfo/deviceName
# The places in `rxInfo` are those of the gateways.
latitude: [/object/latitude, /deviceInfo/tags/latitude]
longitude: [/object/longitude, /deviceInfo/tags/longitude]
# `time` is from the clock of a radio gateway.
time: /time
server_time: /rxInfo/0/nsTime
fields: /object
payload: [/fPort, /data]
without_fields: ChirpStack has not decoded it. Set a codec in the device profile
down:
  topic: application/{application}/device/{device}/command/down
  message: {devEui: '{device}', confirmed: false, fPort: 1, expiresAt: '{deadline}', object: {}}
  fields: /object
  # A device of class A gets a downlink only after its next uplink.
  repeat_after_s: 3600
