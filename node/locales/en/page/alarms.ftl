### Texts of alarms.

page-alarms-group-open = Open
page-alarms-group-shelved = Shelved
page-alarms-group-cleared = Cleared
page-alarms-members = { $count ->
    [one] { $cause } and { $count } device behind it
   *[other] { $cause } and { $count } devices behind it
}
# Follows a device's title or a number of devices.
page-alarms-behind-gateway = behind the gateway “{ $name }”
page-alarms-all = All alarms
page-alarms-not-found = This alarm ended long ago, or your role does not cover it.
page-alarms-own-systems = My systems
page-alarms-own-systems-hint = Choose the systems whose alarms you want to see. Alarms about the cluster and about failed deliveries are always shown. This does not change who is notified.
page-alarms-limited = Alarms are limited to your systems: { $names }.
page-alarms-hidden = { $count ->
    [one] { $count } open alarm is hidden.
   *[other] { $count } open alarms are hidden.
}
page-alarms-hidden-incidents = { $count ->
    [one] { $count } incident is hidden.
   *[other] { $count } incidents are hidden.
}
page-alarms-end-limit = Show all systems
page-alarms-affected = Affected devices
page-alarms-causes = Causes
page-alarms-select-all = Select all { $count }
page-alarms-select = Select { $alarm }
page-alarms-selected = { $count } selected
page-alarms-acknowledge = Acknowledge
# To silence an alarm for a while.
page-alarms-shelve = Shelve
# The label of a field with a length of time.
page-alarms-shelve-for = Shelve for
page-alarms-unshelve = End shelving
page-alarms-shelve-hint = No notifications are sent until then.
page-alarms-acknowledged-by = Acknowledged by { $who }, { $time }
page-alarms-shelved-by = Shelved by { $who } until { $time }
page-alarms-cleared-at = Cleared { $time }
page-alarms-some-failed = { $count ->
    [one] { $count } alarm is left.
   *[other] { $count } alarms are left.
}
