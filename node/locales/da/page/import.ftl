page-import-choose-file = Vælg en fil
page-import-other-file = Vælg en anden fil
page-import-formats = CSV, Excel, LibreOffice eller GeoJSON med en række for hver enhed; højst 2 MB og 10.000 rækker. Du ser resultatet, før noget bliver ændret.
page-import-too-large = Filen er større end 2 MB. Del den op, eller brug `kvarter twin import`.
page-import-as-in-file = Som i filen
page-import-coordinates = Koordinater
page-import-degrees = Grader, eller som i filen
page-import-other-system = Et andet system…
page-import-epsg = EPSG-kode
page-import-numbers = Tal
page-import-decimal-comma = Decimalkomma: 1.100,5
page-import-decimal-point = Decimalpunktum: 1,100.5
page-import-sheet = Ark
page-import-first-sheet = Det første med enheder
page-import-columns = Kolonner
page-import-field-id = Nummer eller navn
page-import-field-kind = Type
page-import-field-district = Distrikt
page-import-field-title = Titel
page-import-field-latitude = Breddegrad eller nord
page-import-field-longitude = Længdegrad eller øst
page-import-field-place = Placering
page-import-field-expected_interval = Forventet interval
page-import-field-expected_delay = Forventet forsinkelse
page-import-field-silent_hours = Tavse timer
page-import-field-geometry = Geometri
page-import-left-out = Udeladt
page-import-automatic = Automatisk
page-import-reading = Læser filen…
page-import-preview = Forhåndsvisning
page-import-nothing-changed = Intet er ændret endnu.
page-import-outcome-NEW = Nye
page-import-outcome-CHANGED = Ændrede
page-import-outcome-UNCHANGED = Uændrede
page-import-outcome-REFUSED = Afviste
page-import-row = Række { $row }
page-import-no-position = ingen placering
page-import-apply = { $count ->
    [one] Importér { $count } enhed
   *[other] Importér { $count } enheder
}
page-import-refused-stay = { $count ->
    [one] { $count } afvist række udelades.
   *[other] { $count } afviste rækker udelades.
}
page-import-nothing-to-do = Filen har intet at tilføje eller ændre.
page-import-imported = { $count ->
    [one] { $count } enhed er importeret.
   *[other] { $count } enheder er importeret.
}
page-import-repeat = Importen er ikke færdig. Du kan roligt gentage den.
page-import-removed = fjernes
page-import-if-empty = Tomme celler fjerner egenskaber
page-import-lists = Importerede lister
page-import-older = Vis ældre lister
page-import-list-by = { $time } af { $who }
page-import-list-counts = Nye: { $added }, ændrede: { $changed }
page-import-list-unrecorded = Yderligere enheder, der ikke kan fortrydes: { $count }
page-import-undo = Fortryd import
page-import-undo-question = Fortryd { $title } i { $districts }?
page-import-undo-consequence = Enhederne får deres tidligere værdier tilbage, og de enheder, som listen tilføjede, nedlægges. Værdier, der er ændret siden, og nye enheder, der er i brug, bevares. Hvis en enhed på listen har skiftet distrikt, bevares de nye enheder i dens gamle distrikt også.
page-import-undone = Fortrudt { $time } af { $who }
page-import-undone-in = Fortrudt i { $districts }
page-import-show-kept = Undtagelser: { $count }
page-import-kept-CHANGED = Beholder det, der er ændret siden: { $fields }.
page-import-kept-GONE = Er siden nedlagt eller flyttet.
page-import-kept-IN_USE = Bevares, fordi den er brugt eller ændret, efter at listen tilføjede den, eller fordi den eller en anden enhed på listen er flyttet.
page-import-kept-RECORD = Forbliver som importeret. Kun enheder kan fortrydes.
page-import-kept-REFUSED = Forbliver som importeret, fordi ændringen blev afvist.
page-import-show-devices = Vis enhederne
page-import-remark-needs-kind = Vælg en type.
page-import-remark-needs-district = Vælg et distrikt.
page-import-remark-needs-crs = Vælg koordinatsystemet.
page-import-remark-needs-decimal-mark = Et tal som 1.100 kan læses på to måder. Vælg, hvordan tal er skrevet.
page-import-remark-needs-mapping = Kontrollér, hvordan kolonnerne læses.
page-import-remark-twice = `{ $id }` står der to gange; den første række gælder.
page-import-remark-no-id = Den har intet id.
page-import-remark-cells = { $count ->
    [one] Den har { $count } celle til { $columns } kolonner.
   *[other] Den har { $count } celler til { $columns } kolonner.
}
page-import-remark-one-coordinate = Den ene koordinat mangler.
page-import-remark-not-degrees = `{ $value }` er ikke grader, som for eksempel 56,15.
page-import-remark-no-latitude = `{ $value }` er ikke en breddegrad. Er koordinaterne byttet om?
page-import-remark-not-number = `{ $value }` er ikke et antal { $unit }.
page-import-remark-below-minimum = `{ $value }` er under minimum, `{ $minimum }`.
page-import-remark-wrong-column = Ret værdierne eller enheden i kolonnen `{ $column }`, eller udelad den.
page-import-remark-sum = Række { $row } ligner en sum, men bliver til en enhed. Fjern den.
page-import-remark-no-room = Rækker uden plads til mærket `{ $label }`: { $count }.
page-import-remark-long-titles = Titler, der er for lange og udelades: { $count }.
page-import-remark-at-origin = Enheder med positionen 0,0: { $count }, den første i række { $row }.
page-import-remark-far = Enheder langt fra de andre: { $count }, den første i række { $row }. Er koordinaterne byttet om?
page-import-remark-refused-column = Intet kan importeres på grund af kolonnen `{ $column }`. Række { $row }:
page-import-remark-no-longitude = `{ $value }` er ikke en længdegrad.
page-import-remark-no-place = Dens position eller geometri kan ikke læses.
page-import-remark-not-plain-number = `{ $value }` er ikke et tal.
page-import-remark-not-whole = `{ $value }` er ikke et helt tal.
page-import-remark-not-boolean = `{ $value }` er hverken `true` eller `false`.
page-import-remark-not-choice = `{ $value }` er ikke en af `{ $choices }`.
page-import-remark-not-time = `{ $value }` er ikke et tidspunkt, som for eksempel `2026-12-20 18:00`.
page-import-remark-not-id = `{ $value }` er ikke id på en enhed.
page-import-remark-above-maximum = `{ $value }` er over maksimum, `{ $maximum }`.
page-import-remark-too-long = Den er længere end { $count } byte.
page-import-remark-shortened = Et regneark har forkortet den til `{ $value }`. Formatér kolonnen som tekst, og skriv den igen.
page-import-remark-other-district = `{ $value }` skal være i samme distrikt.
page-import-remark-no-kind = Typen `{ $kind }` findes ikke.
page-import-remark-service = `{ $kind }` er en tjeneste og kan ikke importeres.
page-import-remark-two-values = To kolonner giver forskellige værdier for `{ $name }`. Udelad den ene.
page-import-remark-wrong-unit = Måleenheden `{ $unit }` passer ikke. Ret overskriften, eller udelad kolonnen.
page-import-remark-wrong-values = Ret værdierne for `{ $name }`, eller udelad kolonnen.
page-import-remark-no-property = Kolonnen `{ $column }` angiver ingen egenskab. Kontrollér, hvordan kolonnerne læses.
page-import-remark-no-target = Række { $row } henviser til `{ $target }`, som mangler eller er af en anden type.
page-import-remark-more-targets = Flere henvisninger til noget, der mangler eller er af en anden type: { $count }.
page-import-remark-other-sheets = Andre ark udelades: `{ $sheets }`.
page-import-remark-no-sheet = Arket `{ $sheet }` findes ikke, kun `{ $sheets }`.
page-import-remark-column-twice = Kolonnen `{ $column }` står der to gange. Omdøb den ene.
page-import-remark-personal-ids = Id'erne er personoplysninger og kan ikke slettes senere. Tilføj en kolonne `id` med løbenumre.
page-import-remark-empty = Filen er tom.
page-import-remark-damaged = Filen er beskadiget, har en adgangskode eller har et andet format. Gem den igen.
page-import-remark-encoding = Linje { $line } har en anden tegnkodning end filens begyndelse. Gem filen igen.
page-import-remark-open-quote = Et anførselstegn i linje { $line } bliver ikke afsluttet.
page-import-remark-many-rows = Filen har mere end { $count } rækker. Del den op, eller brug `kvarter twin import`.
page-import-remark-removes = Enheder, der mister `{ $name }`, fordi cellen er tom: { $count }.
page-import-remark-not-dev-eui = `{ $value }` er ikke en DevEUI med 16 hexadecimale cifre. Ret den, og formatér kolonnen som tekst, så foranstillede nuller bevares.
page-import-remark-dev-eui-twice = En tidligere række har også DevEUI `{ $value }`. Ret den ene.
page-import-remark-wrong-dev-euis = Enheder med en ugyldig eller gentaget DevEUI: { $count }. Den første står i række { $row }.
page-import-remark-other = Dette kan ikke importeres, som det er.
page-import-remark-unnamed-columns = Disse kolonner udelades, fordi alle læsere ville kunne se deres tekst: { $columns }. Vælg Titel eller Mærke under Kolonner for at beholde en af dem.
