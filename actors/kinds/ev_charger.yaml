name: ev_charger
title: {en: EV charger}
about: people
counted: powerActiveImport
description: One connector of a charging station.
source: OCPP 2.0.1 (ConnectorStatusEnumType, ChargingStateEnumType, measurands); Smart Data Models Transportation/EVChargingStation 0.1.0
attributes:
  - number: 1
    name: connectorStatus
    title: {en: Connector status}
    type: enum
    values: [Available, Occupied, Reserved, Unavailable, Faulted]
    value_titles:
      Available: {en: Available}
      Occupied: {en: Occupied}
      Reserved: {en: Reserved}
      Unavailable: {en: Unavailable}
      Faulted: {en: Faulted}
    interval_s: 3600
    description: ConnectorStatusEnumType
  - number: 2
    name: chargingState
    title: {en: Charging state}
    type: enum
    values: [Idle, EVConnected, Charging, SuspendedEV, SuspendedEVSE]
    value_titles:
      Idle: {en: Idle}
      EVConnected: {en: Vehicle connected}
      Charging: {en: Charging}
      SuspendedEV: {en: Paused by the vehicle}
      SuspendedEVSE: {en: Paused by the charger}
    interval_s: 300
    description: ChargingStateEnumType
  - number: 3
    name: powerActiveImport
    title: {en: Charging power}
    type: number
    unit: WTT
    minimum: 0
    maximum: 500000
    interval_s: 60
    description: Measurand Power.Active.Import.
  - number: 4
    name: energyActiveImportRegister
    title: {en: Energy delivered}
    type: number
    unit: KWH
    summary: counter
    minimum: 0
    interval_s: 300
    description: Measurand Energy.Active.Import.Register; OCPP reports it in watt hours.
  - number: 5
    name: stateOfCharge
    title: {en: State of charge}
    type: number
    unit: P1
    minimum: 0
    maximum: 100
    interval_s: 300
    description: Measurand SoC of the vehicle.
  - number: 6
    name: currentImport
    title: {en: Charging current}
    type: number
    unit: AMP
    minimum: 0
    maximum: 1000
    interval_s: 60
  - number: 7
    name: transactionId
    title: {en: Charging session}
    type: text
    description: OCPP allows 36 characters; empty without a session.
  - number: 8
    name: chargingLimit
    title: {en: Charging limit}
    type: number
    unit: WTT
    minimum: 0
    maximum: 500000
    writable: true
    tolerance: 10
    interval_s: 300
    description: Highest power that a charging profile allows now.
  - number: 9
    name: powerRating
    title: {en: Rated power}
    type: number
    unit: WTT
    minimum: 0
    maximum: 500000
    property: true
    description: Nominal power of the connector.
  - number: 10
    name: departureTime
    title: {en: Departure time}
    type: integer
    unit: SEC
    summary: state
    minimum: 0
    interval_s: 300
    time: true
    description: When the driver means to leave, seconds since 1970 (ChargingNeeds of OCPP 2.1); 0 when nobody said.
  - number: 11
    name: energyNeeded
    title: {en: Energy needed}
    type: number
    unit: KWH
    summary: mean
    minimum: 0
    maximum: 1000
    interval_s: 300
    description: What the car still wants; 0 without one.
  - number: 101
    name: upstream
    title: {en: Supplied from}
    type: text
    property: true
    refers_to: [any]
    description: The device through which it is supplied or connected.
  - number: 121
    name: powerMin
    title: {en: Lowest charging power}
    type: number
    unit: WTT
    minimum: 0
    maximum: 500000
    property: true
    description: Below it the charger pauses; 1,380 W on one phase, 4,140 W on three.
  - number: 122
    name: transformer
    title: {en: Transformer}
    type: text
    property: true
    refers_to: [transformer]
    description: The transformer or connection whose power it shares. Without one, it shares the district's `connectionLimit`.
  - number: 123
    name: limitExpires
    title: {en: Limit ends without contact}
    type: boolean
    description: Without contact, the charger goes to its safe state by itself, even if it is paused.
  - number: 124
    name: stationOffline
    title: {en: Station is offline}
    type: boolean
    description: Its central system has no connection to the station.
  - number: 125
    name: errorCode
    title: {en: Error code}
    type: text
    bytes_max: 400
    description: The error that the station reports for this connector or for itself, with its maker's code and text; empty without one.
  - number: 126
    name: warning
    title: {en: Warning}
    type: boolean
    description: The station reports an error, but the connector is not faulted.
  - number: 127
    name: meterOffsets
    title: {en: Offsets of the meter}
    type: list
    columns:
      - name: readings
        title: {en: Readings}
        type: text
      - name: offset
        title: {en: Offset}
        type: number
        unit: KWH
    description: What the OCPP connector adds to each series of the station's meter readings, so that they form one counter.
  - number: 200
    name: reason
    title: {en: Reason}
    type: text
    derived: true
    description: Why its service decided as it did.
  - number: 201
    name: plan
    title: {en: Charging plan}
    type: list
    bytes_max: 1700
    derived: true
    columns:
      - name: time
        title: {en: From}
        type: integer
        unit: SEC
        time: true
      - name: power
        title: {en: Charging power}
        type: number
        unit: KWT
    description: What its car is expected to draw from each time on; empty for a car that charges at once.
commands:
  - name: set_charging_limit
    title: {en: Set charging limit}
    description: Sets the limit of the charging profile (SetChargingProfile).
    arguments:
      - name: limit
        title: {en: Limit}
        type: number
        unit: WTT
        minimum: 0
        maximum: 500000
    sets:
      limit: chargingLimit
    hold_s: 14400
  - name: unlock_connector
    title: {en: Unlock connector}
    description: Unlocks the cable (UnlockConnector).
  - name: start_charging
    title: {en: Start charging}
    description: Starts a session without a driver's token (RequestStartTransaction).
  - name: stop_charging
    title: {en: Stop charging}
    description: Ends the session (RequestStopTransaction).
  - name: set_availability
    title: {en: Set availability}
    description: Puts the connector into or out of service, once its session has ended (ChangeAvailability).
    arguments:
      - name: available
        title: {en: In service}
        type: boolean
  - name: reset
    title: {en: Restart station}
    description: Restarts the whole station, which ends its sessions (Reset).
safe_state:
  chargingLimit: 4140
safe_after_s: 900
alarms:
  - 'faulted medium: connectorStatus = Faulted for 10m'
  - 'warning low: warning = true for 10m'
  - 'station_offline medium: stationOffline = true for 30s'
alarm_titles:
  faulted: {en: Charger fault}
  warning: {en: Warning of the charger}
  station_offline: {en: No contact with the charging station}
texts:
  rule_faulted:
    en: the charger reports a fault and cannot charge
  rule_warning:
    en: the charger reports an error but can still charge
  rule_station_offline:
    en: the central system has no connection to the charging station
