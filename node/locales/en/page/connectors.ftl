### Texts of connectors.

page-connectors-hint = A connector brings in the messages of a broker, of HTTP clients or of a data provider.
page-connectors-none = No connector has run yet.
page-connectors-how-to-start = It appears here when you start it with `kvarter connect`.
page-connectors-last-accepted = Last accepted message { $when }.
page-connectors-none-accepted = No message has been accepted.
page-connectors-since-start = Messages are counted from the connector's start.
page-connectors-last-report = These figures were reported { $when }.
page-connectors-error = The connector reports an error.
page-connectors-refused = A message was refused.
page-connectors-unknown-hint = The latest senders that had no device. To use one, open its device and choose “Exchange sensor”.
page-sensor-title = Sensor or meter
page-sensor-exchange = Exchange sensor
page-sensor-continues = The device keeps its history and its totals. Messages from the old sensor are refused from now on.
page-sensor-new-id = ID of the new sensor (DevEUI; in The Things Stack, the device ID)
page-sensor-pick = Or pick a recent unknown sender
page-sensor-no-senders = There are no recent unknown senders to pick from.
page-sensor-not-heard = This is not one of the recent unknown senders. Check the ID, unless the sensor has yet to send.
page-sensor-counts-hint = Without the counts, consumption between the old meter’s last reading and the new one’s first is left out. If the new meter keeps the old address, leave the ID empty and connect it afterwards.
page-sensor-old-count = Final count of the old meter
page-sensor-new-count = Starting count of the new meter
page-sensor-in-use = { $device } has this sensor. Check the ID. If it is right, give that device another sensor first, or retire it.
page-sensor-duplicate = A connector has already registered this sensor as a device of its own: { $device }. Check the ID before you continue.
page-sensor-retire = That device is a duplicate. Retire it for good.
page-sensor-exchanged = Exchanged: { $when }
page-sensor-former = Former sensors: { $ids }
page-sensor-offset = { $counter }: the total differs from the meter’s display by { $offset }.
