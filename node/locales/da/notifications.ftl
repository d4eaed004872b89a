notification-alarm = { $event ->
   *[raised] Alarm ({ $severity }): { $summary }
    [escalated] Alarm ikke kvitteret ({ $severity }): { $summary }
    [changed] Alarm ændret ({ $severity }): { $summary }
    [cleared] Alarm ophørt: { $summary }
}
notification-incident = { $event ->
   *[raised] Hændelse ({ $severity }): { $summary }
    [escalated] Hændelse uden leder ({ $severity }): { $summary }
    [changed] Hændelse ændret ({ $severity }): { $summary }
    [cleared] Hændelse ovre: { $summary }
}
notification-message = { $event ->
   *[raised] Besked: { $summary }
    [cleared] Ikke længere aktuel: { $summary }
}
notification-work-order = { $event ->
    [raised] Ny arbejdsordre: { $summary }
   *[changed] Arbejdsordre ændret: { $summary }
    [cleared] Arbejdsordre givet til andre eller fjernet: { $summary }
}
notification-work-order-closed = Arbejdsordre afsluttet ({ $status }): { $summary }
notification-severity = { $severity ->
    [informational] til orientering
    [low] lav
   *[medium] middel
    [high] høj
    [critical] kritisk
}
notification-summary = { $problem } – { $source }
notification-line = { $summary }: { $detail }
notification-quote = »{ $words }«
notification-no-task = Ingen beskrivelse
notification-gateway = gatewayen »{ $name }«
notification-receiver = modtageren »{ $name }«
notification-test = Dette er en test fra { $host }. Der er intet galt.
notification-outage = Klyngen svarer ikke afsenderen på { $host }, så alarmerne kan ikke læses

notification-subject = { $count ->
    [one] { $headline } (og { $count } ændring mere)
   *[other] { $headline } (og { $count } ændringer mere)
}
notification-more = { $count ->
    [one] Og { $count } ændring mere
   *[other] Og { $count } ændringer mere
}

notification-outage-cause = Årsag: { $error }
notification-members = { $count ->
    [one] { $count } berørt enhed: { $titles }
   *[other] { $count } berørte enheder: { $titles }
}
notification-related = { $event ->
   *[raised] Andre alarmer med samme årsag ({ $count }): { $alarms }
    [cleared] Stadig aktive, og sendes hvis de varer ved ({ $count }): { $alarms }
}
notification-district = Kvarter: { $district }
notification-fallback = Denne alarm sendes til alle modtagere, fordi ingen fungerende modtager har ansvaret for den.
notification-last-reading = Seneste måling: { $time }
notification-since = Siden den { $time }
notification-period = Fra den { $begin } til den { $end }
notification-ordered = Bestilt den { $time }
notification-due = Frist: { $time }
notification-location = Position: { $location }
notification-inaccessible = Holdet kunne ikke komme til
