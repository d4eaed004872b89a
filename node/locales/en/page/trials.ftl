### Texts of trials.

page-trials-lead = A trial switches between a service and the previous control in random order, and compares what the meters count. Its result is never added to the estimates.
page-trials-none = No trial has measured this service yet.
page-trials-state-waiting = Waits for its first block
page-trials-state-running = Running
page-trials-state-finished = Finished
page-trials-state-stopped = Stopped early
page-trials-no-result-yet = No result yet. Single blocks prove nothing.
page-trials-no-result = No result, since it was stopped early.
page-trials-progress = { $done } of { $all } blocks have ended.
page-trials-steers = Steering now: { $control }.
page-trials-against = Compared with { $baseline }.
page-trials-span = Planned from { $first } to { $last }.
page-trials-service = Service
page-trials-previous = Previous control
page-trials-verdict-gain = The trial showed a saving.
page-trials-verdict-loss = The trial showed a loss.
page-trials-verdict-no-difference = No difference was shown: the interval includes zero.
page-trials-verdict-too-few-pairs = Too few blocks could be measured to say anything.
page-trials-measure-energy = Energy saved a day
page-trials-measure-money = Money saved a day
page-trials-measure-co2 = CO₂ saved a day
page-trials-interval = 95 % interval: { $low } to { $high }
# $title is such as “Energy saved a day”.
page-trials-interval-plot = { $title }, with its 95 % interval. The upright line is zero.
page-trials-not-shown = No difference shown
page-trials-doubt-energy = For energy, no difference was shown: its interval includes zero. Moving use to cheaper hours can change the cost without changing the energy.
page-trials-doubt-money = For money, no difference was shown: its interval includes zero. It also depends on prices, which vary, so it needs a longer trial than energy.
page-trials-doubt-co2 = For CO₂, no difference was shown: its interval includes zero. It also depends on how the electricity was made, which varies.
page-trials-share = The difference is { $percent } % of what the previous control needed.
page-trials-pairs = Pairs of blocks in the result: { $used } of { $all }.
page-trials-adjusted = Adjusted for { $covariates }.
page-trials-covariate-temperature = the outdoor temperature
page-trials-covariate-sunshine = sunshine
page-trials-covariate-night-length = the length of the night
page-trials-covariate-working-days = working days
page-trials-covariate-price = the price of electricity
page-trials-own-estimate = The service's own estimate was { $amount } a day.
page-trials-on-average = On average
page-trials-marked = { $mark }: { $count ->
    [one] { $count } block
   *[other] { $count } blocks
}
page-trials-mark-operator = An operator's setting went first
page-trials-mark-incident = An incident went first
page-trials-mark-released = Devices were left to their own control
page-trials-mark-fewer-meters = Measured without faulty meters
page-trials-mark-no-data = The readings had long gaps, or were missing or faulty
page-trials-mark-not-automatic = The service was not automatic
page-trials-mark-baseline-changed = The previous control had other settings
page-trials-mark-interrupted = The service did not run for hours
page-trials-mark-other-devices = A device was taken out, put back or exempted
page-trials-mark-unlit = Lamps failed to light
page-trials-faulty-meters = Meters that could not measure some days: { $meters } ({ $count } in all).
page-trials-stopped-before = Earlier trials of this service were stopped without a result: { $trials }. Starting again until the figures look good would overstate the saving.
page-trials-left-out = Its pair is left out
page-trials-pairs-left-out = { $count ->
    [one] That leaves out { $count } pair.
   *[other] That leaves out { $count } pairs.
}
page-trials-no-usable-data = No usable data
page-trials-disturbed = Disturbed
page-trials-without-money = Money is missing, since too few pairs had prices.
page-trials-without-co2 = CO₂ is missing, since too few pairs had figures for it.
page-trials-blocks-without-data = No block has usable data. While the trial runs, the service's alarm names the meter that is at fault: see Alarms.
page-trials-blocks-without-prices = No block has a cost, since prices were missing.
page-trials-plot = Daily use in each block
page-trials-plot-top = the highest bar is { $amount }
page-trials-blocks-as-table = Blocks as a table
page-trials-block = Block
page-trials-use = Daily use
page-trials-new = New trial
page-trials-needs-automatic = A trial needs the service to be automatic.
page-trials-district = Where
page-trials-meter-kind = Measured by
page-trials-meters = Meters
page-trials-weeks = Weeks
page-trials-settling = Days to settle
page-trials-settling-as-needed = As needed
page-trials-no-meters = This district has no meter of these kinds: { $kinds }.
page-trials-check = See what it can show
page-trials-start-question = Start a trial in { $district }?
page-trials-start-consequence = The previous control will steer half of the time. The plan cannot be changed, and there is no result before the end.
page-trials-plan = { $count } blocks compare the service with { $baseline }.
page-trials-announcement = It would show a saving of { $amount } a day or more in at least four of five cases, judged by the meters' history.
page-trials-announced-share = That is { $percent } % of the meters' recent use.
page-trials-announced-caution = That figure is cautious: it rests on { $days } days of history, and allows for a change in use and for pairs that are left out. The shorter the history, the more cautious it is.
page-trials-no-announcement = The meters have too little history to say how small a saving it could show.
page-trials-start = Start the trial
page-trials-stop = Stop the trial
page-trials-stop-question = Stop the trial early?
page-trials-stop-consequence = It will never have a result, and cannot go on. The service steers again at once.
