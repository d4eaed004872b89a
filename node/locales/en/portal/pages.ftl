### What all pages of the portal share.

portal-home-title = Your town
portal-home-subtitle = How can we help?
portal-out-of-date = This may be out of date. It was last updated { $moment }.
portal-front-page = Front page
portal-privacy = Privacy
portal-accessibility = Accessibility
portal-keep-updated = Keep updated
portal-problem-not-found = There is nothing at this address. The link may be incomplete or too old.
portal-problem-unavailable = The town's system does not answer right now. Please try again in a minute.
portal-problem-busy = There are too many requests right now. Please try again in a few minutes.
portal-problem-too-many-devices = A data set with these attributes has at most { $most } devices. The town can publish it by district.
portal-problem-too-many-series = History has at most { $most } series of values. The town can publish this data set by district.
portal-problem-not-found-title = Not found
portal-problem-title = That did not work
portal-form-too-many-fields = A request can have at most { $most } fields.
portal-form-too-large = That is too large: photos can have { $megabytes } MB together, and text { $kilobytes } kB. Go back and send less.
portal-form-incomplete = The form arrived incomplete. Please send it again.
# The button of a search.
portal-search = Search
portal-search-nothing = Nothing was found.
portal-search-more = Search to find { $count } more.
# Such as "Friday 8 January". $weekday and $month are numbers.
portal-day = { format-weekday } { $day } { format-month-name }
portal-day-with-year = { format-weekday } { $day } { format-month-name } { $year }
# These three are used within sentences, as their $moment.
portal-moment-today = today at { $time }
portal-moment-yesterday = yesterday at { $time }
portal-moment = { $day } at { $time }
portal-map-width-km = { $width } km across
portal-map-width-m = { $width } m across
