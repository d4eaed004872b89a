name: cloudburst
title: {en: Cloudburst, da: Skybrud}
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
  - title: {en: Call in the standby staff, da: Indkald vagten}
    notify: {text: 'Cloudburst: standby staff, please report to the control room.'}
  - title: {en: Send a crew to clear the drains, da: Send et hold ud at rense riste}
    work: {en: Clear the drains and close flooded underpasses., da: Rens ristene og afspær oversvømmede viadukter.}
  - title: {en: Run the storm pumps at full speed, da: Kør regnvandspumperne på fuld kraft}
    stage: 4
    set: {kind: pump, values: {speed: 100}}
  - title: {en: Turn the street lights up, da: Skru op for gadelyset}
    set: {kind: luminaire, within_m: 300, values: {dimmingLevel: 100}}
  - title: {en: Warn the public, da: Varsl borgerne}
    warn:
      category: Met
      urgency: Immediate
      severity: Severe
      certainty: Observed
      headline: {en: Streets are flooded after a cloudburst, da: Vand på vejene efter skybrud}
      instruction:
        en: Stay away from underpasses and cellars. Do not walk or drive through the water.
        da: Hold dig væk fra viadukter og kældre. Gå og kør ikke gennem vandet.
  - title: {en: Call the fire service, da: Ring til beredskabet}
    stage: 4
