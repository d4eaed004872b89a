name: alarm-flood
title: Flood of alarms
within_minutes: 5
calm_minutes: 10
signs:
  - {alarm: any, needed: 12}
steps:
  - title: Look for the common cause in the list of alarms
