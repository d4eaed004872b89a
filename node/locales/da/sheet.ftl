sheet-heading = Tur for { $truck } { $weekday } den { $date }
sheet-no-bins = Intet at tømme.
sheet-summary = { $bins ->
    [one] { $bins } beholder, { $km } km, fra { $begin } til { $end }.
   *[other] { $bins } beholdere, { $km } km, fra { $begin } til { $end }.
}
sheet-planned = { $status ->
    [advice] Planlagt den { $date } kl. { $time }. Kun anbefaling: Tjenesten regner ikke med, at turen køres.
    [forecast] Planlagt den { $date } kl. { $time }. En prognose: Bilen får sine stop gennem sin gateway, når vagten begynder.
   *[binding] Planlagt den { $date } kl. { $time }.
}
sheet-clock = { $hour }:{ $minute }

sheet-stop = STOP
sheet-time = TID
sheet-bin = BEHOLDER
sheet-place = STED
sheet-waste = AFFALD
sheet-level = FYLDT
sheet-location = POSITION
sheet-done = TØMT
sheet-unload = aflæs
sheet-depot = på depotet
