name: report
title: {en: Citizen's report}
class: record
about: people
description: A problem that a citizen has reported at the registered location of this record. Reports are in the district city.
source: Open311 GeoReport v2 (service requests)
closed: [done, dismissed, forwarded, rejected]
kept_days: 30
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [open, ordered, started, done, dismissed, forwarded, rejected]
    value_titles:
      open: {en: Received}
      ordered: {en: Work is ordered}
      started: {en: A crew has the job}
      done: {en: Repaired}
      dismissed: {en: Closed without repair}
      forwarded: {en: Forwarded}
      rejected: {en: Rejected}
    description: The service reports sets it. People set only the values that close the report.
  - number: 2
    name: category
    title: {en: Category}
    type: text
    description: The code of a category, such as lamp.
  - number: 3
    name: description
    title: {en: Description}
    type: text
    bytes_max: 8000
    personal_days: 365
    description: The citizen's text.
  - number: 4
    name: address
    title: {en: Address}
    type: text
    personal_days: 365
    description: The place in the citizen's words.
  - number: 5
    name: photos
    title: {en: Photos}
    type: text
    description: The ids of its photos in the portal's store, separated by spaces.
  - number: 6
    name: photoLinks
    title: {en: Links to photos}
    type: text
    bytes_max: 2000
    personal_days: 365
    description: Addresses at which staff see the photos before they are published, separated by spaces.
  - number: 7
    name: reportedAt
    title: {en: Reported}
    type: number
    unit: SEC
    time: true
    description: Seconds since 1970, like all times here. The default is the time of its registration.
  - number: 8
    name: published
    title: {en: Published}
    type: boolean
    description: Set by staff. The text, the address and the photos are public only while it is true.
  - number: 9
    name: answer
    title: {en: Answer}
    type: text
    bytes_max: 1000
    description: The public answer of the staff.
  - number: 10
    name: forwardedTo
    title: {en: Forwarded to}
    type: text
    description: The authority or company that is responsible.
  - number: 11
    name: duplicateOf
    title: {en: Duplicate of}
    type: text
    refers_to: [report]
    description: Set by staff. The report then shares the work, the date and the outcome of that one.
  - number: 12
    name: reopenedAt
    title: {en: Reopened}
    type: number
    unit: SEC
    time: true
    description: A new value opens a closed report again. Clear the status in the same request.
  - number: 13
    name: device
    title: {en: Device}
    type: text
    refers_to: [any]
    description: The nearest device that fits the category. Staff may name another.
  - number: 14
    name: knownSince
    title: {en: Known since}
    type: number
    unit: SEC
    time: true
    description: When the device itself showed a fault, if it did so before the report.
  - number: 15
    name: knownFrom
    title: {en: Known from}
    type: text
    refers_to: [alarm, work_order]
    description: The alarm or work order of that fault.
  - number: 16
    name: workOrder
    title: {en: Work order}
    type: text
    refers_to: [work_order]
  - number: 17
    name: promisedBy
    title: {en: First promise}
    type: number
    unit: SEC
    time: true
    description: The last second of the day that was promised first.
  - number: 18
    name: expectedBy
    title: {en: Expected by}
    type: number
    unit: SEC
    time: true
    description: The same for the current promise. Without a value, no date can be promised.
  - number: 19
    name: promiseKept
    title: {en: Promise kept}
    type: boolean
    description: Whether it was closed by the day of the first promise. An open report with false is overdue.
  - number: 20
    name: closedAt
    title: {en: Closed}
    type: number
    unit: SEC
    time: true
  - number: 21
    name: updates
    title: {en: Updates}
    type: list
    bytes_max: 5000
    columns:
      - name: number
        title: {en: Number}
        type: integer
      - name: time
        title: {en: Time}
        type: number
        unit: SEC
        time: true
      - name: event
        title: {en: Event}
        type: enum
        values: [received, started, delayed, answered, duplicate, reopened, done, dismissed, forwarded, rejected]
        value_titles:
          received: {en: Received}
          started: {en: A crew has the job}
          delayed: {en: Delayed}
          answered: {en: Answered}
          duplicate: {en: Already reported}
          reopened: {en: Reopened}
          done: {en: Repaired}
          dismissed: {en: Closed without repair}
          forwarded: {en: Forwarded}
          rejected: {en: Rejected}
      - name: expectedBy
        title: {en: Expected by}
        type: number
        unit: SEC
        time: true
        description: 0 if there is no date.
      - name: answer
        title: {en: Answer}
        type: text
        bytes_max: 1000
    description: What the citizen is told, oldest first. A row never changes. The oldest rows are dropped when the list is full.
safe_state:
  status: open
