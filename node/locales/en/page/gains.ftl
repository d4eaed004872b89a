### Texts of gains and results.

# $baseline is what the service is compared with, such as “lamps that are always at full level”.
page-gains-against = Estimate, against { $baseline }
page-gains-roughly-against = Rough estimate, in no total, against { $baseline }
page-gains-of-all-services = { $all ->
    [one] Estimate for { $all } service
   *[other] Estimate for { $all } services
}
page-gains-of-some-services = Estimate for { $count } of { $all } services
# $title is such as “Money saved”.
page-gains-today = { $title } today
page-gains-estimated = { $title } (estimate)
page-gains-roughly-estimated = { $title } (rough estimate)
page-gains-saved-money = Money saved
page-gains-saved-co2 = CO₂ saved
page-gains-gain = Gain
page-gains-possible = Possible gain
page-gains-possibly = Not included: following advice would have gained { $gain }
page-gains-not-counted-money = No gain of today has a price
page-gains-not-counted-co2 = No service has counted CO₂ today
page-gains-partly-unpriced = No price was known for { $amount }.
page-gains-retired = { $district } (service retired)
page-gains-nothing = No gain was counted in this time.
page-gains-no-baseline = It has no baseline, so it counts no gain.
page-gains-method = Method
page-gains-period = Period
page-gains-span-hour = Today
page-gains-span-day = Month
page-gains-span-month = 12 months
page-gains-earlier = Previous month
page-gains-later = Next month
page-gains-earlier-year = Previous year
page-gains-later-year = Next year
page-gains-until-now = Until now
page-gains-as-table = As a table
page-gains-metrics = Current figures
page-gains-by-district = By district
page-gains-history-begins = The figures begin on { $day }.
page-gains-incomplete = History is incomplete, so gains may be missing
page-gains-too-many = { $count ->
    [one] The gains are in the history of { $count } service, which takes minutes to read.
   *[other] The gains are in the history of { $count } services, which takes minutes to read.
}
page-gains-add-up = Add them up
page-gains-without-retired = If a service was retired, its gains are not included.
page-gains-find-retired = Search history for them
page-gains-total = Total
page-gains-all-estimates = These gains are estimates: each service computes what its baseline would have done. A loss is negative.
