name: burst-main
title: {en: Burst water main, da: Brud på vandledning}
stage: 3
within_m: 600
within_minutes: 60
signs:
  - {alarm: low_pressure, kind: water_gauge, needed: 2}
  - {alarm: low, kind: water_tank, needed: 3}
  - {report: leak, needed: 3}
  - {report: flooding}
steps:
  - title: {en: Send a crew, da: Send et hold}
    work: {en: Find the burst and close its valves., da: Find bruddet og luk ventilerne.}
  - title: {en: Call care homes and other sensitive customers, da: Ring til plejehjem og andre sårbare forbrugere}
  - title: {en: Warn the public, da: Varsl borgerne}
    warn:
      category: Infra
      urgency: Immediate
      severity: Moderate
      certainty: Likely
      headline: {en: A water main has burst, da: Brud på en vandledning}
      instruction:
        en: You may have little or no water. When it returns, let it run until it is clear.
        da: Du kan opleve lavt tryk eller mangle vand. Lad vandet løbe, til det er klart, når det kommer igen.
