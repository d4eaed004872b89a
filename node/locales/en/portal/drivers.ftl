### The pages of drivers and crews.

portal-drivers-reload = Please reload the page.
portal-drivers-link-ended = This link has ended. Ask the office for a new one.
portal-drivers-offline = No connection. Go on: your taps are sent later. Last updated { $time }
portal-drivers-needs-scripts = Switch JavaScript on to mark stops.
portal-drivers-navigate = Navigate
# Above the next task.
portal-drivers-next = Next
# The list of tasks that are done or could not be reached.
portal-drivers-marked = Marked
portal-drivers-print = Print
portal-drivers-finished = Nothing is left
portal-drivers-not-begun = Your tour has not begun
portal-drivers-no-tour = No tour right now
portal-drivers-no-work = No work right now
portal-drivers-waiting = New work appears here by itself.
portal-drivers-next-tour = Next tour: { $day } at { $time }
portal-drivers-tour-size = { $bins ->
    [one] { $bins } bin · { $length } km
   *[other] { $bins } bins · { $length } km
}
portal-drivers-tour-binding = The tour may change until that day. Then you can mark its stops.
portal-drivers-tour-replaced = The tour is being planned again. Its stops appear here in a minute.
portal-drivers-tour-forecast = This is a forecast. The final stops come when the shift begins.
portal-drivers-stop-number = Stop { $number } of { $all }
portal-drivers-job-number = Job { $number } of { $all }
# After "Stop 3 of 8": when the tour is expected to end.
portal-drivers-end = done about { $time }
portal-drivers-level = { $level } % full
portal-drivers-next-in-m = Next, { $distance } m
portal-drivers-next-in-km = Next, { $distance } km
portal-drivers-percent = { $level } %
# After the label of a button, as in "Emptied · not sent yet".
portal-drivers-unsent = not sent yet
portal-drivers-dismiss = OK
portal-drivers-undo = Undo
portal-drivers-inaccessible = Cannot get to it
portal-drivers-refused-not-yours = Not saved, since it is no longer on your list. Please tell the office.
portal-drivers-refused-final = It is too late to change this here. Please tell the office.
portal-drivers-refused-logbook-full = Not saved, since today's logbook is full. Please tell the office.
portal-drivers-map = Map of the stops in the list
portal-drivers-due = Due { $day }
portal-drivers-order = Work order
portal-drivers-order-done = Done
portal-drivers-orders = Work orders
# A work order for the office.
portal-drivers-missed-stop = { $vehicle } could not get to { $stop } on { $day }.
portal-drivers-missed-stop-title = A driver could not get to a stop
# Of goods to pick up or deliver.
portal-drivers-pieces = { $count ->
    [one] { $count } piece
   *[other] { $count } pieces
}
portal-drivers-not-before = Not before { $moment }
# Each task has a title, and the label of the button that marks it as done.
portal-drivers-empty = Empty a bin
portal-drivers-empty-done = Emptied
portal-drivers-unload = Unload at the depot
portal-drivers-unload-done = Unloaded
portal-drivers-pick-up = Pick up
portal-drivers-pick-up-done = Picked up
portal-drivers-deliver = Deliver
portal-drivers-deliver-done = Delivered
portal-drivers-wait = Wait here for a job
portal-drivers-wait-done = Arrived
