# The stations of shared bicycles and scooters in GBFS 2 and 3. Poll `station_status`, with `station_information` as the details.
kind: sharing_station
each: /data/stations
# A station that is not on the street must get no vehicles.
offline_unless: /is_installed
ttl: /ttl
device: /station_id
# Version 3 has a name for each language.
title: [/name/0/text, /name]
latitude: /lat
longitude: /lon
# Version 2 has seconds since 1970, and version 3 has RFC 3339.
time: [/last_reported, /last_updated]
attributes:
  numVehiclesAvailable: [/num_vehicles_available, /num_bikes_available]
  # A station with unlimited room has no such count.
  numDocksAvailable: /num_docks_available
  capacity: /capacity
  # Version 1 has 0 and 1, and later versions have booleans.
  isRenting: /is_renting
  isReturning: /is_returning
