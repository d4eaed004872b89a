report-title = Byens gevinster i { $month }
report-kicker = Månedsrapport om byens tjenester
report-kicker-year = Årsrapport om byens tjenester

report-money-saved = Sparede penge
report-co2-saved = Sparet CO₂
report-days-with-data = Dage med data
report-share-of-days = { $days } af { $total }
report-in-month = i måneden
report-in-year = i året
report-so-far = indtil nu
report-not-counted = ikke opgjort
report-estimate = skøn
report-estimated-loss = skøn; et tab
report-with-assumed-prices = { $remark }, med antagne priser
report-all-estimates = Disse tal er skøn.
report-baselines = Hver tjeneste holdes op mod et sammenligningsgrundlag: den regel, byen ellers ville bruge. Grundlagets resultat er beregnet, ikke målt.
report-scope = { $count ->
    [1] Rapporten dækker distriktet { $name }.
   *[other] Rapporten dækker { $count } distrikter.
}
report-incomplete = Perioden er ikke afsluttet: Tallene går til den { $date } kl. { $time }.
report-history-begins = Tallene begynder den { $date }. Tidligere dage er ikke registreret eller er slettet.
report-history-lacks = En del af historikken kunne ikke læses, så gevinster kan mangle eller stå på en senere dag.

report-measured = Det har forsøg målt
report-measured-lead = Et forsøg skifter mellem en tjeneste og den hidtidige styring og sammenligner, hvad målerne tæller. Resultatet gælder hele forsøget, ikke denne periode, og lægges aldrig sammen med skønnene. Mens den hidtidige styring kører, opgør tjenesten ingen gevinst.

report-achieved = Det har tjenesterne opnået, skønnet
report-no-gain = Ingen tjeneste har opgjort en gevinst.
report-possible = Det kunne også være opnået
report-possible-lead = Disse tjenester rådgav kun, i nogle distrikter eller på nogle dage. Havde de styret, ville de have opnået følgende.
report-not-in-totals = Intet af det indgår i tallene ovenfor.
report-total-achieved = I alt, skønnet
report-total-possible = Ikke opnået, skønnet
report-service = Tjeneste
report-district = Distrikt
report-gain = Gevinst
report-co2 = CO₂
report-money = Beløb
report-estimate-of-advice = skøn, kun rådgivning
report-compared-with = Sammenlignet med { $baseline }.
report-compared-with-several = Sammenlignet med flere grundlag, alt efter distrikt og dag.
report-districts = Distrikter
report-days = Dage
report-baseline = Sammenlignet med
report-from-to = { $first } til { $last }
report-district-count = { $count } distrikter
report-rough-services = Grove skøn, ikke medregnet
report-rough-estimate = groft skøn
report-rough = Dette skøn er groft: Det kan ligge langt fra sandheden og indgår ikke i nogen sum.
report-did-worse = Tjenesten klarede sig dårligere.
report-prices-unknown = Der er ikke opgjort et beløb, da elpriserne var ukendte.
report-without-price = Der er ikke opgjort et beløb, da denne gevinst ikke har en pris.
report-price-assumed = For { $amount } var prisen ukendt. Her regner rapporten med { $price } pr. { $unit } i stedet.
report-left-out = Beløbet omfatter ikke { $amount } fra dage uden kendt pris.
report-plot = { $gain } pr. dag
report-plot-with-unit = { $gain } pr. dag ({ $unit })
report-plot-months = { $gain } pr. måned
report-plot-months-with-unit = { $gain } pr. måned ({ $unit })
report-plot-month = { $month ->
    [1] jan.
    [2] feb.
    [3] mar.
    [4] apr.
    [5] maj
    [6] jun.
    [7] jul.
    [8] aug.
    [9] sep.
    [10] okt.
    [11] nov.
   *[12] dec.
}
report-plot-days = { $total ->
    [one] Data for { $days } af { $total } dag
   *[other] Data for { $days } af { $total } dage
}
report-plot-gaps = Grå: ingen data
report-no-data = ingen data
report-other-districts = { $count } andre distrikter
report-days-at-least = mindst { $days }
report-method = Metode: { $description }
report-method-in-english = Metode (på engelsk):

report-currency = { $code ->
    [DKK] kr.
   *[other] { $code }
}
report-hours = timer
report-hour = time
report-unit = enhed

report-indicators = Byens nøgletal
report-indicators-without-data = { $count ->
    [one] { $count } nøgletal havde ingen data i denne periode.
   *[other] { $count } nøgletal havde ingen data i denne periode.
}
report-indicator-marked = { $count ->
    [one] Tælleren blev nulstillet eller sprang på { $count } dag. Den ukendte del indgår ikke i summen.
   *[other] Tælleren blev nulstillet eller sprang på { $count } dage. Den ukendte del indgår ikke i summen.
}
report-indicators-lead = Datadækning er den del af perioden og af sensorerne, der havde gyldige data. Summer dækker kun den tid, hvor nøgletallene blev opgjort, og bruger ingen antagne priser, så de kan afvige fra gevinsterne ovenfor. Besparelser er opgjort i forhold til de sammenligningsgrundlag, der er nævnt dér.
report-value = Værdi
report-completeness = Datadækning
report-total = i alt
report-mean = gennemsnit

report-absences = Tjenester uden gevinst
report-absence-only-advised = Rådgav kun og styrede ikke noget
report-absence-unchanged = Hidtil uden forskel fra sammenligningsgrundlaget, eller slået fra
report-absence-no-data = Ingen data i denne periode
report-absence-no-baseline = Intet sammenligningsgrundlag, så der opgøres ingen gevinst
report-absence-not-running = Ikke i brug
report-notes = Om tallene
report-note-losses = Tab er negative og trukket fra. Hver tjeneste er skønnet for sig, uden dens virkning på de andre.
report-note-not-counted = Beløb og CO₂ opgøres kun, når en pris eller en emissionsfaktor er kendt; “{ $sign }” betyder ikke opgjort.
report-central-rate = Beløb er opgjort i euro og omregnet med kronens centralkurs i ERM II: 1 EUR = { $rate } { $code }.
report-chosen-rate = Beløb er opgjort i euro og omregnet med en kurs, der er valgt til denne rapport: 1 EUR = { $rate } { $code }.
report-note-days = En dag har data, hvis en tjeneste modtog målinger eller opgjorde en gevinst. Manglende dage er ikke udfyldt.
report-note-made = Lavet med Kvarter den { $date } i tidszonen { $zone }. CSV-filen har alle distrikter og dage.

report-csv-day = dato
report-csv-service = tjeneste
report-csv-district = distrikt
report-csv-measure = måltal
report-csv-unit = enhed
report-csv-gain = skønnet gevinst
report-csv-money = skønnet beløb ({ $code })
report-csv-co2 = skønnet CO2 (kg)
report-csv-possible-gain = mulig gevinst
report-csv-possible-money = muligt beløb ({ $code })
report-csv-possible-co2 = mulig CO2 (kg)
report-csv-price = antaget pris ({ $code })
report-csv-baseline = sammenlignet med
report-csv-rough-gain = groft skønnet gevinst
report-csv-rough-money = groft skønnet beløb ({ $code })
report-csv-rough-co2 = groft skønnet CO2 (kg)
report-csv-rough-possible-gain = groft skønnet mulig gevinst
report-csv-name = navn
report-csv-indicator = nøgletal
report-csv-standard = standard
report-csv-summary = opgørelse
report-csv-value = værdi
report-csv-completeness = datadækning for måneden (%)
report-csv-year-completeness = datadækning for året (%)
