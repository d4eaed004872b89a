page-view-today = I dag
page-view-incidents = Hændelser
page-view-alarms = Alarmer
page-view-work = Opgaver
page-view-orders = Ordrer
page-view-schedules = Tidsplaner
page-view-ideas = Forslag og afstemninger
page-view-reports = Henvendelser
page-view-devices = Enheder
page-view-buildings = Bygninger
page-view-formulas = Formler
page-view-systems = Systemer
page-view-services = Tjenester
page-view-cluster = Klynge
page-view-connectors = Konnektorer
page-view-roles = Roller
page-view-wall = Storskærm
page-search-hint = Navn, titel eller vej
page-close = Luk
page-open-access = Åben for alle certifikater
page-open-access-hint = Alle klienter med et certifikat fra denne klynge er administratorer. Giv hver klient de roller, den har brug for, og kør derefter:
page-simulated-hint = Enhederne melder, hvad der er simuleret eller optaget. Alder regnes efter deres ur.
page-state-normal = Normal
page-state-warning = Advarsel
page-state-alarm = Alarm
page-state-noContact = Ingen kontakt
page-state-outOfService = Ude af drift
page-state-silentHours = Tavse timer
page-state-neverReported = Aldrig meldt
page-state-gone = Nedlagt
page-devices-count = { $count ->
    [one] { $count } enhed
   *[other] { $count } enheder
}
page-more = { $count } flere
page-loading = Henter…
page-no-alarms = Intet kræver opmærksomhed.
page-alarm-state-escalated = Eskaleret
page-alarm-state-active = Ny
page-note = Note
page-state = Tilstand
page-name = Navn
page-kind = Type
page-district = Distrikt
page-value = Værdi
page-any = Alle
page-label = Mærke
page-no-devices = Ingen enhed passer.
page-title = Titel
page-remove-named = Fjern { $title }
page-remove = Fjern
page-actions = Handlinger
page-only-first = { $count ->
    [one] Kun den første vises.
   *[other] Kun de første { $count } vises.
}
page-row-count = { $count ->
    [one] { $count } række
   *[other] { $count } rækker
}
page-not-rows = ufuldstændige rækker
page-shape-points = Position
page-shape-line = Linje
page-shape-area = Område
page-point-count = { $count ->
    [one] { $count } punkt
   *[other] { $count } punkter
}
page-why = Hvorfor?
page-with-end = { $state } til { $time }
page-until = til { $time }
page-out-of-range = uden for området
page-uncertain = usikker
page-uncertain-hint = Fastlåst, usandsynlig, ikke længere bekræftet eller afledt af en sådan værdi. Tjenesterne bruger den ikke.
page-set = Sæt
page-send = Send
page-details = Detaljer
page-receipt-COMMAND_STATE_ACCEPTED = Modtaget
page-receipt-COMMAND_STATE_DELIVERED = Afleveret
page-receipt-COMMAND_STATE_SUCCEEDED = Udført
page-receipt-COMMAND_STATE_FAILED = Mislykket
page-receipt-COMMAND_STATE_EXPIRED = For sent
page-receipt-COMMAND_STATE_CANCELLED = Annulleret
page-none = Ingen
page-yes = ja
page-no = nej
page-cancel = Annuller
page-unknown-outcome = Der kom intet svar. Det kan have virket: se efter, før du gentager det.
page-all-districts = Hele byen
page-time-ago = for { $time } siden
page-time-from-now = om { $time }
