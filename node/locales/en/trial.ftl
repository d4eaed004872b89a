### The council's page of `kvarter trial report`, and the trials in the monthly report.

trial-title = { $service } in { $district }
trial-kicker = What a trial has measured
trial-kicker-unfinished = An unfinished trial
trial-measured = measured
trial-without-result = no result
trial-verdict-gain = The trial showed a saving.
trial-verdict-loss = The trial showed a loss.
trial-verdict-no-difference = No difference was shown.
trial-verdict-too-few-pairs = Too few blocks could be measured to say anything.
trial-verdict-stopped = The trial was stopped early, and has no result.
trial-verdict-none = The trial has no result yet.
# $baseline is such as “a timer that dims to 50 % from 22:00 to 06:00”.
trial-progress = The service is compared with { $baseline }. { $done } of { $total } blocks have ended.
trial-single-blocks = Single blocks prove nothing: use also varies with the weather and from day to day. Do not read a saving from the bars.
trial-saved = Compared with { $baseline }, the service saved { $amount } a day.
trial-lost = Compared with { $baseline }, the service needed { $amount } more a day.
trial-undecided = Compared with { $baseline }, the saving may be anything from { $range } a day.
trial-share = That is { $percent } % of what the previous control needed.
trial-whole = At that rate, { $days } days with the service would save { $amount } (95 % interval: { $range }).
trial-whole-money = At that rate, { $days } days with the service would save { $amount } (95 % interval: { $range }) and { $money } (95 % interval: { $money_range }).
trial-whole-loss = At that rate, { $days } days with the service would lose { $amount } (95 % interval: { $range }).
trial-whole-loss-money = At that rate, { $days } days with the service would lose { $amount } (95 % interval: { $range }) and { $money } (95 % interval: { $money_range }).
trial-without-money = Money is missing, since too few pairs had prices.
trial-without-co2 = CO₂ is missing, since too few pairs had figures for it.
trial-faulty-meters = Meters that could not measure some days: { $meters } ({ $count } in all).
trial-stopped-before = Earlier trials of this service were stopped without a result: { $trials }. Starting again until the figures look good would overstate the saving.
trial-not-shown = No difference shown
trial-doubt-energy = For energy, no difference was shown: its interval includes zero. Moving use to cheaper hours can change the cost without changing the energy.
trial-doubt-money = For money, no difference was shown: its interval includes zero. It also depends on prices, which vary, so it needs a longer trial than energy.
trial-doubt-co2 = For CO₂, no difference was shown: its interval includes zero. It also depends on how the electricity was made, which varies.
trial-energy = Energy saved a day
trial-money = Money saved a day
trial-co2 = CO₂ saved a day
trial-range = { $low } to { $high } { $unit }
# $range is trial-range.
trial-interval = 95 % interval: { $range }
trial-how-sure = How sure is that?
trial-certainty = Use varies from day to day, so the true saving is only known to lie in a range: { $range } a day. Such a range contains the truth in 95 of 100 trials.
trial-sure = This one does not include zero, so chance is an unlikely explanation.
trial-unsure = This one includes zero, so the difference may be chance. That does not prove that the service saves nothing.
trial-season = The result holds for the season of the trial.
trial-how-measured = How was it measured?
trial-span = The trial covers { $first } to { $last }.
trial-method = The service and the previous control take turns in blocks of { $days ->
    [one] { $days } day
   *[other] { $days } days
}, in an order drawn by lot. The meters count the energy. The plan was fixed before the start.
trial-settling = { $days ->
    [one] The first day of each block is not measured, so that the change can settle.
   *[other] The first { $days } days of each block are not measured, so that the change can settle.
}
trial-pairs = The result rests on { $used } of { $total } pairs of blocks.
trial-pairs-too-few = { $used } of { $total } pairs of blocks could be used, which is too few for a result.
trial-meters = The meters: { $meters }.
trial-meters-and-more = The meters: { $meters } and { $more } more.
# $kind is the title of a kind of device.
trial-meters-of-kind = { $kind } (all in the district)
trial-adjusted = It is adjusted for { $covariates }.
trial-covariate-temperature = the outdoor temperature
trial-covariate-sunshine = sunshine
trial-covariate-night-length = the length of the night
trial-covariate-working-days = working days
trial-covariate-price = the price of electricity
trial-what-else = What else changed?
trial-side-effect = On average
trial-previous-control = Previous control
trial-service = Service
trial-no-marks = No block is marked for an operator's setting, an incident, faulty meters, a pause of the service or a changed previous control.
trial-failures-stay = Days and nights with failed sensors or other equipment stay in the result, because the town will have them too.
trial-mark-operator = { $count ->
    [one] In { $count } block, an operator's setting went first; such blocks stay in the result.
   *[other] In { $count } blocks, an operator's setting went first; such blocks stay in the result.
}
trial-mark-incident = { $count ->
    [one] In { $count } block, an incident went first; such blocks stay in the result.
   *[other] In { $count } blocks, an incident went first; such blocks stay in the result.
}
trial-mark-released = { $count ->
    [one] In { $count } block, some devices ran on their own control, which is part of normal running.
   *[other] In { $count } blocks, some devices ran on their own control, which is part of normal running.
}
trial-mark-fewer-meters = { $count ->
    [one] In { $count } block, some meters were faulty; the others measure such pairs.
   *[other] In { $count } blocks, some meters were faulty; the others measure such pairs.
}
trial-mark-no-data = { $count ->
    [one] In { $count } block, the readings had long gaps, or were missing or faulty.
   *[other] In { $count } blocks, the readings had long gaps, or were missing or faulty.
}
trial-mark-not-automatic = { $count ->
    [one] In { $count } block, the service was not automatic.
   *[other] In { $count } blocks, the service was not automatic.
}
trial-mark-baseline-changed = { $count ->
    [one] In { $count } block, the previous control had other settings.
   *[other] In { $count } blocks, the previous control had other settings.
}
trial-mark-other-devices = { $count ->
    [one] In { $count } block, a device was taken out of service, put back or exempted.
   *[other] In { $count } blocks, a device was taken out of service, put back or exempted.
}
trial-mark-unlit = { $count ->
    [one] In { $count } block, lamps failed to light, which is no saving.
   *[other] In { $count } blocks, lamps failed to light, which is no saving.
}
trial-mark-interrupted = { $count ->
    [one] In { $count } block, the service did not run for hours.
   *[other] In { $count } blocks, the service did not run for hours.
}
# One of these two follows the sentences above if a block has several marks.
trial-same-blocks = { $count ->
    [one] These disturbances were in the same block.
   *[other] These disturbances were in the same { $count } blocks.
}
# There are at least two.
trial-shared-blocks = Some of these disturbances were in the same blocks, so { $count } blocks were disturbed in all.
# Follows the last five marks, and counts each pair once.
trial-pairs-left-out = { $count ->
    [one] That leaves out { $count } pair.
   *[other] That leaves out { $count } pairs.
}
trial-own-estimate = The service's own estimate for its blocks was { $amount } a day.
trial-measurement-counts = That is outside the measured range; the measurement is what counts.
trial-plot-interval = Saving a day, with its 95 % interval ({ $unit })
trial-plot-blocks = Use a day in each block ({ $unit })
trial-plot-disturbed = * Disturbed
trial-plot-left-out = Pale: its pair is left out
trial-plot-no-data = × No usable data
trial-source = Made with Kvarter from the record { $name }, which has the plan and each block.
