# Not a kind of its own: `fieldbus.rs` adds these attributes and alarms to the built-in kinds that it lists.
# The numbers are far from those that towns choose. What the connector says is `derived`, so it is no sign of life.
name: modbus
description: How the Modbus connector reaches a device, and what it says about that.
source: Kvarter
attributes:
  - number: 4051
    name: modbusAddress
    title: {en: Modbus address}
    type: text
    property: true
    description: HOST or HOST:PORT of its Modbus server or gateway. The default port is 502.
  - number: 4052
    name: modbusUnit
    title: {en: Modbus unit}
    type: integer
    minimum: 0
    maximum: 255
    property: true
    description: Its unit id. Without one, that of its mapping, or else 1.
  - number: 4053
    name: modbusModel
    title: {en: Modbus model}
    type: text
    property: true
    description: The model of its mapping. Needed only where several mappings have its kind.
  - number: 4054
    name: modbusStatus
    title: {en: Modbus status}
    type: enum
    values: [ok, slow, unreachable, failing, budgetSpent, overridden]
    value_titles:
      ok: {en: OK}
      slow: {en: Slow}
      unreachable: {en: Unreachable}
      failing: {en: Failing}
      budgetSpent: {en: Write budget spent}
      overridden: {en: Overridden on site}
    derived: true
    description: The connector reports it when it changes.
  - number: 4055
    name: modbusError
    title: {en: Modbus error}
    type: text
    derived: true
    description: The cause of its Modbus status. If that is ok, the values that cannot be known, if any.
  - number: 4056
    name: modbusWrites
    title: {en: Modbus writes today}
    type: integer
    minimum: 0
    derived: true
    description: Writes that count against the budget of the day, in UTC, on which this was observed.
  - number: 4057
    name: modbusIndex
    title: {en: Modbus index}
    type: integer
    minimum: 1
    maximum: 255
    property: true
    description: Which of several SunSpec devices of its kind under one unit id it is. Without one, the first.
alarms:
  - 'modbus_unreachable medium: modbusStatus = unreachable for 30s'
  - 'modbus_failing medium: modbusStatus = failing for 30s'
  - 'write_budget_spent high: modbusStatus = budgetSpent'
  - 'modbus_overridden medium: modbusStatus = overridden for 30s'
alarm_titles:
  modbus_overridden: {en: The Modbus plant is overridden on site}
  modbus_unreachable: {en: No answer by Modbus}
  modbus_failing: {en: The plant cannot be read or controlled by Modbus}
  write_budget_spent: {en: The day's Modbus writes are spent}
texts:
  rule_modbus_unreachable:
    en: the device does not answer by Modbus
  rule_modbus_failing:
    en: Modbus requests to the device keep failing, or it follows a value that has no hold; see its Modbus error
  rule_modbus_overridden:
    en: somebody on site or another controller has taken the device over, so Kvarter does not control it
  rule_write_budget_spent:
    en: the device has had as many Modbus writes as it may get in a day
