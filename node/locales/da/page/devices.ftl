page-devices-closed = Lukket
page-devices-more-matches = flere passer: indsnævr filteret
