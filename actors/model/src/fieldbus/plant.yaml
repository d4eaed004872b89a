# Not a kind of its own: `fieldbus.rs` adds these attributes and alarms to the built-in kinds that it lists.
# The numbers are far from those that towns choose. What the connector says is `derived`, so it is no sign of life.
name: plant
description: What the OPC UA or BACnet connector says about its connection to a device.
source: Kvarter
attributes:
  - number: 4061
    name: plantModel
    title: {en: Plant model}
    type: text
    property: true
    description: The model of its OPC UA or BACnet mapping. Needed only where several mappings have its kind.
  - number: 4062
    name: plantStatus
    title: {en: Plant status}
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
    description: The OPC UA or BACnet connector reports it when it changes.
  - number: 4063
    name: plantError
    title: {en: Plant error}
    type: text
    derived: true
    description: The cause of its plant status. If the status is ok, the values that are missing or uncertain, if any.
  - number: 4064
    name: plantWrites
    title: {en: Plant writes today}
    type: integer
    minimum: 0
    derived: true
    description: Writes that count against the budget of the day, in UTC, on which this was observed.
  - number: 4065
    name: plantOverrides
    title: {en: Overridden attributes}
    type: text
    bytes_max: 2000
    derived: true
    description: The names of the attributes that are overridden on site, separated by commas.
alarms:
  - 'plant_unreachable medium: plantStatus = unreachable for 30s'
  - 'plant_failing medium: plantStatus = failing for 30s'
  - 'plant_budget_spent high: plantStatus = budgetSpent'
  - 'overridden_on_site medium: plantStatus = overridden for 30s'
alarm_titles:
  plant_unreachable: {en: No answer from the plant}
  plant_failing: {en: The plant cannot be read or controlled}
  plant_budget_spent: {en: The day's writes to the plant are spent}
  overridden_on_site: {en: Overridden on site}
texts:
  rule_plant_unreachable:
    en: the device does not answer by OPC UA or BACnet
  rule_plant_failing:
    en: OPC UA or BACnet requests to the device keep failing, or it follows a value that has no hold; see its plant error
  rule_plant_budget_spent:
    en: the device has had as many OPC UA or BACnet writes as it may get in a day
  rule_overridden_on_site:
    en: somebody on site or another controller has taken the device over, so Kvarter does not control it
