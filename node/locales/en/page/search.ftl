### Texts of the search.

page-search-label = Search
page-search-examples = Street, device or stop
page-search-group-systems = Systems
page-search-group-kinds = Kinds
page-search-group-places = Streets and districts
page-search-group-stops = Stops
page-search-group-devices = Devices
page-search-group-records = Work orders and other records
page-search-street = Street
page-search-all-matches = Show all devices that match
page-search-more-records = More records match: add a word.
# The search also finds a word without one of these endings: “lamps” finds “lamp”.
page-search-plural-endings = s, es
page-search-nothing = Nothing matches.
