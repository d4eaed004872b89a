### What people call twins, values and times, in notifications and on drivers' pages.

# $place is a street or a district.
title-twin = { $title }, { $place }
# Such as "Street lamp 12".
title-numbered = { $kind } { $number }
title-all-districts = Whole city
title-list-and-more = { $titles } and { $count } more
title-quantity = { $number } { $unit }
title-boolean = { $value ->
    [true] yes
   *[false] no
}
title-time = { $date } at { $time }
title-time-utc = { $date } at { $time } UTC

# The labels of what staff write in a local language other than Danish. $language is its own name.
title-local-title = Title in { $language }
title-local-description = Description in { $language }
title-local-cause = Cause in { $language }
title-local-event = Event in { $language }
title-local-headline = Headline in { $language }
title-local-instruction = Instruction in { $language }
