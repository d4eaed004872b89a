page-map-map-label = Kort over byen. Listen over enheder har samme indhold.
page-map-zoom-in = Zoom ind
page-map-zoom-out = Zoom ud
page-map-out-of-contact = { $count } uden kontakt
page-map-legend-title = Signaturforklaring
page-map-result = Resultat, der vises på kortet
page-map-no-result = Vis en formel…
page-map-legend-lamps = Lamper, efter lysstyrke
page-map-legend-buses = Busser, med linje
page-map-legend-lines = Ruter
page-map-legend-bins = Beholdere, efter fyldning
page-map-legend-unknown-bins = Beholdere uden kontakt eller måling
page-map-legend-signals = Signaler, med den grønne fase
page-map-legend-flowing = Glidende
page-map-legend-slow = Langsom
page-map-legend-jam = Kø
page-map-legend-free-bay = Ledig bås
page-map-legend-garages = P-huse, med ledige pladser
page-map-legend-mains = Ledninger (omtrentlige)
page-map-legend-alarm = Alarm
page-map-legend-serious-alarm = Alvorlig alarm
page-map-zoom-for-details = Zoom ind for at se mere om: { $kinds }
page-map-pick-begin = Vælg til en ordre
page-map-pick-street = Vej
page-map-pick-devices = Enheder
page-map-pick-click-street = Klik på en vej.
page-map-pick-click-devices = Klik på hver enhed.
page-map-pick-no-street = Denne enhed har ingen vej. Vælg den under Enheder.
page-map-pick-more-than = mere end { $count } enheder
page-map-pick-is-full = (der kan ikke vælges flere)
page-map-pick-order = Opret en ordre
page-map-no-streets = Gaderne kan ikke vises. { $cause }
page-map-too-many-streets = { $count ->
    [one] Kun { $count } gade vises. Zoom ind for at se de andre.
   *[other] Kun { $count } gader vises. Zoom ind for at se de andre.
}
page-map-streets-by = Gader: © OpenStreetMaps bidragydere
