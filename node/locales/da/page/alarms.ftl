page-alarms-group-open = Åbne
page-alarms-group-shelved = Udsatte
page-alarms-group-cleared = Ophørte
page-alarms-members = { $count ->
    [one] { $cause } og { $count } enhed bag den
   *[other] { $cause } og { $count } enheder bag den
}
page-alarms-behind-gateway = bag gatewayen »{ $name }«
page-alarms-all = Alle alarmer
page-alarms-not-found = Alarmen er ophørt for længe siden, eller din rolle omfatter den ikke.
page-alarms-affected = Berørte enheder
page-alarms-causes = Årsager
page-alarms-select-all = Vælg alle { $count }
page-alarms-select = Vælg { $alarm }
page-alarms-selected = { $count } valgt
page-alarms-acknowledge = Kvittér
page-alarms-shelve = Udsæt
page-alarms-shelve-for = Udsæt i
page-alarms-unshelve = Ophæv udsættelsen
page-alarms-shelve-hint = Ingen får besked om dem indtil da.
page-alarms-acknowledged-by = Kvitteret af { $who }, { $time }
page-alarms-shelved-by = Udsat af { $who } til { $time }
page-alarms-cleared-at = Ophørt { $time }
page-alarms-some-failed = { $count ->
    [one] { $count } alarm mangler.
   *[other] { $count } alarmer mangler.
}
