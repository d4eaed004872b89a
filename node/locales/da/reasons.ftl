reason-advice = Kun anbefaling: { $sentence }
reason-released = Tjenesten udelod den af sin seneste beslutning på grund af en reparation, en undtagelse, et svigtende input eller ignorerede ordrer.
reason-out-of-service = Den er ude af drift, så tjenesterne udelader den.
reason-overridden-on-site = Den er overstyret på stedet.
reason-exempt = Den er undtaget fra tjenesten { $service }.
reason-inactive = Tjenesten { $service } er slået fra eller kører ikke, så den beslutter intet.
reason-not-handed-back = Den beholder sin sidste ordre, da gatewayen ikke kan give besked om, at ordren er ophørt.
reason-time-on-day = { $time } den { $day }/{ $month }

reason-setting-amount = { $attribute } { $amount }
reason-setting-choice = { $attribute } ({ $choice })
reason-setting-true = { $attribute } (ja)
reason-setting-false = { $attribute } (nej)

reason-from-own-service = { $setting } er den seneste værdi, som tjenesten har sat.
reason-from-service = { $setting } er sat af tjenesten { $service }.
reason-from-interlock = { $setting } er gennemtvunget af en sikkerhedsspærring.
reason-from-pace = { $setting } gælder indtil videre, da værdien ikke må ændres hurtigere.
reason-from-bound = { $setting } er en grænse, der er sat for den.
reason-from-emergency = { $setting } er sat af en nødordre.
reason-from-operator = { $setting } er sat af en operatør.
reason-from-named-schedule = { $setting } er sat af tidsplanen { $schedule }.
reason-from-schedule = { $setting } er sat af en tidsplan.
reason-from-client = { $setting } er sat af en klient via API'et.
reason-from-leftover = { $setting } bliver stående, indtil den sikre tilstand gælder.
reason-from-safe-state = { $setting } er dens sikre tilstand.

reason-doubt-stale = Værdien er afledt af `{ $input }`, hvis måling er for gammel.
reason-doubt-uncertain = Værdien er afledt af `{ $input }`, hvis måling er usikker.
reason-doubt-range = Værdien er afledt af `{ $input }`, hvis måling er uden for det gyldige område.
reason-doubt-not-computed = Tjenesten kan ikke beregne værdien ud fra pålidelige målinger lige nu.
reason-doubt-no-data = Tjenesten mangler pålidelige data til værdien.
reason-doubt-out-of-service = Værdien opdateres ikke, mens enheden er ude af drift.
reason-doubt-exempt = Værdien opdateres ikke, mens enheden er undtaget fra tjenesten.
reason-doubt-inactive = Værdien opdateres ikke, mens tjenesten er slået fra eller ikke kører.
