name: power-cut
title: {en: Power cut, da: Strømafbrydelse}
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
  - title: {en: Ask the grid company when power returns, da: 'Spørg netselskabet, hvornår strømmen er tilbage'}
  - title: {en: Secure the dark junctions, da: Afmærk kryds uden signal}
    wait: true
    work: {en: Put up signs at the junctions without signals., da: Sæt skilte op i kryds uden signal.}
  - title: {en: Warn the public, da: Varsl borgerne}
    warn:
      category: Infra
      urgency: Immediate
      severity: Moderate
      certainty: Likely
      headline: {en: Street lights and traffic signals are out, da: Gadelys og lyskryds er uden strøm}
      instruction: {en: Drive slowly and take care at junctions., da: Kør langsomt og pas på i kryds.}
