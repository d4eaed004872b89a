### Sentences that explain why a device has its values. The reasons of each service are in kinds.po.

# $sentence is the whole reason of a service that only advises.
reason-advice = Advice only: { $sentence }
reason-released = The service left it out of its last decision, because of a repair, an exemption, a failed input or ignored orders.
reason-out-of-service = It is out of service, so services leave it out.
reason-overridden-on-site = It is overridden on site.
reason-exempt = It is exempt from the service { $service }.
reason-inactive = The service { $service } is off or not running, so it decides nothing.
reason-not-handed-back = It keeps its last order, since its gateway cannot tell it that the order has ended.
# A time on another day. It follows "at".
reason-time-on-day = { $time } on { $day } { format-month-name }

## The $setting of the sentences below, such as "Light level 30 %" or "Valve open (yes)".

reason-setting-amount = { $attribute } { $amount }
reason-setting-choice = { $attribute } ({ $choice })
reason-setting-true = { $attribute } (yes)
reason-setting-false = { $attribute } (no)

## Where a value comes from.

reason-from-own-service = { $setting } is the last value that its service has set.
reason-from-service = { $setting } is set by the service { $service }.
reason-from-interlock = { $setting } is enforced by a safety interlock.
reason-from-pace = { $setting } applies for now, since the value must not change faster.
reason-from-bound = { $setting } is a limit that has been set for it.
reason-from-emergency = { $setting } is set by an emergency order.
reason-from-operator = { $setting } is set by an operator.
reason-from-named-schedule = { $setting } is set by the schedule { $schedule }.
reason-from-schedule = { $setting } is set by a schedule.
reason-from-client = { $setting } is set by a client of the API.
reason-from-leftover = { $setting } stays until its safe state applies.
reason-from-safe-state = { $setting } is its safe state.

## Why a value that a service has computed is uncertain. $input is the name of an attribute, and stays between backticks.

reason-doubt-stale = It is derived from `{ $input }`, which is too old.
reason-doubt-uncertain = It is derived from `{ $input }`, which is uncertain.
reason-doubt-range = It is derived from `{ $input }`, which is out of range.
reason-doubt-not-computed = Its service cannot compute it from trusted inputs at present.
reason-doubt-no-data = The service lacks trusted data for it.
reason-doubt-out-of-service = It is not updated while the device is out of service.
reason-doubt-exempt = It is not updated while the device is exempt from its service.
reason-doubt-inactive = It is not updated while its service is off or not running.
