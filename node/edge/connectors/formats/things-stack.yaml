# The Things Stack 3. Payload formatters decode uplinks into `decoded_payload`, and encode downlinks from it.
topic: v3/{application}/devices/{device}/up
device: /end_device_ids/device_id
dev_eui: /end_device_ids/dev_eui
latitude: [/uplink_message/locations/user/latitude, /uplink_message/decoded_payload/latitude]
longitude: [/uplink_message/locations/user/longitude, /uplink_message/decoded_payload/longitude]
time: [/uplink_message/received_at, /received_at]
fields: /uplink_message/decoded_payload
payload: [/uplink_message/f_port, /uplink_message/frm_payload]
without_fields: The Things Stack has not decoded it. Set an uplink payload formatter
# A webhook is paused after too many other answers.
refusal_status: 200
down:
  # Downlinks cannot expire here, so a new one replaces those that wait.
  topic: v3/{application}/devices/{device}/down/replace
  append_topic: v3/{application}/devices/{device}/down/push
  message: {downlinks: [{f_port: 1, priority: NORMAL, decoded_payload: {}}]}
  fields: /downlinks/0/decoded_payload
  repeat_after_s: 3600
  # The server ends a connection that exceeds its limit, which its operator sets.
  rate_max: 10
