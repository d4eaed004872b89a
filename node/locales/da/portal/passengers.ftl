portal-departures-title = Afgange
portal-departures-search = Stoppestedets navn
portal-departures-updated = Afgange · opdateret { $time }
portal-departures-none = Ingen afgange det næste døgn.
portal-departures-other-stop = Find et andet stoppested
portal-departures-tomorrow = Køreplan, i morgen
portal-departures-overdue = Forsinket; ingen realtid
portal-departures-timetable = Køreplan; ingen realtid
portal-departures-cancelled = Aflyst
portal-departures-skips = Standser ikke her
portal-departures-in-minutes = { $minutes } min
portal-departures-now = Nu
portal-departures-on-time = Til tiden
portal-departures-early = { $minutes } min før tid
portal-departures-late = { $minutes } min forsinket
portal-parking-map = Kort over stederne på listen
portal-parking-title = Ledige p-pladser
portal-parking-search = Vej eller p-hus
portal-parking-counted = P-hus · talt kl. { $time }
portal-parking-not-counted = P-hus · ingen aktuel optælling
portal-parking-street = { $unknown ->
    [0] Gadeparkering · { $all } i alt
   *[other] Gadeparkering · { $all } i alt · { $unknown } uden status
}
portal-parking-unknown = Ukendt
portal-parking-free = { $count ->
    [one] { $count } ledig
   *[other] { $count } ledige
}
portal-parking-closed = Lukket
