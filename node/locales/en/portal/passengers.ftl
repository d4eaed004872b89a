### Departures and parking.

portal-departures-title = Departures
portal-departures-search = Name of the stop
portal-departures-updated = Departures · updated { $time }
portal-departures-none = No departures within 24 hours.
portal-departures-other-stop = Find another stop
portal-departures-tomorrow = Timetable, tomorrow
portal-departures-overdue = Late; no live time
portal-departures-timetable = Timetable; no live time
portal-departures-cancelled = Cancelled
portal-departures-skips = Does not stop here
portal-departures-in-minutes = { $minutes } min
portal-departures-now = Now
portal-departures-on-time = On time
portal-departures-early = { $minutes } min early
portal-departures-late = { $minutes } min late
portal-parking-map = Map of the places in the list
portal-parking-title = Parking places
portal-parking-search = Street or car park
portal-parking-counted = Car park · counted at { $time }
portal-parking-not-counted = Car park · no current count
portal-parking-street = { $unknown ->
    [0] Street parking · { $all } in all
   *[other] Street parking · { $all } in all · { $unknown } unknown
}
portal-parking-unknown = Unknown
# The number of free places.
portal-parking-free = { $count } free
portal-parking-closed = Closed
