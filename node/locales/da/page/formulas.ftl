page-formulas-new = Ny formel
page-formulas-none = Ingen formler endnu
page-formulas-none-hint = En formel beregner en værdi eller en alarm ud fra andre værdier, for eksempel det samlede forbrug på en bygnings målere.
page-formulas-not-found = Formlen findes ikke, eller du må ikke se den.
page-formulas-problem = Formlen får ingen nye resultater:
page-formulas-remove-question = Fjern { $title }?
page-formulas-remove-consequence = Dens resultater og alarmer forsvinder. De målinger, som den bruger, bevares.
page-formulas-released = Frigivet
page-formulas-release = Frigiv
page-formulas-release-question = Frigiv { $title }?
page-formulas-release-consequence = Alle, der må læse en enhed, kan så læse dens resultat uden at have ret til at læse de værdier, der indgår. En sum af færre end fem husstande har ingen værdi.
page-formulas-end-release = Ophæv frigivelsen
page-formulas-edit-ends-release = Formlen er frigivet. Enhver ændring ud over en ny titel ophæver frigivelsen.

page-formulas-examples = Begynd med et eksempel
page-formulas-example-cooling = Afkøling
page-formulas-example-heatUse = Varmeforbrug
page-formulas-example-heatPerArea = Varmeforbrug pr. m²
page-formulas-example-loss = Vandtab i en zone
page-formulas-example-noFlow = Pumpe uden flow
page-formulas-example-unused = Intet forbrug i 24 timer
page-formulas-name-hint = Navnet har kun bogstaver fra A til Z, cifre og _. Andre formler og eksporter bruger det.
page-formulas-name-taken = En anden formel har dette navn.
page-formulas-for-kind = Alle af en type
page-formulas-for-device = Én enhed
page-formulas-device-hint = For eksempel nord/zone. Skriv et nyt navn til en sum, der ikke hører til nogen enhed.
page-formulas-not-device = Skriv distriktet og enheden, for eksempel nord/zone.
page-formulas-text = Formel
page-formulas-unit = Måleenhed
page-formulas-unit-hint = Følger af formlen
page-formulas-alarm = Alarm, mens den er sand
page-formulas-no-alarm = Ingen alarm
page-formulas-syntax = Sådan skriver du en formel
page-formulas-syntax-arithmetic = Regning
page-formulas-syntax-conditions = Betingelser
page-formulas-syntax-values = En værdi fra enheden, fra en enhed, som den henviser til, eller fra en navngiven enhed
page-formulas-syntax-use = En tællers stigning i hver time eller i et tidsrum
page-formulas-syntax-windows = Tidsrum efter målingernes tidspunkter
page-formulas-syntax-totals = Et samlet tal for flere enheder. Alt efter typen kan udelades.
page-formulas-syntax-units = Et tal med en måleenhed
page-formulas-attributes = Denne types værdier

page-formulas-preview = Forhåndsvisning
page-formulas-preview-hint = Vælg enhederne, og skriv en formel for at se dens resultater.
page-formulas-empty-selection = Ingen enhed passer til { $labels }. Kontrollér stavningen samt store og små bogstaver.
page-formulas-preview-mistake = Ret formlen for at se dens resultater.
page-formulas-result-condition = Ja eller nej
page-formulas-result-number = Et tal
page-formulas-result-number-in = Et tal i { $unit }
page-formulas-result-amount = En mængde for hver time
page-formulas-result-amount-in = { $unit } for hver time
page-formulas-raised = I denne uge ville alarmen være udløst { $times } (kontrolleret: { $devices }).
page-formulas-became-true = I denne uge blev den sand { $times } (kontrolleret: { $devices }).
page-formulas-times = { $count ->
    [one] én gang
   *[other] { $count } gange
}

page-formulas-no-value = Ingen værdi
page-formulas-left-out = { $count } udeladt
page-formulas-in-hour = i timen indtil { $time }
page-formulas-hourly-heading = { $attribute }, i timen før
