page-gains-against = Skøn i forhold til { $baseline }
page-gains-roughly-against = Groft skøn, ikke medregnet, i forhold til { $baseline }
page-gains-of-all-services = { $all ->
    [one] Skøn for { $all } tjeneste
   *[other] Skøn for { $all } tjenester
}
page-gains-of-some-services = Skøn for { $count } af { $all } tjenester
page-gains-today = { $title } i dag
page-gains-estimated = { $title } (skøn)
page-gains-roughly-estimated = { $title } (groft skøn)
page-gains-saved-money = Sparede penge
page-gains-saved-co2 = Sparet CO₂
page-gains-gain = Gevinst
page-gains-possible = Mulig gevinst
page-gains-possibly = Ikke medregnet: Anbefalingerne ville have givet { $gain }
page-gains-not-counted-money = Ingen af dagens gevinster har en pris
page-gains-not-counted-co2 = Ingen tjeneste har opgjort CO₂ i dag
page-gains-partly-unpriced = Der var ingen kendt pris for { $amount }.
page-gains-retired = { $district } (tjenesten er nedlagt)
page-gains-nothing = Der er ikke opgjort nogen gevinst i perioden.
page-gains-no-baseline = Den har ingen reference og opgør derfor ingen gevinst.
page-gains-method = Metode
page-gains-period = Periode
page-gains-span-hour = I dag
page-gains-span-day = Måned
page-gains-span-month = 12 måneder
page-gains-earlier = Forrige måned
page-gains-later = Næste måned
page-gains-earlier-year = Forrige år
page-gains-later-year = Næste år
page-gains-until-now = Indtil nu
page-gains-as-table = Som tabel
page-gains-metrics = Aktuelle nøgletal
page-gains-by-district = Pr. distrikt
page-gains-history-begins = Tallene begynder { $day }.
page-gains-incomplete = Historikken er ufuldstændig, så der kan mangle gevinster
page-gains-too-many = { $count ->
    [one] Gevinsterne ligger i historikken for { $count } tjeneste, og det tager flere minutter at læse den.
   *[other] Gevinsterne ligger i historikken for { $count } tjenester, og det tager flere minutter at læse den.
}
page-gains-add-up = Læg dem sammen
page-gains-without-retired = Hvis en tjeneste er nedlagt, er dens gevinster ikke medregnet.
page-gains-find-retired = Søg efter dem i historikken
page-gains-total = I alt
page-gains-all-estimates = Disse gevinster er skøn: Hver tjeneste beregner, hvad dens reference ville have gjort. Et tab er negativt.
