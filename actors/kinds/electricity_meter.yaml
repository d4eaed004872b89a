name: electricity_meter
title: {en: Electricity meter, da: Elmåler}
about: people
counted: totalActivePower
description: A meter of electric energy.
source: Smart Data Models Energy/ThreePhaseAcMeasurement 0.0.4 and SmartMeteringObservation 0.0.2; DLMS/COSEM
attributes:
  - number: 1
    name: totalActiveEnergyImport
    title: {en: Energy imported, da: Elforbrug}
    type: number
    unit: KWH
    summary: counter
    minimum: 0
    interval_s: 3600
    description: Energy taken since the meter was fitted.
  - number: 2
    name: totalActiveEnergyExport
    title: {en: Energy exported, da: Leveret til nettet}
    type: number
    unit: KWH
    summary: counter
    minimum: 0
    interval_s: 3600
    description: Energy given back.
  - number: 3
    name: totalActivePower
    title: {en: Power, da: Effekt}
    type: number
    unit: WTT
    minimum: -2000000
    maximum: 2000000
    interval_s: 900
    description: Positive when energy is taken.
  - number: 4
    name: frequency
    title: {en: Frequency, da: Frekvens}
    type: number
    unit: HTZ
    minimum: 40
    maximum: 70
    interval_s: 900
  - number: 5
    name: totalPowerFactor
    title: {en: Power factor, da: Effektfaktor}
    type: number
    minimum: -1
    maximum: 1
    interval_s: 900
  - number: 6
    name: connected
    title: {en: Supply connected, da: Forsyning tilsluttet}
    type: boolean
    interval_s: 86400
    description: Whether the disconnector is closed (DLMS class 70).
  - number: 101
    name: upstream
    title: {en: Supplied from, da: Forsynes fra}
    type: text
    property: true
    refers_to: [any]
    description: The device through which it is supplied or connected.
  - number: 151
    name: offline
    title: {en: Offline, da: Offline}
    type: boolean
    description: Its network says that it cannot be reached.
commands:
  - name: set_disconnector
    title: {en: Switch supply, da: Kobl forsyning}
    description: Opens or closes the supply.
    arguments:
      - name: closed
        title: {en: Switched on, da: Indkoblet}
        type: boolean
alarms:
  - 'offline medium: offline = true for 30s'
alarm_titles:
  offline: {en: No contact with the device, da: Ingen kontakt til enheden}
