### The sheets of `kvarter tour show`, for the drivers of waste trucks.

sheet-heading = Tour of { $truck } on { $weekday }, { $date }
sheet-no-bins = No bins to empty.
sheet-summary = { $bins ->
    [one] { $bins } bin, { $km } km, from { $begin } to { $end }.
   *[other] { $bins } bins, { $km } km, from { $begin } to { $end }.
}
sheet-planned = { $status ->
    [advice] Planned on { $date } at { $time }. Advice only: the service does not count on this tour being driven.
    [forecast] Planned on { $date } at { $time }. A forecast: the truck gets its stops through its gateway when its shift begins.
   *[binding] Planned on { $date } at { $time }.
}
sheet-clock = { $hour }:{ $minute }

## The table of stops

sheet-stop = STOP
sheet-time = TIME
sheet-bin = BIN
sheet-place = PLACE
sheet-waste = WASTE
sheet-level = LEVEL
sheet-location = LOCATION
sheet-done = DONE
# This and the next stand in place of a bin and its place.
sheet-unload = unload
sheet-depot = at the depot
