### How this language writes numbers, dates and times.

# The language's own name, in the menu of languages.
language-name = English
# Write true, untranslated, in the one language that staff write beside English. Without any, that is Danish.
language-is-local = false
# The locale by which the browser writes the page's numbers and dates. Without it, that is the name of the directory.
format-locale = { "en-GB" }
format-decimal-separator = { "." }
format-group-separator = { "," }
# 1 is Monday.
format-weekday = { $weekday ->
    [1] Monday
    [2] Tuesday
    [3] Wednesday
    [4] Thursday
    [5] Friday
    [6] Saturday
   *[7] Sunday
}
format-month-name = { $month ->
    [1] January
    [2] February
    [3] March
    [4] April
    [5] May
    [6] June
    [7] July
    [8] August
    [9] September
    [10] October
    [11] November
   *[12] December
}
format-month = { format-month-name } { $year }
format-date = { $day } { format-month-name } { $year }
format-time = { $hour }:{ $minute }
