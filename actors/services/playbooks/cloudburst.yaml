name: cloudburst
title: Cloudburst
stage: 3
within_m: 3000
within_minutes: 60
signs:
  # For stations that report the rain of ten minutes. No sensor opens an incident alone.
  - {rain_mm: 5, needed: 2}
  - {alarm: flood, kind: flood_level, needed: 2}
  - {alarm: high_water, kind: flood_level, needed: 2}
  - {alarm: rising_fast, needed: 2}
  - {alarm: rising, needed: 4}
  - {report: flooding, needed: 6}
  - {alarm: unusual_jam}
steps:
  - title: Call in the standby staff
    notify: {text: 'Cloudburst: standby staff, please report to the control room.'}
  - title: Send a crew to clear the drains
    work: Clear the drains and close flooded underpasses.
  - title: Run the storm pumps at full speed
    stage: 4
    set: {kind: pump, values: {speed: 100}}
  - title: Turn the street lights up
    set: {kind: luminaire, within_m: 300, values: {dimmingLevel: 100}}
  - title: Warn the public
    warn:
      category: Met
      urgency: Immediate
      severity: Severe
      certainty: Observed
      headline: Streets are flooded after a cloudburst
      instruction: Stay away from underpasses and cellars. Do not walk or drive through the water.
  - title: Call the fire service
    stage: 4
