name: citizen_reports
title: {en: Channel for reports, da: Kanal til henvendelser}
description: The channel on which people of a part of the city report what is wrong; each observation is one report.
source: Smart Data Models IssueTracking/service_requests 0.1.0 (Open311 GeoReport v2)
attributes:
  - number: 1
    name: service_code
    title: {en: Category, da: Kategori}
    type: enum
    values: [streetLight, waste, pothole, flooding, waterLeak]
    value_titles:
      streetLight: {en: Street lighting, da: Gadebelysning}
      waste: {en: Waste, da: Affald}
      pothole: {en: Pothole, da: Hul i vejen}
      flooding: {en: Flooding, da: Oversvømmelse}
      waterLeak: {en: Water leak, da: Brud på vandledning}
    description: What is reported.
  - number: 2
    name: location
    title: {en: Reported place, da: Anmeldt sted}
    type: point
    description: Where it is.
  - number: 3
    name: service_request_id
    title: {en: Case number, da: Sagsnummer}
    type: text
    description: Number of the report.
