warning-cancelled = Varslet gælder ikke længere.
warning-whole-city = Hele byen
