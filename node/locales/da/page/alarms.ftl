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
page-alarms-own-systems = Mine systemer
page-alarms-own-systems-hint = Vælg de systemer, hvis alarmer du vil se. Alarmer om klyngen og om beskeder, der ikke kan leveres, vises altid. Valget ændrer ikke, hvem der får besked.
page-alarms-limited = Alarmerne er begrænset til dine systemer: { $names }.
page-alarms-hidden = { $count ->
    [one] { $count } åben alarm er skjult.
   *[other] { $count } åbne alarmer er skjult.
}
page-alarms-hidden-incidents = { $count ->
    [one] { $count } hændelse er skjult.
   *[other] { $count } hændelser er skjult.
}
page-alarms-end-limit = Vis alle systemer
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
