### Texts of work orders.

page-work-group-open = Open
page-work-group-unassigned = Unassigned
page-work-group-mine = Mine
page-work-group-closed = Closed
# By the service that asks for the work.
page-work-task-maintenance = Repair or replace
page-work-task-leaks = Probable leak
page-work-task-waste = A bin needs attention
page-work-task-reports = Reported by a citizen
page-work-task-operations = Work for an incident
page-work-task-hot_spots = Check the sensor
page-work-task-district_heating = Poor cooling at a customer
page-work-no-work = No work is waiting
page-work-no-work-hint = Services ask for work here when they find a fault.
page-work-assign-to = Assign to
page-work-assign = Assign
page-work-nobody-named = Type a name under “Assign to”.
page-work-assigned-to = Assigned to { $who }
page-work-asked-by = Requested by { $who }
page-work-closed-by = Closed by { $who }: { $outcome }
page-work-has-closed = Closed: { $title }
page-work-inaccessible = The crew could not get to it
page-work-undo = Undo
page-work-reopen = Reopen
page-work-due-date = Due date
page-work-set-due = Set a due date
page-work-due = Due { $day }
page-work-overdue = Overdue since { $day }
