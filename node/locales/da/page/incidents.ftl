page-incidents-group-open = Åbne
page-incidents-group-closed = Afsluttede
page-incidents-none = Ingen hændelser
page-incidents-no-playbooks = Hændelser findes ud fra indsatsplaner, og byen har endnu ingen. Begynd med `kvarter incident playbook apply --examples`.
page-incidents-missing = Hændelsen findes ikke
page-incidents-not-running = Driftscentret kører ikke automatisk. Der oprettes ingen hændelser, og ingen tiltag udføres.
page-incidents-stage = { $stage ->
   *[1] Trin { $stage }: normal
    [2] Trin { $stage }: skærpet
    [3] Trin { $stage }: beredskab
    [4] Trin { $stage }: nødsituation
    [5] Trin { $stage }: krise
}
page-incidents-from-stage = fra trin { $stage }
page-incidents-set-stage = Skift trin
page-incidents-all-normal = Alle kvarterer er på trin 1.
page-incidents-led-by = Ledes af { $name }
page-incidents-no-lead = Ingen har ledelsen
page-incidents-take = Tag ledelsen
page-incidents-signs = { $alarms ->
    [one] { $alarms } alarm
   *[other] { $alarms } alarmer
}, { $reports ->
    [one] { $reports } henvendelse
   *[other] { $reports } henvendelser
}
page-incidents-devices = { $count ->
    [one] { $count } enhed
   *[other] { $count } enheder
}
page-incidents-within = inden for { $metres } m
page-incidents-in-districts = i de berørte kvarterer
page-incidents-doubted = Disse målere er tavse, fastlåste eller usandsynlige. Få nogen til at se efter:
page-incidents-close = Afslut hændelsen
page-incidents-close-question = Vil du afslutte hændelsen?
page-incidents-close-consequence = Den kan ikke genåbnes. Dens arbejdsordrer består.
page-incidents-on-close-warning = Gælder fortsat, indtil du aflyser det, eller det udløber
page-incidents-on-close-held = Ophører, og enhederne styres igen som normalt
page-incidents-on-close-waiting = Bliver ikke udført
page-incidents-effects-set = Sætter { $values }, indtil hændelsen afsluttes. Gælder for: { $devices }
page-incidents-effects-value = »{ $name }« til { $value }
page-incidents-effects-work = Opretter en arbejdsordre
page-incidents-effects-notify = Sender en besked til { $to }: { $text }
page-incidents-effects-notify-all = Sender en besked til alle modtagere af alarmer: { $text }
page-incidents-effects-task = En person gør dette og markerer det som udført.
page-incidents-report = Skriv rapporten med: `kvarter incident report { $number } --language da`
page-incidents-steps = Tiltag
page-incidents-need-person = { $count } kræver handling
page-incidents-approve = Godkend
page-incidents-tick-off = Udført
page-incidents-skip = Fravælg
page-incidents-stop = Ophæv
page-incidents-log = Log
page-incidents-add-note = Skriv et notat
page-incidents-note = Notat
page-incidents-review = Gennemse varsel
page-incidents-release = Udsend til borgerne
page-incidents-update = Opdatér
page-incidents-cancel = Aflys varsel
page-incidents-cancel-question = Vil du aflyse varslet?
page-incidents-cancel-consequence = Borgerne får besked om, at det ikke længere gælder.
page-incidents-hours = Gælder i timer
page-incidents-in-force = Gælder til { $time }
page-incidents-not-in-force = Gælder ikke længere
page-incidents-sender-hint = En adresse i kommunens eget domæne, uden mellemrum og kommaer.
