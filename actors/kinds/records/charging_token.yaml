name: charging_token
title: {en: Charging token}
class: record
description: A card or key fob that may charge at the stations of its district. One of the district city may charge everywhere.
source: OCPP 2.0.1 (IdTokenType)
closed: [withdrawn]
kept_days: 7
attributes:
  - number: 1
    name: token
    title: {en: Token}
    type: text
    personal_days: 1096
    description: As the station reads it. Letter case, spaces, colons and hyphens are ignored.
  - number: 2
    name: issuedTo
    title: {en: Issued to}
    type: text
    personal_days: 1096
    description: The person or vehicle that has it.
  - number: 3
    name: status
    title: {en: Status}
    type: enum
    values: [active, blocked, withdrawn]
    value_titles:
      active: {en: Active}
      blocked: {en: Blocked}
      withdrawn: {en: Withdrawn}
    description: Only an active one may charge. A withdrawn one is removed after a week.
  - number: 4
    name: expiresAt
    title: {en: Valid until}
    type: integer
    unit: SEC
    time: true
    description: Seconds since 1970.
safe_state:
  status: active
