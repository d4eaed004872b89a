portal-data-title = Åbne data
portal-data-none = Kommunen har endnu ikke udgivet data.
portal-data-stale = Forældet
portal-data-catalog-links = Kataloget til andre portaler (DCAT-AP): { $turtle }, { $json_ld }
portal-data-stale-notice = Datasættet er forældet: Der er ikke kommet nye data som lovet.
portal-data-publisher = Udgiver
portal-data-licence = Licens
portal-data-contact = Kontakt
portal-data-interval = Nye data
portal-data-preview = Uddrag
portal-data-current-values = Aktuelle værdier
portal-data-current-count = { $current } af { $all }
portal-data-rows = Rækker: { $shown } af { $all }. Tider er i UTC.
portal-data-about-values = En værdi er udeladt, hvis den er for gammel eller tvivlsom. Kvaliteten viser hvorfor.
portal-data-about-daily-counts = Disse data vedrører personer og tæller derfor kun nye sager pr. døgn. Døgnets tal vises cirka 15 minutter efter midnat UTC. Distrikter med under fem er udeladt, og nogle gange de næstmindste.
portal-data-about-hourly-counts = Disse data vedrører personer og tæller derfor kun enheder i brug, én gang i timen. Hver optælling vises cirka 15 minutter senere. Distrikter med under fem er udeladt, og nogle gange de næstmindste.
portal-data-older-files = Hver måned og dag har sine egne filer, for eksempel { $month } og { $day }.
portal-data-incomplete-notice = Der kan mangle værdier i historikken. Det fremgår af de berørte filers navne, når du henter dem.
portal-data-query = I DuckDB
portal-data-all = Alle datasæt
portal-data-updated = Opdateret { $moment }
portal-data-published = Udgivet { $moment }
portal-data-every-days = { $count ->
    [one] Hver dag
   *[other] Hver { $count }. dag
}
portal-data-every-hours = { $count ->
    [one] Hver time
   *[other] Hver { $count }. time
}
portal-data-every-minutes = { $count ->
    [one] Hvert minut
   *[other] Hvert { $count }. minut
}
portal-data-file-too-large = Filen ville blive for stor. Prøv Parquet.
portal-data-current = Aktuel tilstand
portal-data-history = De seneste syv dage
portal-data-column-id = Distrikt og navn
portal-data-column-title = Titel
portal-data-column-time = Hvornår det blev målt
portal-data-column-value = Værdien, hvis den er et tal
portal-data-column-text = Andre værdier
portal-data-column-period = Det er den sidste værdi i en periode på så mange sekunder
portal-data-column-district = Distrikt
portal-data-column-start = Timens eller døgnets begyndelse
portal-data-column-count = Antal, rundet ned til nærmeste fem
portal-data-column-observed = Målt
portal-data-column-quality = Kvalitet
portal-data-column-doubt = Hvorfor den beregnede værdi er usikker
portal-data-column-latitude = Breddegrad
portal-data-column-longitude = Længdegrad
portal-catalog-title = Åbne data fra { $owner }
portal-catalog-description = Aktuelle værdier og historik fra byens systemer.
