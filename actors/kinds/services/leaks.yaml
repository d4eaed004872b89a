name: leaks
class: service
description: Finds leaks in the water network, says where they are, and proposes the valves to close.
source: night flow; signatures from the Hazen-Williams equation
headline: 'suspects {leaks} leaks'
attributes:
  - number: 10
    name: leaks
    type: integer
    minimum: 0
    maximum: 1
    description: It follows one at a time.
  - number: 11
    name: workOrder
    type: text
    description: Name of the work order of the present leak.
  - number: 12
    name: hoursKnown
    type: integer
    unit: HUR
    description: Since the present leak was found.
  - number: 13
    name: fallback
    type: text
    description: What it does without readings that it lacks; empty if it lacks none.
