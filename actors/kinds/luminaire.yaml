name: luminaire
title: {en: Street lamp, da: Gadelampe}
about: things
description: A street light that can be dimmed.
source: Smart Data Models Streetlighting/Streetlight 0.2.1; TALQ 2.6 lamp actuator and lamp monitor
attributes:
  - number: 1
    name: dimmingLevel
    title: {en: Light level, da: Lysniveau}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    writable: true
    tolerance: 1
    interval_s: 900
    description: Light level as the lamp gives it (TALQ), percent of full output.
  - number: 2
    name: activePower
    title: {en: Power draw, da: Effektforbrug}
    type: number
    unit: WTT
    minimum: 0
    maximum: 2000
    interval_s: 900
    description: Power drawn now.
  - number: 3
    name: powerState
    title: {en: Power state, da: Driftstilstand}
    type: enum
    values: ['off', low, 'on', bootingUp]
    value_titles:
      'off': {en: 'Off', da: Slukket}
      low: {en: Dimmed, da: Dæmpet}
      'on': {en: 'On', da: Tændt}
      bootingUp: {en: Starting, da: Starter}
    interval_s: 900
    description: Streetlight.powerState
  - number: 4
    name: status
    title: {en: Status, da: Status}
    type: enum
    values: [ok, defectiveLamp, columnIssue, brokenLantern]
    value_titles:
      ok: {en: OK, da: I orden}
      defectiveLamp: {en: Defective lamp, da: Defekt lyskilde}
      columnIssue: {en: Damaged column, da: Skade på masten}
      brokenLantern: {en: Broken lantern, da: Ødelagt armatur}
    interval_s: 86400
    description: Streetlight.status
  - number: 5
    name: powerRating
    title: {en: Rated power, da: Mærkeeffekt}
    type: number
    unit: WTT
    minimum: 0
    maximum: 2000
    property: true
    description: Nominal power at full output.
  - number: 6
    name: minimumLevel
    title: {en: Minimum light level, da: Mindste lysniveau}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    writable: true
    property: true
    description: Lowest safe light level while it is dark.
  - number: 7
    name: lifetimePowerConsumption
    title: {en: Energy consumption, da: Elforbrug}
    type: number
    unit: KWH
    summary: counter
    minimum: 0
    interval_s: 86400
    description: Energy drawn since the lamp was fitted.
  - number: 8
    name: temperature
    title: {en: Temperature, da: Temperatur}
    type: number
    unit: CEL
    minimum: -50
    maximum: 150
    interval_s: 3600
    # Outdoors it changes between day and night.
    plausible: {unchanged_max_s: 86400}
    description: Temperature of the lamp (TALQ).
  - number: 9
    name: voltage
    title: {en: Voltage, da: Spænding}
    type: number
    unit: VLT
    minimum: 0
    maximum: 500
    interval_s: 3600
    description: Supply voltage.
  - number: 10
    name: daysLeft
    title: {en: Days to failure, da: Dage til svigt}
    type: number
    unit: DAY
    minimum: 0
    maximum: 365
    derived: true
    description: Until it is expected to fail, once it has drifted from its group; 365 when it is sound again.
  - number: 101
    name: upstream
    title: {en: Supplied from, da: Forsynes fra}
    type: text
    property: true
    refers_to: [any]
    description: The device through which it is supplied or connected.
  - number: 131
    name: daytimeLevel
    title: {en: Light level by day, da: Lysniveau om dagen}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    property: true
    description: For a lamp that is also lit by day, such as one in an underpass.
  - number: 141
    name: switchOnCount
    title: {en: Times switched on, da: Antal tændinger}
    type: integer
    unit: C62
    summary: counter
    minimum: 0
    maximum: 4294967295
    interval_s: 86400
    description: How often the light source has started, by the driver's counter.
  - number: 142
    name: errorCount
    title: {en: Errors, da: Antal fejl}
    type: integer
    unit: C62
    summary: counter
    minimum: 0
    maximum: 4294967295
    interval_s: 86400
    description: Failure conditions that the driver has counted, such as thermal shutdowns and open circuits.
  - number: 151
    name: offline
    title: {en: Offline, da: Offline}
    type: boolean
    description: Its network says that it cannot be reached.
  - number: 200
    name: reason
    title: {en: Reason, da: Begrundelse}
    type: text
    derived: true
    description: Why its service decided as it did.
commands:
  - name: set_level
    title: {en: Set level, da: Indstil lysniveau}
    description: Gives light at this level until the next order.
    arguments:
      - name: level
        title: {en: Level, da: Niveau}
        type: number
        unit: P1
        minimum: 0
        maximum: 100
        description: Percent of full output; 0 is off.
    sets:
      level: dimmingLevel
    hold_s: 14400
safe_state:
  dimmingLevel: 100
safe_after_s: 900
alarms:
  - 'defective low: status = defectiveLamp'
  - 'ignored low: dimmingLevel ignored for 30m'
  - 'offline medium: offline = true for 30s'
alarm_titles:
  defective: {en: Defective lamp, da: Defekt lyskilde}
  ignored: {en: Lamp ignores its light level, da: Lampen følger ikke det ønskede lysniveau}
  offline: {en: No contact with the device, da: Ingen kontakt til enheden}
