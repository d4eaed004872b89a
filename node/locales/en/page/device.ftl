### Texts of one device, or any other twin.

page-device-not-found = There is no such device.
page-device-not-found-or-foreign = There is no such device, or your roles do not include it.
page-device-last-heard = Last reading { $age } ago
page-device-simulated = Simulated or recorded: { $time }
page-device-id = Permanent id:
page-device-on-map = Show on the map
page-device-set-title = Change the title
page-device-open = Details and history
page-device-technical = Technical details
page-device-referrers = Referred to by
page-device-now = Now
page-device-take-over = Take over
page-device-change = Change
page-device-give-back = Give back
page-device-reset = Reset
page-device-hold-for = For how long
page-device-until-given-back = Until given back
page-device-own-control = The device controls it itself
page-device-may-not-follow = The plant may not follow this: { $cause }
page-device-last-known = No contact: these are the last known values. The device may have returned to its local control.
page-device-publisher = Publisher
page-device-overridden = Overridden on site
page-device-overridden-consequence = The plant follows a value that was set on site. Holds take effect again when that value is released there.
page-device-not-told = Released, but the device has not been told and may keep { $value }
page-device-last-value-kept = The last value is kept
page-device-taken-by = Taken over by { $who }
page-device-set-by = Set by { $who }
page-device-afterwards = Afterwards: { $value }
page-device-service-would = Taken over. What the service would do:
page-device-advice = What it would do now
page-device-would-set = Would set “{ $name }” to { $value }
page-device-would-update = Would update “{ $name }”
page-device-would-send = Would send “{ $command }”
page-device-as-table = As a table
# These, up to the colleague, are the $who of texts such as “Set by { $who }”.
page-holder-safe-state = the safe setting
page-holder-town = the town
page-holder-limit = a limit of the device
page-holder-interlock = an interlock
page-device-you = you
page-device-the-schedule = the schedule “{ $title }”
page-device-a-command = a command
page-device-a-client = a program
page-device-a-colleague = a colleague ({ $code })
page-device-readings = Readings
page-device-figures-and-settings = Metrics and settings
page-device-properties = Properties
page-device-modbus = Modbus connection
page-device-plant = OPC UA or BACnet connection
page-device-all-columns = Show all columns
page-device-fewer-columns = Show fewer columns
page-device-lists = Lists
page-device-reported-by-device = Reported by the device
page-device-device-reports = The device reports { $value }
page-device-reported = Reported
page-device-desired = Desired
# Marks a reading that is overdue.
page-device-old = old
page-device-by-default = { $value } by default
page-device-not-reported = Not reported
# The label of the field that sets an attribute.
page-device-set = Set { $name }
page-device-commands = Commands
page-device-history = History
# The label of the choice of an attribute.
page-device-shown-value = Show
page-device-from = From
page-device-to = To
page-device-period = Period
page-device-span-hour = Last hour
page-device-span-night = Last night
page-device-span-day = 24 hours
page-device-span-week = 7 days
page-device-span-month = 30 days
page-device-wrong-days = Choose a first day, and a last day that is not before it.
page-device-history-incomplete = This history is incomplete
page-device-history-only-sums = Until { $time }, only sums by day remain.
page-device-history-only-hours = Until { $time }, only summaries by hour remain.
page-device-history-cut = Readings until { $time } have been deleted early.
page-device-history-not-kept = This period has no readings. Any from before { $time } are no longer kept.
page-device-history-select-summaries = Devices about people keep summaries only if an administrator runs `kvarter twin declare not-personal` or `kvarter summaries add` before their readings expire.
page-device-meter-reading = { $attribute }, meter count
page-device-no-history = History has no readings in this period.
page-device-count-begins = A new count begins here, so the step from the row before is no use.
page-device-mark-false-reading = False readings were ignored, and the use is complete.
page-device-mark-overflow = The counter overflowed, and the use is complete.
page-device-mark-late = The count came late, so its use is spread over the time before it.
page-device-mark-reset = The counter began again at 0, so use just before that is missing.
page-device-mark-jump = The count jumped, as when a meter is exchanged, and that step is in no total.
page-device-mark-still = The counter stopped abruptly, so it is stuck or its load is off.
page-device-mark-unconfirmed = The last readings do not fit, and are in no total until later ones explain them.
page-device-mark-estimated = The supplier has estimated some or all of this use, which counts in totals.
page-device-mark-missing = Some of this time has no readings, so that use is in no total.
page-device-uncertain-values = { $count ->
    [one] { $count } value is uncertain: frozen or implausible.
   *[other] { $count } values are uncertain: frozen or implausible.
}
page-device-values-out-of-range = { $count ->
    [one] { $count } point is out of range, and not drawn.
   *[other] { $count } points are out of range, and not drawn.
}
page-device-only-newest = Only the newest { $count } are shown.
page-device-events = What people and services did
page-device-retired-before = An earlier device with this name was retired
page-device-set-to-by = Set to { $value } by { $who }
page-device-given-back-by = No longer set by { $who }
page-device-sent-by = “{ $command }” sent by { $who }
page-device-download = Download as a spreadsheet
page-device-download-lacks-readings = The file has only some of the readings of that part.
page-device-time = Time
page-device-utc-offset = Hours ahead of UTC
page-device-microsecond = Microsecond
page-device-remark = Remark
page-device-too-many-rows = A spreadsheet cannot hold so many readings. Choose a shorter period.

page-device-interval = Expected interval
page-device-interval-adjust = Adjust the interval
page-device-interval-time = Interval, such as 15m or 1h (empty: automatic)
page-device-interval-invalid = Write a time from 1s to 31d with its unit, such as 15m, 1h 30m or 1d.
page-device-interval-none = The device has no expected interval.
page-device-interval-set = { $interval }, as entered for this device.
page-device-interval-learnt = { $interval }, learnt from its readings.
page-device-interval-learning = The interval is not learnt yet.
page-device-interval-kind = { $interval }, as usual for its kind.
page-device-interval-steering = { $interval }, as usual for its kind. No other is learnt, since a service steers by this device.
page-device-interval-silent = An alarm is raised after { $time } without a reading.
page-device-delay-adjust = Set a delay
page-device-delay-time = How old readings may be when they arrive, such as 6h or 2d (empty: automatic)
page-device-delay-set = Readings may be delayed by { $delay }, as entered for this device.
page-device-delay-connector = Readings may be delayed by { $delay }, as stated by the device's connector.
page-device-delay-silent = The device counts as silent when its newest reading is older than { $time }.
page-device-silent-hours-adjust = Set silent hours
page-device-silent-hours-input = Silent hours, such as 17:00..08:00, sat..sun (empty: automatic)
page-device-silent-hours-words = The weekdays are mon, tue, wed, thu, fri, sat and sun. A time can also be sunrise or sunset. Write never if the device is expected at all hours.
page-device-silent-hours-invalid = Correct the silent hours. Write times such as 17:00..08:00, weekdays such as sat..sun, or both, as in mon..fri 18:00..06:00, with commas between several. They must leave some time in which the device is expected.
page-device-silent-hours-never = It is expected at all hours.
page-device-silent-hours-set = It may be silent at these times: { $hours }.
page-device-silent-hours-solar = It may be silent from two hours before sunset until two hours after sunrise.
page-device-silent-hours-now = That applies now.

## Repairs and exemptions.

page-holder-repair = the repair
page-repair-out = Out of service
page-repair-take-out = Take out of service
page-repair-put-back = Put back in service
page-repair-change = Update the repair
page-repair-about = “{ $note }”, noted by { $who }. Since { $since }, expected until { $end }.
page-repair-note = Reason
page-repair-duration = Expected duration
page-repair-station = The whole station
page-repair-no-lock-out = This is no safety lock-out. Kvarter sends no new desired values or commands, so a running plant keeps running and a stopped one can still start. To stop it, use “Take over” first. Isolate it on site before you work on it.
page-repair-may-start = The plant can start at once. Make sure that nobody is working on it. Any fault that remains will raise its alarm.
page-repair-keep = Keep this value. After a power cut, the plant can run until the value is sent again
page-repair-hand-back = Hand back to its own control, which can start it
page-repair-hold-ends = { $setting } is no longer kept for the repair.
page-repair-alarms-off = Nobody will be notified of: { $alarms }
page-repair-alarms-on = Monitored again: { $alarms }
page-exemption-services = Services that can control it
page-exemption-begin = Exempt
page-exemption-end = End exemption
page-exemption-is = Exempt: the service leaves it alone
page-exemption-is-not = Overrides schedules when automatic
