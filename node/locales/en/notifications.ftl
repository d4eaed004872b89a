### Mails, chat messages and pages to people on call. A headline is also the subject of a mail.

## Headlines. $summary says what is wrong, and with what.

notification-alarm = { $event ->
   *[raised] Alarm ({ $severity }): { $summary }
    [escalated] Alarm not acknowledged ({ $severity }): { $summary }
    [changed] Alarm changed ({ $severity }): { $summary }
    [cleared] Alarm cleared: { $summary }
}
notification-incident = { $event ->
   *[raised] Incident ({ $severity }): { $summary }
    [escalated] Incident without a lead ({ $severity }): { $summary }
    [changed] Incident changed ({ $severity }): { $summary }
    [cleared] Incident over: { $summary }
}
# From a step of a playbook, or a test.
notification-message = { $event ->
   *[raised] Message: { $summary }
    [cleared] No longer current: { $summary }
}
notification-work-order = { $event ->
    [raised] Work order to do: { $summary }
   *[changed] Work order changed: { $summary }
    [cleared] Work order reassigned or removed: { $summary }
}
notification-work-order-closed = Work order closed ({ $status }): { $summary }
notification-severity = { $severity ->
    [informational] informational
    [low] low
   *[medium] medium
    [high] high
    [critical] critical
}
notification-summary = { $problem } – { $source }
# For PagerDuty and Alertmanager.
notification-line = { $summary }: { $detail }
notification-quote = “{ $words }”
notification-no-task = No description
notification-gateway = gateway “{ $name }”
notification-receiver = receiver “{ $name }”
notification-test = This is a test from { $host }. Nothing is wrong.
notification-outage = The cluster does not answer the notifier on { $host }, so alarms cannot be read

## Several changes in one message

# $headline is that of the most urgent change.
notification-subject = { $count ->
    [one] { $headline } (and { $count } more change)
   *[other] { $headline } (and { $count } more changes)
}
notification-more = { $count ->
    [one] And { $count } more change
   *[other] And { $count } more changes
}

## Lines below a headline

notification-outage-cause = Cause: { $error }
notification-members = { $count ->
    [one] { $count } affected device: { $titles }
   *[other] { $count } affected devices: { $titles }
}
notification-related = { $event ->
   *[raised] Other alarms with the same cause ({ $count }): { $alarms }
    [cleared] Still active, and sent if they last ({ $count }): { $alarms }
}
notification-district = District: { $district }
notification-fallback = This alarm is sent to all receivers, because no working receiver is responsible for it.
notification-last-reading = Last reading: { $time }
notification-since = Since { $time }
notification-period = From { $begin } to { $end }
notification-ordered = Ordered on { $time }
notification-due = Due on { $time }
# Latitude and longitude.
notification-location = Location: { $location }
notification-inaccessible = The crew could not get to it
