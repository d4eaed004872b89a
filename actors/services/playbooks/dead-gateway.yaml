name: dead-gateway
title: Dead gateway
within_m: 1000
within_minutes: 30
signs:
  - {alarm: gateway_gone, devices: 10, needed: 1}
  - {alarm: gateway_silent, devices: 10, needed: 1}
  # A radio gateway behind a network server: its sensors, which have batteries, fall silent one by one.
  - {alarm: silent, kind: waste_container, needed: 4}
  - {alarm: silent, kind: parking_bay, needed: 4}
  - {alarm: silent, kind: water_meter, needed: 4}
steps:
  - title: Send a technician
    wait: true
    work: Check the power and the network of the gateway.
