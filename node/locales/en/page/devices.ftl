### Texts of the list of devices.

page-devices-closed = Closed
page-devices-more-matches = more match: narrow the filter
