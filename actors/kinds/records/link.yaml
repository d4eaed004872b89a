name: link
title: {en: Link for a driver or crew}
class: record
description: A secret address of the portal that shows a vehicle's tour or a crew's work orders. Only links of the district city count.
source: Kvarter
closed: [expired, revoked]
kept_days: 7
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [active, expired, revoked]
    value_titles:
      active: {en: Active}
      expired: {en: Expired}
      revoked: {en: Revoked}
    description: It is held at active until the link ends.
  - number: 2
    name: digest
    title: {en: Digest of the secret}
    type: text
    description: SHA-256, in hexadecimal digits. The secret itself is not stored.
  - number: 3
    name: vehicle
    title: {en: Vehicle}
    type: text
    refers_to: [fleet_vehicle]
    description: The vehicle whose tour it shows, as DISTRICT/DEVICE.
  - number: 4
    name: crew
    title: {en: Crew}
    type: text
    personal_days: 90
    description: It shows the work orders that are assigned to this name, in any letter case.
  - number: 5
    name: expiresAt
    title: {en: Valid until}
    type: integer
    unit: SEC
    time: true
    description: Seconds since 1970.
  - number: 6
    name: portal
    title: {en: Address of the portal}
    type: text
    bytes_max: 300
    description: The default for the next link.
  - number: 7
    name: author
    title: {en: Made by}
    type: text
    description: Set by the cluster, which revokes the link when its author loses the role or the credential.
  - number: 8
    name: authorIdentity
    title: {en: Identity of the author}
    type: text
    bytes_max: 4000
    description: Set by the cluster. The id of the author's credential, and the author's groups, encoded. It has no secret.
safe_state:
  status: expired
