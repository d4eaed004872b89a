name: district_heating
class: service
description: Sets the lowest supply temperature that serves the worst-placed customer, loads the cheapest sources, and finds installations that cool badly.
source: trim and respond
headline: 'supplies {power} of heat, surplus first'
attributes:
  - number: 10
    name: power
    type: number
    unit: KWT
    minimum: 0
  - number: 11
    name: badInstallations
    type: integer
    minimum: 0
    description: Those that cool badly. The worst ten have work orders.
  - number: 12
    name: fallback
    type: text
    description: What it does without readings that it lacks; empty if it lacks none.
  - number: 20
    name: customerTemperature
    type: number
    unit: CEL
    minimum: 55
    maximum: 80
    writable: true
    description: What each customer is to get at least.
  - number: 21
    name: fallbackTemperature
    type: number
    unit: CEL
    minimum: 60
    maximum: 95
    writable: true
    description: The supply without readings of customers; one degree more for each degree of frost.
safe_state:
  customerTemperature: 60
  fallbackTemperature: 75
