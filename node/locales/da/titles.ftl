title-twin = { $title }, { $place }
title-numbered = { $kind } { $number }
title-all-districts = Hele byen
title-list-and-more = { $titles } og { $count } mere
title-quantity = { $number } { $unit }
title-boolean = { $value ->
    [true] ja
   *[false] nej
}
title-time = { $date } kl. { $time }
title-time-utc = { $date } kl. { $time } UTC
title-local-title = Titel på { $language }
title-local-description = Beskrivelse på { $language }
title-local-cause = Årsag på { $language }
title-local-event = Hændelse på { $language }
title-local-headline = Overskrift på { $language }
title-local-instruction = Anvisning på { $language }
