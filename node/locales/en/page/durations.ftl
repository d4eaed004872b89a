### Lengths of time, as the page shows them and as people type them.

# The page puts the larger units first: “2 h 15 min”. People can type these units too.
page-duration-days = { $count ->
    [one] { $count } day
   *[other] { $count } days
}
page-duration-hours = { $count } h
page-duration-minutes = { $count } min
page-duration-seconds = { $count } s
# Further words that people may type, in lower case, with commas between them. The English ones work in every language.
page-typed-seconds = s, sec, secs, second, seconds
page-typed-minutes = m, min, mins, minute, minutes
# Quarters of an hour. { "" } is an empty list.
page-typed-quarters = { "" }
page-typed-hours = h, hr, hrs, hour, hours
page-typed-days = d, day, days
page-typed-weeks = w, week, weeks
# These stand for numbers: “half an hour”.
page-typed-half = half a, half an
page-typed-one = a, an, one
page-typed-one-and-a-half = { "" }
# Is skipped: “1 h and 30 min”.
page-typed-and = and
