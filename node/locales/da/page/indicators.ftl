page-indicators-title = Byens nøgletal
page-indicators-lead = Datadækning er den del af sensorerne, der har gyldige data nu, som gennemsnit af distrikterne.
page-indicators-total = Siden tjenesten begyndte.
page-indicators-no-data = Ingen data
page-indicators-complete = { $percent } % dækning
page-indicators-baselines = Det opgøres besparelser nu i forhold til
