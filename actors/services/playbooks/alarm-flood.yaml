name: alarm-flood
title: {en: Flood of alarms, da: Alarmstorm}
within_minutes: 5
calm_minutes: 10
signs:
  - {alarm: any, needed: 12}
steps:
  - title: {en: Look for the common cause in the list of alarms, da: Find den fælles årsag i listen over alarmer}
