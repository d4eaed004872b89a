### Texts of fields, filters and values.

page-forms-condition = Condition
page-forms-condition-hint = Such as dimmingLevel > 50
page-forms-label-hint = Such as street=Algade
# $label is the name of a field, and $typed is what it holds.
page-forms-not-number = { $label }: “{ $typed }” is not a number.
page-forms-not-integer = { $label }: “{ $typed }” is not a whole number.
page-forms-not-one-of = { $label }: “{ $typed }” is not one of { $values }.
# Positions have decimal points in every language.
page-forms-not-point = { $label }: “{ $typed }” is not a latitude and a longitude, such as 56.15, 10.21.
page-forms-not-time = { $label }: “{ $typed }” is not a local time that exists, such as 2026-12-01 14:00.
page-forms-not-condition = { $label }: “{ $typed }” is not one comparison, such as dimmingLevel > 50.
page-forms-not-label = { $label }: “{ $typed }” is not a name with a value, such as street=Algade.
# The examples must have units of durations.ftl.
page-forms-not-duration = { $label }: “{ $typed }” is not a duration, such as 45 min, 2 h 30 min or 3 days.
# For a number such as 1,500, which languages read differently.
page-forms-ambiguous = { $label }: “{ $typed }” is ambiguous. Write { $large } or { $small }.
page-forms-at-least = { $label }: the minimum is { $limit }.
page-forms-at-most = { $label }: the maximum is { $limit }.
page-forms-unknown-kind = There is no kind “{ $name }”.
page-forms-foreign-district = Your roles do not include the district “{ $name }”.
page-forms-unknown-attribute = { $label }: these devices have no attribute “{ $name }”.
page-forms-repeated-in-address = The address has “{ $name }” more than once.
page-forms-no-such-twin = does not exist
page-forms-wrong-kind = wrong kind: { $kind }
page-forms-reference-hint = Search by name or title
page-forms-row-number = No.
page-forms-cell = { $column }, row { $row }
page-forms-add-row = Add a row
page-forms-move-row-up = Move row { $row } up
page-forms-remove-row = Remove row { $row }
page-forms-geometry-hint = Paste a GeoJSON geometry
page-forms-common-durations = Common durations
page-forms-duration-hint = Such as 1 h 30 min
