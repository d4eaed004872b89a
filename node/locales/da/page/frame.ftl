page-frame-views = Visninger
page-frame-skip = Gå til indholdet
page-frame-help = Tastatur og udseende
page-frame-keys-search = søg
page-frame-keys-view = og så et bogstav: skift visning
page-frame-keys-help = denne hjælp
page-frame-keys-back = luk, eller gå tilbage
page-frame-keys-map = flyt kortet; + og - zoomer
page-theme-auto = Som systemet
page-theme-dark = Mørk
page-theme-light = Lys
page-frame-appearance = Udseende
page-frame-read-only = Kun læsning
page-frame-read-only-hint = Siden må kun læse. `kvarter page open --control` laver et link, der må ændre.
page-frame-signed-out = Sessionen er slut. Log ind igen, eller åbn et nyt link.
page-frame-log-out = Log ud
page-role-reader = Læser
page-role-gateway = Gateway
page-role-operator = Operatør
page-role-vendor = Leverandør
page-role-crew = Driftshold
page-role-engineer = Ingeniør
page-role-auditor = Revisor
page-role-admin = Administrator
page-role-service = Tjeneste
page-role-notifier = Alarmafsender
page-role-backup = Backup
page-role-portal = Portal
page-role-maintainer = Vedligeholder
page-role-part = Edge-del
page-frame-hold-limit = ingen nødprioritet, fastholder i højst { $time }
page-frame-whole-city = hele byen
page-frame-no-role = Du har ingen rolle. En administrator kan give dig en med `kvarter role grant`.
page-frame-no-views = Dine roller giver ikke adgang til at læse enheder, så siden har intet at vise.
page-frame-view-not-offered = Dine roller omfatter ikke denne visning.
page-frame-lost = Intet nyt siden { $time }. Leder efter en anden node.
page-frame-found = Nu hos node { $node }, efter { $time } uden nyt.
page-frame-stream-fails = Tilstande og alarmer er ikke opdateret siden { $time } ({ $cause }). Kontrollér proxyen foran siden.
page-frame-stream-ended = strømmen sluttede
page-frame-stream-broke = strømmen blev afbrudt
page-frame-stream-timeout = intet svar i tide
page-frame-announced = { $count ->
    [one] { $count } ny alarm
   *[other] { $count } nye alarmer
}
page-frame-keyboard = Tastatur
page-frame-use-shortcuts = Brug genveje med én tast
page-frame-language = Sprog
page-frame-menu = Menu
page-frame-health-unknown = Nodernes tilstand er ukendt
page-frame-serious-alarms = { $count ->
    [one] { $count } alvorlig alarm
   *[other] { $count } alvorlige alarmer
}
page-frame-open-alarms = { $count ->
    [one] { $count } alarm
   *[other] { $count } alarmer
}
page-frame-shelved-alarms = { $count ->
    [one] { $count } udsat alarm
   *[other] { $count } udsatte alarmer
}
page-frame-alarms-old = Alarmerne er ikke opdaterede
page-frame-no-open-alarms = Ingen alarmer
page-frame-simulated-short = Simuleret
