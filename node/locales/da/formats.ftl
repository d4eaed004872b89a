language-name = Dansk
language-is-local = false
format-locale = { "da-DK" }
format-decimal-separator = { "," }
format-group-separator = { "." }
format-weekday = { $weekday ->
    [1] mandag
    [2] tirsdag
    [3] onsdag
    [4] torsdag
    [5] fredag
    [6] lørdag
   *[7] søndag
}
format-month-name = { $month ->
    [1] januar
    [2] februar
    [3] marts
    [4] april
    [5] maj
    [6] juni
    [7] juli
    [8] august
    [9] september
    [10] oktober
    [11] november
   *[12] december
}
format-month = { format-month-name } { $year }
format-date = { $day }. { format-month-name } { $year }
format-time = { $hour }.{ $minute }
