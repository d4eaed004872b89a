### Texts of services: their modes, problems, inputs and settings.

page-services-service = Service
page-services-stopped = Not running
page-services-failed = { $count ->
    [one] The service has failed in { $count } district.
   *[other] The service has failed in { $count } districts.
}
page-services-retired = Retired
page-services-leaves-alone = { $service } does not use or control this device now.
page-services-no-services = No service runs here.
page-services-mode = Mode
page-services-mode-share = { $mode } in { $count } of { $all }
page-services-confirm-mode = Set { $names } to “{ $mode }” in { $where }?
# This and the next text are the $where of other texts.
page-services-whole-city = the whole city
page-services-district-count = { $count ->
    [one] { $count } district
   *[other] { $count } districts
}
page-services-partly-changed = { $count } of { $all } were changed.
# A list of devices follows each of these four.
page-services-fault-missing = The value is missing:
page-services-fault-stale = The value is older than { $age }:
page-services-fault-uncertain = The value is frozen or implausible:
page-services-fault-outOfRange = The value is out of range:
page-services-refused = The cluster has refused some of its requests.
page-services-quoted = “{ $title }”
# Ends a list of devices.
page-services-and-more = and { $count } more
page-services-ready = Has its required inputs
page-services-not-ready = { $count ->
    [one] Lacks { $count } required input
   *[other] Lacks { $count } required inputs
}
page-services-no-inputs = It declares no inputs.
page-services-required = required
page-services-optional = optional
page-services-trusted = { $count } of { $all }
page-services-none-registered = None registered
# What the service does without an input follows.
page-services-without = Without it:
page-services-other-inputs = { $count ->
    [one] { $count } optional input is not supplied
   *[other] { $count } optional inputs are not supplied
}
page-services-checked-only = Only a part of the devices is checked. Choose a district, or run `kvarter service check`.
page-services-no-settings = It has no other settings.
page-services-by-default = Default
page-services-from-town = From the town
page-services-also-for-town = Districts that are added later also get this value.
page-services-not-set = Not set
page-services-set-by = Set by { $who }
page-services-differs = Differs
page-services-range = { $low } to { $high }
page-services-at-least = at least { $low }
page-services-at-most = at most { $high }
page-services-change = Change
page-services-reset = Reset
page-services-value-for = Value in { $where }
# $text is a sum over districts, or its title.
page-services-without-uncertain = { $count ->
    [one] { $text } (without { $count } uncertain district)
   *[other] { $text } (without { $count } uncertain districts)
}
