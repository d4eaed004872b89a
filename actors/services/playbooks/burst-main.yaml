name: burst-main
title: Burst water main
stage: 3
within_m: 600
within_minutes: 60
signs:
  - {alarm: low_pressure, kind: water_gauge, needed: 2}
  - {alarm: low, kind: water_tank, needed: 3}
  - {report: leak, needed: 3}
  - {report: flooding}
steps:
  - title: Send a crew
    work: Find the burst and close its valves.
  - title: Call care homes and other sensitive customers
  - title: Warn the public
    warn:
      category: Infra
      urgency: Immediate
      severity: Moderate
      certainty: Likely
      headline: A water main has burst
      instruction: You may have little or no water. When it returns, let it run until it is clear.
