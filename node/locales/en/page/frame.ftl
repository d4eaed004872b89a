### Texts of the menu, the header and the notices.

# Names the menu for screen readers.
page-frame-views = Views
page-frame-skip = Skip to content
page-frame-help = Keyboard and appearance
page-frame-keys-search = search
page-frame-keys-view = then a letter: change the view
page-frame-keys-help = this help
page-frame-keys-back = close, or go back
page-frame-keys-map = move the map; + and - zoom
page-theme-auto = System
page-theme-dark = Dark
page-theme-light = Light
page-frame-appearance = Appearance
page-frame-read-only = Read only
page-frame-read-only-hint = This page may only read. `kvarter page open --control` makes a link that may change things.
page-frame-signed-out = This session has ended. Log in again, or open a new link.
page-frame-log-out = Log out
page-role-reader = Reader
page-role-gateway = Gateway
page-role-operator = Operator
page-role-vendor = Vendor
page-role-crew = Crew
page-role-engineer = Engineer
page-role-auditor = Auditor
page-role-admin = Admin
page-role-service = Service
page-role-notifier = Notifier
page-role-backup = Backup
page-role-portal = Portal
page-role-maintainer = Maintainer
page-role-part = Edge part
page-frame-hold-limit = no emergency priority, holds up to { $time }
# The scope of a role, within a sentence or a list.
page-frame-whole-city = the whole city
page-frame-no-role = You have no role. An admin can grant you one with `kvarter role grant`.
page-frame-no-views = Your roles do not allow you to read devices, so this page has nothing to show.
page-frame-view-not-offered = Your roles do not include this view.
page-frame-lost = No updates since { $time }. Looking for another node.
page-frame-found = Now at node { $node }, after { $time } without updates.
page-frame-stream-fails = States and alarms have not been updated since { $time } ({ $cause }). Check the proxy in front of the page.
# These three are the $cause of page-frame-stream-fails.
page-frame-stream-ended = the stream ended
page-frame-stream-broke = the stream broke off
page-frame-stream-timeout = timeout
page-frame-announced = { $count ->
    [one] { $count } new alarm
   *[other] { $count } new alarms
}
page-frame-keyboard = Keyboard
page-frame-use-shortcuts = Use single-key shortcuts
page-frame-language = Language
page-frame-menu = Menu
page-frame-health-unknown = State of nodes unknown
page-frame-serious-alarms = { $count ->
    [one] { $count } serious alarm
   *[other] { $count } serious alarms
}
page-frame-open-alarms = { $count ->
    [one] { $count } alarm
   *[other] { $count } alarms
}
page-frame-shelved-alarms = { $count ->
    [one] { $count } shelved alarm
   *[other] { $count } shelved alarms
}
page-frame-alarms-old = Alarms are not current
page-frame-no-open-alarms = No alarms
page-frame-simulated-short = Simulated
