name: citizen_reports
title: {en: Channel for reports}
description: The channel on which people of a part of the city report what is wrong; each observation is one report.
source: Smart Data Models IssueTracking/service_requests 0.1.0 (Open311 GeoReport v2)
attributes:
  - number: 1
    name: service_code
    title: {en: Category}
    type: enum
    values: [streetLight, waste, pothole, flooding, waterLeak]
    value_titles:
      streetLight: {en: Street lighting}
      waste: {en: Waste}
      pothole: {en: Pothole}
      flooding: {en: Flooding}
      waterLeak: {en: Water leak}
    description: What is reported.
  - number: 2
    name: location
    title: {en: Reported place}
    type: point
    description: Where it is.
  - number: 3
    name: service_request_id
    title: {en: Case number}
    type: text
    description: Number of the report.
