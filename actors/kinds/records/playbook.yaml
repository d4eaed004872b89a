name: playbook
title: {en: Playbook}
class: record
description: The signs of one cause of incidents, and the steps that the town takes then.
source: Kvarter
closed: [removed]
kept_days: 30
attributes:
  - number: 1
    name: status
    title: {en: Status}
    type: enum
    values: [active, removed]
    value_titles:
      active: {en: In use}
      removed: {en: Removed}
  - number: 2
    name: document
    title: {en: Document}
    type: text
    bytes_max: 15000
    description: YAML. The cluster checks it, and the rights of its author, when it is written.
# The texts of the example playbooks, so that clients get their translations.
texts:
  alarm_flood: {en: Flood of alarms}
  alarm_flood_1: {en: Look for the common cause in the list of alarms}
  burst_main: {en: Burst water main}
  burst_main_1: {en: Send a crew}
  burst_main_1_work: {en: Find the burst and close its valves.}
  burst_main_2: {en: Call care homes and other sensitive customers}
  burst_main_3: {en: Warn the public}
  burst_main_3_headline: {en: A water main has burst}
  burst_main_3_instruction: {en: 'You may have little or no water. When it returns, let it run until it is clear.'}
  cloudburst: {en: Cloudburst}
  cloudburst_1: {en: Call in the standby staff}
  cloudburst_1_notify: {en: 'Cloudburst: standby staff, please report to the control room.'}
  cloudburst_2: {en: Send a crew to clear the drains}
  cloudburst_2_work: {en: Clear the drains and close flooded underpasses.}
  cloudburst_3: {en: Run the storm pumps at full speed}
  cloudburst_4: {en: Turn the street lights up}
  cloudburst_5_headline: {en: Streets are flooded after a cloudburst}
  cloudburst_5_instruction: {en: Stay away from underpasses and cellars. Do not walk or drive through the water.}
  cloudburst_6: {en: Call the fire service}
  dead_gateway: {en: Dead gateway}
  dead_gateway_1: {en: Send a technician}
  dead_gateway_1_work: {en: Check the power and the network of the gateway.}
  power_cut: {en: Power cut}
  power_cut_1: {en: Ask the grid company when power returns}
  power_cut_2: {en: Secure the dark junctions}
  power_cut_2_work: {en: Put up signs at the junctions without signals.}
  power_cut_3_headline: {en: Street lights and traffic signals are out}
  power_cut_3_instruction: {en: Drive slowly and take care at junctions.}
