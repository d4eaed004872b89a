### Texts of the city's systems, their view and its tab Now.

page-system-tab-now = Now
page-system-tab-results = Results
page-system-tab-trials = Trials
page-system-tab-inputs = Inputs
page-system-tab-settings = Settings
page-system-unknown = The city has no such system.
page-system-advice = What it would do
page-system-stock = In this system
page-system-some-of = { $count } of { $total }
page-system-nothing-reported = Nothing reported yet
page-system-by-person = set by a person
page-system-plan-for = Plan: { $kind }
page-system-tours = Tours
# The stops of a waste tour. The levels are those of its bins.
page-system-stop-count = { $count ->
    [one] { $count } stop, with expected levels
   *[other] { $count } stops, with expected levels
}
page-system-stops-served = { $total ->
    [one] { $count } of { $total } stop done
   *[other] { $count } of { $total } stops done
}
page-system-done-about = ends about { $time }
page-system-tours-cut = The city has too many vehicles or bins to show all tours in full.
page-system-data-sets = Data sets
page-system-freshness-stale = Out of date
page-system-freshness-waiting = No data yet
page-system-freshness-fresh = Up to date
page-system-freshness-withdrawn = Withdrawn
page-system-only-counts = counts only
page-system-departures = Next buses
# A bus stop.
page-system-stop = Stop
page-system-no-bus = No bus is expected soon.
page-system-on-time = On time
page-system-late = { $minutes } min late
page-system-title-lighting = Lighting
page-system-title-traffic = Traffic
page-system-title-buses = Buses
page-system-title-parking = Parking
page-system-title-waste = Waste
page-system-title-fleets = Fleets
page-system-title-energy = Energy
page-system-title-heat = Heat and buildings
page-system-title-water = Water and floods
page-system-title-air = Air and noise
page-system-title-citizens = Citizens
page-system-title-data = Open data
page-system-title-operations = Operations
page-system-title-other = Other
