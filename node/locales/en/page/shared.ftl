### Texts that several areas of the staff's page use.
### An id that ends in a name of the API or of the code, such as noContact, has that name as it is.

page-view-today = Today
page-view-incidents = Incidents
page-view-alarms = Alarms
page-view-work = Work
page-view-orders = Orders
page-view-schedules = Schedules
page-view-ideas = Ideas and votes
page-view-reports = Reports
page-view-devices = Devices
page-view-buildings = Buildings
page-view-formulas = Formulas
page-view-systems = Systems
page-view-services = Services
page-view-cluster = Cluster
page-view-connectors = Connectors
page-view-roles = Roles
# A view for a large screen on the wall.
page-view-wall = Wall
page-search-hint = Name, title or street
page-close = Close
page-open-access = Open to all certificates
page-open-access-hint = Every client with a certificate of this cluster is an admin. Grant each client the roles that it needs, and then run:
page-simulated-hint = The devices report what was simulated or recorded. Ages are measured by their clock.
page-state-normal = Normal
page-state-warning = Warning
page-state-alarm = Alarm
page-state-noContact = No contact
page-state-outOfService = Out of service
page-state-silentHours = Silent hours
page-state-neverReported = Never reported
page-state-gone = Retired
page-devices-count = { $count ->
    [one] { $count } device
   *[other] { $count } devices
}
# A button or a line below a list that has further rows.
page-more = { $count } more
page-loading = Loading…
page-no-alarms = Nothing needs attention.
page-alarm-state-escalated = Escalated
page-alarm-state-active = New
page-note = Note
page-state = State
page-name = Name
page-kind = Kind
page-district = District
page-value = Value
# A filter that is not set.
page-any = Any
# A name with a value that a device carries, such as street=Algade.
page-label = Label
page-no-devices = No device matches.
page-title = Title
page-remove-named = Remove { $title }
page-remove = Remove
page-actions = Actions
page-only-first = { $count ->
    [one] Only the first is shown.
   *[other] Only the first { $count } are shown.
}
page-row-count = { $count ->
    [one] { $count } row
   *[other] { $count } rows
}
# A list whose cells do not fill its last row.
page-not-rows = incomplete rows
page-shape-points = Position
page-shape-line = Line
page-shape-area = Area
page-point-count = { $count ->
    [one] { $count } point
   *[other] { $count } points
}
page-why = Why?
# $state is such as “Set by you” or “Active”.
page-with-end = { $state } until { $time }
# In a list of facts about a role.
page-until = until { $time }
page-out-of-range = out of range
page-uncertain = uncertain
page-uncertain-hint = Frozen, implausible, no longer confirmed, or derived from such a value. Services do not use it.
# A button that sets a value.
page-set = Set
page-send = Send
page-details = Details
page-receipt-COMMAND_STATE_ACCEPTED = Accepted
page-receipt-COMMAND_STATE_DELIVERED = Delivered
page-receipt-COMMAND_STATE_SUCCEEDED = Done
page-receipt-COMMAND_STATE_FAILED = Failed
page-receipt-COMMAND_STATE_EXPIRED = Expired
page-receipt-COMMAND_STATE_CANCELLED = Cancelled
page-none = None
page-yes = yes
page-no = no
page-cancel = Cancel
page-unknown-outcome = There was no answer. It may have taken effect: check before you repeat it.
# A choice among the districts.
page-all-districts = Whole city
# $time is a length of time, such as “5 min”.
page-time-ago = { $time } ago
page-time-from-now = in { $time }
