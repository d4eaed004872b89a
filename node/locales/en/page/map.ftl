### Texts of the map.

page-map-map-label = Map of the city. The list of devices has the same content.
page-map-zoom-in = Zoom in
page-map-zoom-out = Zoom out
page-map-out-of-contact = { $count } without contact
page-map-legend-title = Legend
page-map-result = Result to show on the map
page-map-no-result = Show a formula…
page-map-legend-lamps = Lamps, by brightness
page-map-legend-buses = Buses, with their line
page-map-legend-lines = Routes
page-map-legend-bins = Bins, by fill
page-map-legend-unknown-bins = Bins without contact or a level
page-map-legend-signals = Signals, with the green phase
page-map-legend-flowing = Flowing
page-map-legend-slow = Slow
page-map-legend-jam = Jam
page-map-legend-free-bay = Free bay
page-map-legend-garages = Car parks, with free spaces
page-map-legend-mains = Mains (approximate)
page-map-legend-alarm = Alarm
page-map-legend-serious-alarm = Serious alarm
page-map-zoom-for-details = Zoom in to see more of: { $kinds }
page-map-pick-begin = Pick for an order
page-map-pick-street = Street
page-map-pick-devices = Devices
page-map-pick-click-street = Click a street.
page-map-pick-click-devices = Click each device.
page-map-pick-no-street = This device has no street. Pick it under Devices.
page-map-pick-more-than = more than { $count } devices
page-map-pick-is-full = (no more can be picked)
page-map-pick-order = Make an order
page-map-no-streets = The streets cannot be shown. { $cause }
page-map-too-many-streets = { $count ->
    [one] Only { $count } street is shown. Zoom in to see the others.
   *[other] Only { $count } streets are shown. Zoom in to see the others.
}
page-map-streets-by = Streets: © OpenStreetMap contributors
