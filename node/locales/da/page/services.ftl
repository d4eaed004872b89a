page-services-service = Tjeneste
page-services-stopped = Kører ikke
page-services-failed = { $count ->
    [one] Tjenesten er fejlet i { $count } distrikt.
   *[other] Tjenesten er fejlet i { $count } distrikter.
}
page-services-retired = Nedlagt
page-services-leaves-alone = { $service } hverken bruger eller styrer denne enhed nu.
page-services-no-services = Her kører ingen tjeneste.
page-services-mode = Driftsform
page-services-mode-share = { $mode } i { $count } af { $all }
page-services-confirm-mode = Skal { $names } sættes til »{ $mode }« i { $where }?
page-services-whole-city = hele byen
page-services-district-count = { $count ->
    [one] { $count } distrikt
   *[other] { $count } distrikter
}
page-services-partly-changed = { $count } af { $all } blev ændret.
page-services-fault-missing = Værdien mangler:
page-services-fault-stale = Værdien er ældre end { $age }:
page-services-fault-uncertain = Værdien er fastlåst eller usandsynlig:
page-services-fault-outOfRange = Værdien er uden for måleområdet:
page-services-refused = Klyngen har afvist nogle af tjenestens anmodninger.
page-services-quoted = »{ $title }«
page-services-and-more = og { $count } mere
page-services-ready = Har de nødvendige input
page-services-not-ready = { $count ->
    [one] Mangler { $count } nødvendigt input
   *[other] Mangler { $count } nødvendige input
}
page-services-no-inputs = Den har ingen angivne input.
page-services-required = nødvendigt
page-services-optional = valgfrit
page-services-trusted = { $count } af { $all }
page-services-none-registered = Ingen registreret
page-services-without = Uden det:
page-services-other-inputs = { $count ->
    [one] { $count } valgfrit input leveres ikke
   *[other] { $count } valgfrie input leveres ikke
}
page-services-checked-only = Kun en del af enhederne er kontrolleret. Vælg et distrikt, eller kør `kvarter service check`.
page-services-no-settings = Den har ingen andre indstillinger.
page-services-by-default = Standard
page-services-from-town = Fra byen
page-services-also-for-town = Distrikter, der kommer til senere, får også denne værdi.
page-services-not-set = Ikke sat
page-services-set-by = Sat af { $who }
page-services-differs = Varierer
page-services-range = { $low } til { $high }
page-services-at-least = mindst { $low }
page-services-at-most = højst { $high }
page-services-change = Ret
page-services-reset = Nulstil
page-services-value-for = Værdi i { $where }
page-services-without-uncertain = { $count ->
    [one] { $text } (uden { $count } usikkert distrikt)
   *[other] { $text } (uden { $count } usikre distrikter)
}
