# A JSON object whose fields are named like attributes, or an array of such objects.
topic: devices/{device}
ignore: [set]
device: [/device, /id]
latitude: [/latitude, /lat]
longitude: [/longitude, /lon]
time: [/time, /timestamp]
fields: ''
down:
  topic: devices/{device}/set
  fields: ''
  release:
    topic: devices/{device}/release
    message: {attributes: '{attributes}'}
