### Texts of incidents. The titles of states and of the log's events are in the kinds.

page-incidents-group-open = Open
page-incidents-group-closed = Closed
page-incidents-none = No incidents
page-incidents-no-playbooks = Incidents are found by playbooks, and the town has none yet. Start with `kvarter incident playbook apply --examples`.
page-incidents-missing = There is no such incident
page-incidents-not-running = The operations centre is not running automatically. No incident is opened, and no step is carried out.
page-incidents-stage = { $stage ->
   *[1] Stage { $stage }: normal
    [2] Stage { $stage }: watch
    [3] Stage { $stage }: alert
    [4] Stage { $stage }: emergency
    [5] Stage { $stage }: crisis
}
page-incidents-from-stage = from stage { $stage }
page-incidents-set-stage = Change stage
page-incidents-all-normal = All districts are at stage 1.
page-incidents-led-by = Led by { $name }
page-incidents-no-lead = Nobody has the lead
page-incidents-take = Take the lead
page-incidents-signs = { $alarms ->
    [one] { $alarms } alarm
   *[other] { $alarms } alarms
}, { $reports ->
    [one] { $reports } report
   *[other] { $reports } reports
}
page-incidents-devices = { $count ->
    [one] { $count } device
   *[other] { $count } devices
}
# These two end the $devices of page-incidents-effects-set.
page-incidents-within = within { $metres } m
page-incidents-in-districts = in the affected districts
page-incidents-doubted = These sensors are silent, frozen or implausible. Have somebody look:
page-incidents-close = Close incident
page-incidents-close-question = Close this incident?
page-incidents-close-consequence = It cannot be opened again. Its work orders stay.
page-incidents-on-close-warning = Stays in force until you cancel it or it expires
page-incidents-on-close-held = Ends, and the devices return to their usual control
page-incidents-on-close-waiting = Will not be done
page-incidents-effects-set = Sets { $values } until the incident is closed. Applies to: { $devices }
# One of the $values of page-incidents-effects-set.
page-incidents-effects-value = “{ $name }” to { $value }
page-incidents-effects-work = Opens a work order
page-incidents-effects-notify = Sends a message to { $to }: { $text }
page-incidents-effects-notify-all = Sends a message to all receivers of alarms: { $text }
page-incidents-effects-task = A person does this and ticks it off.
# Add the option --language with the tag of your language, if the report is translated.
page-incidents-report = To hand over the report: `kvarter incident report { $number }`
page-incidents-steps = Steps
page-incidents-need-person = { $count ->
    [one] { $count } needs a person
   *[other] { $count } need a person
}
page-incidents-approve = Approve
# A button that marks a task as done.
page-incidents-tick-off = Done
page-incidents-skip = Skip
# A button that ends what a step has set.
page-incidents-stop = End
page-incidents-log = Log
page-incidents-add-note = Add a note
page-incidents-note = Note
page-incidents-review = Review warning
page-incidents-release = Release to the public
page-incidents-update = Update
page-incidents-cancel = Cancel warning
page-incidents-cancel-question = Cancel this warning?
page-incidents-cancel-consequence = The public is told that it no longer applies.
page-incidents-hours = Valid for hours
page-incidents-in-force = In force until { $time }
page-incidents-not-in-force = No longer in force
page-incidents-sender-hint = An address in the town's own domain, without spaces or commas.
