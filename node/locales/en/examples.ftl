### The data sets that `kvarter dev` publishes. Their records have only English and the local language.

example-data-description = Data of the simulated town.
example-data-bins = Levels of bins
example-data-street-lights = Power of street lights
example-data-traffic = Traffic flow
example-data-signals = Cycles of traffic signals
example-data-buses = Buses and their delays
example-data-garages = Places in car parks
example-data-shared-vehicles = Shared vehicles
example-data-grid = Load of transformers
example-data-charging = Chargers in use
example-data-buildings = Buildings in use
example-data-heat = District heating
example-data-water-levels = Water levels
example-data-air = Air quality
example-data-noise = Noise
example-data-weather = Weather
example-data-reports = Reports of citizens
example-data-ideas = Ideas of citizens
example-data-city-figures = The city's figures
