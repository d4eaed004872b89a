trial-title = { $service } i { $district }
trial-kicker = Det har et forsøg målt
trial-kicker-unfinished = Et uafsluttet forsøg
trial-measured = målt
trial-without-result = intet resultat
trial-verdict-gain = Forsøget viste en besparelse.
trial-verdict-loss = Forsøget viste et tab.
trial-verdict-no-difference = Der blev ikke påvist nogen forskel.
trial-verdict-too-few-pairs = For få blokke kunne måles til at sige noget.
trial-verdict-stopped = Forsøget blev standset før tid og har intet resultat.
trial-verdict-none = Forsøget har endnu intet resultat.
trial-progress = Tjenesten sammenlignes med { $baseline }. { $done } af { $total } blokke er afsluttet.
trial-single-blocks = Enkelte blokke beviser intet: Forbruget svinger også med vejret og fra dag til dag. Læs ikke en besparelse ud af søjlerne.
trial-saved = Sammenlignet med { $baseline } sparede tjenesten { $amount } om dagen.
trial-lost = Sammenlignet med { $baseline } brugte tjenesten { $amount } mere om dagen.
trial-undecided = Sammenlignet med { $baseline } kan besparelsen være alt fra { $range } om dagen.
trial-share = Det er { $percent } % af, hvad den hidtidige styring brugte.
trial-whole = I samme takt ville { $days } dage med tjenesten spare { $amount } i alt (95 %-interval: { $range }).
trial-whole-money = I samme takt ville { $days } dage med tjenesten spare i alt { $amount } (95 %-interval: { $range }) og { $money } (95 %-interval: { $money_range }).
trial-whole-loss = I samme takt ville { $days } dage med tjenesten give et tab på { $amount } i alt (95 %-interval: { $range }).
trial-whole-loss-money = I samme takt ville { $days } dage med tjenesten give et tab på i alt { $amount } (95 %-interval: { $range }) og { $money } (95 %-interval: { $money_range }).
trial-without-money = Beløb mangler, da for få par havde priser.
trial-without-co2 = CO₂ mangler, da for få par havde tal for det.
trial-faulty-meters = Målere, der ikke kunne måle alle døgn: { $meters } ({ $count } i alt).
trial-stopped-before = Tidligere forsøg med denne tjeneste blev standset uden resultat: { $trials }. Begynder man forfra, indtil tallene ser gode ud, overvurderes besparelsen.
trial-not-shown = Ingen forskel påvist
trial-doubt-energy = For energi blev der ikke påvist nogen forskel: Intervallet omfatter nul. At flytte forbrug til billigere timer kan ændre udgiften uden at ændre energiforbruget.
trial-doubt-money = For penge blev der ikke påvist nogen forskel: Intervallet omfatter nul. Beløbet afhænger også af priserne, som svinger, så det kræver et længere forsøg end energi.
trial-doubt-co2 = For CO₂ blev der ikke påvist nogen forskel: Intervallet omfatter nul. Udledningen afhænger også af, hvordan strømmen blev fremstillet, og det svinger.
trial-energy = Sparet energi pr. dag
trial-money = Sparede penge pr. dag
trial-co2 = Sparet CO₂ pr. dag
trial-range = { $low } til { $high } { $unit }
trial-interval = 95 %-interval: { $range }
trial-how-sure = Hvor sikkert er det?
trial-certainty = Forbruget svinger fra dag til dag, så den sande besparelse kendes kun som et interval: { $range } om dagen. Sådan et interval rummer sandheden i 95 af 100 forsøg.
trial-sure = Dette omfatter ikke nul, så forskellen skyldes næppe tilfældigheder.
trial-unsure = Dette omfatter nul, så forskellen kan skyldes tilfældigheder. Det beviser ikke, at tjenesten intet sparer.
trial-season = Resultatet gælder for forsøgets årstid.
trial-how-measured = Hvordan blev det målt?
trial-span = Forsøget dækker { $first } til { $last }.
trial-method = Tjenesten og den hidtidige styring skiftes i blokke på { $days ->
    [one] { $days } døgn
   *[other] { $days } døgn
} i en rækkefølge, der er bestemt ved lodtrækning. Målerne tæller energiforbruget. Planen lå fast før starten.
trial-settling = { $days ->
    [one] Det første døgn i hver blok måles ikke, så skiftet kan falde til ro.
   *[other] De første { $days } døgn i hver blok måles ikke, så skiftet kan falde til ro.
}
trial-pairs = Resultatet bygger på { $used } af { $total } par af blokke.
trial-pairs-too-few = { $used } af { $total } par af blokke kunne bruges, og det er for få til et resultat.
trial-meters = Målerne: { $meters }.
trial-meters-and-more = Målerne: { $meters } og { $more } mere.
trial-meters-of-kind = { $kind } (alle i distriktet)
trial-adjusted = Det er korrigeret for { $covariates }.
trial-covariate-temperature = udetemperaturen
trial-covariate-sunshine = solskin
trial-covariate-night-length = nattens længde
trial-covariate-working-days = hverdage
trial-covariate-price = elprisen
trial-what-else = Hvad ændrede sig ellers?
trial-side-effect = I gennemsnit
trial-previous-control = Hidtidig styring
trial-service = Tjeneste
trial-no-marks = Ingen blok er markeret for en operatørs indstilling, en hændelse, målerfejl, en pause i tjenesten eller en ændring af den hidtidige styring.
trial-failures-stay = Dage og nætter med fejl på sensorer eller andet udstyr indgår i resultatet, fordi byen også vil have dem fremover.
trial-mark-operator = { $count ->
    [one] I { $count } blok gik en operatørs indstilling forud; sådanne blokke indgår i resultatet.
   *[other] I { $count } blokke gik en operatørs indstilling forud; sådanne blokke indgår i resultatet.
}
trial-mark-incident = { $count ->
    [one] I { $count } blok gik en hændelse forud; sådanne blokke indgår i resultatet.
   *[other] I { $count } blokke gik en hændelse forud; sådanne blokke indgår i resultatet.
}
trial-mark-released = { $count ->
    [one] I { $count } blok kørte nogle enheder på deres egen styring, hvilket hører til normal drift.
   *[other] I { $count } blokke kørte nogle enheder på deres egen styring, hvilket hører til normal drift.
}
trial-mark-fewer-meters = { $count ->
    [one] I { $count } blok var nogle målere defekte; de øvrige måler sådanne par.
   *[other] I { $count } blokke var nogle målere defekte; de øvrige måler sådanne par.
}
trial-mark-no-data = { $count ->
    [one] I { $count } blok var der lange huller i målingerne, eller de manglede eller var forkerte.
   *[other] I { $count } blokke var der lange huller i målingerne, eller de manglede eller var forkerte.
}
trial-mark-not-automatic = { $count ->
    [one] I { $count } blok var tjenesten ikke automatisk.
   *[other] I { $count } blokke var tjenesten ikke automatisk.
}
trial-mark-baseline-changed = { $count ->
    [one] I { $count } blok havde den hidtidige styring andre indstillinger.
   *[other] I { $count } blokke havde den hidtidige styring andre indstillinger.
}
trial-mark-other-devices = { $count ->
    [one] I { $count } blok blev en enhed taget ud af drift, sat i drift igen eller undtaget.
   *[other] I { $count } blokke blev en enhed taget ud af drift, sat i drift igen eller undtaget.
}
trial-mark-unlit = { $count ->
    [one] I { $count } blok var der lamper, som ikke lyste, og det er ingen besparelse.
   *[other] I { $count } blokke var der lamper, som ikke lyste, og det er ingen besparelse.
}
trial-mark-interrupted = { $count ->
    [one] I { $count } blok kørte tjenesten ikke i flere timer.
   *[other] I { $count } blokke kørte tjenesten ikke i flere timer.
}
trial-same-blocks = { $count ->
    [one] Disse forstyrrelser lå i samme blok.
   *[other] Disse forstyrrelser lå i de samme { $count } blokke.
}
trial-shared-blocks = Nogle af disse forstyrrelser lå i de samme blokke, så { $count } blokke var forstyrret i alt.
trial-pairs-left-out = { $count ->
    [one] Derfor er { $count } par udeladt.
   *[other] Derfor er { $count } par udeladt.
}
trial-own-estimate = Tjenestens eget skøn for dens blokke var { $amount } om dagen.
trial-measurement-counts = Det er uden for det målte interval; det er målingen, der gælder.
trial-plot-interval = Besparelse pr. dag med 95 %-interval ({ $unit })
trial-plot-blocks = Forbrug pr. dag i hver blok ({ $unit })
trial-plot-disturbed = * Forstyrret
trial-plot-left-out = Bleg: parret er udeladt
trial-plot-no-data = × Ingen brugbare data
trial-source = Lavet med Kvarter ud fra posten { $name }, som rummer planen og alle blokke.
