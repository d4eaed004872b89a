name: power-cut
title: Power cut
stage: 3
within_m: 800
within_minutes: 15
signs:
  - {alarm: dark, kind: traffic_signal, needed: 2}
  - {alarm: silent, kind: traffic_signal, needed: 2}
  - {alarm: silent, kind: transformer, needed: 2}
  - {alarm: silent, kind: cabinet, needed: 3}
  - {alarm: silent, kind: ev_charger, needed: 6}
  - {alarm: silent, kind: luminaire, needed: 10}
  - {report: signal, needed: 4}
  - {report: lamp, needed: 8}
steps:
  - title: Ask the grid company when power returns
  - title: Secure the dark junctions
    wait: true
    work: Put up signs at the junctions without signals.
  - title: Warn the public
    warn:
      category: Infra
      urgency: Immediate
      severity: Moderate
      certainty: Likely
      headline: Street lights and traffic signals are out
      instruction: Drive slowly and take care at junctions.
