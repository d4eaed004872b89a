page-duration-days = { $count ->
    [one] { $count } dag
   *[other] { $count } dage
}
page-duration-hours = { $count } t
page-duration-minutes = { $count } min
page-duration-seconds = { $count } s
page-typed-seconds = s, sek, sekund, sekunder
page-typed-minutes = m, min, minut, minutter
page-typed-quarters = kvarter
page-typed-hours = t, time, timer
page-typed-days = d, dag, dage, døgn
page-typed-weeks = uge, uger
page-typed-half = en halv, et halvt
page-typed-one = en, et
page-typed-one-and-a-half = halvanden, halvandet
page-typed-and = og
