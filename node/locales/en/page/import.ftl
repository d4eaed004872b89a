### Texts of importing a list of devices.

page-import-choose-file = Choose a file
page-import-other-file = Choose another file
page-import-formats = CSV, Excel, LibreOffice or GeoJSON, with a row for each device; at most 2 MB and 10,000 rows. You see a preview before anything changes.
page-import-too-large = The file is larger than 2 MB. Split it, or use `kvarter twin import`.
page-import-as-in-file = As in the file
page-import-coordinates = Coordinates
page-import-degrees = Degrees, or as in the file
page-import-other-system = Another system…
page-import-epsg = EPSG code
page-import-numbers = Numbers
page-import-decimal-comma = Decimal comma: 1.100,5
page-import-decimal-point = Decimal point: 1,100.5
page-import-read-as-excel = Read as Windows-1252
page-import-sheet = Sheet
page-import-first-sheet = The first with devices
page-import-columns = Columns
page-import-field-id = Number or name
page-import-field-kind = Kind
page-import-field-district = District
page-import-field-title = Title
page-import-field-latitude = Latitude or northing
page-import-field-longitude = Longitude or easting
page-import-field-place = Position
page-import-field-expected_interval = Expected interval
page-import-field-expected_delay = Expected delay
page-import-field-silent_hours = Silent hours
page-import-field-geometry = Geometry
page-import-left-out = Left out
page-import-automatic = Automatic
page-import-reading = Reading the file…
page-import-preview = Preview
page-import-nothing-changed = Nothing has changed yet.
page-import-outcome-NEW = New
page-import-outcome-CHANGED = Changed
page-import-outcome-UNCHANGED = Unchanged
page-import-outcome-REFUSED = Refused
page-import-row = Row { $row }
page-import-no-position = no position
page-import-apply = { $count ->
    [one] Import { $count } device
   *[other] Import { $count } devices
}
page-import-refused-stay = { $count ->
    [one] { $count } refused row is left out.
   *[other] { $count } refused rows are left out.
}
page-import-nothing-to-do = The file has nothing to add or change.
page-import-imported = { $count ->
    [one] { $count } device is imported.
   *[other] { $count } devices are imported.
}
page-import-repeat = The import is incomplete. It is safe to repeat it.
page-import-removed = is removed
page-import-if-empty = Empty cells remove properties
page-import-lists = Imported lists
page-import-older = Show older lists
page-import-list-by = { $time } by { $who }
page-import-list-counts = New: { $added }, changed: { $changed }
page-import-list-unrecorded = Further devices that cannot be undone: { $count }
page-import-undo = Undo
page-import-undo-question = Undo { $title } in { $districts }?
page-import-undo-consequence = Devices get their earlier values back, and those that the list added are retired. Values that were changed since stay, and so do new devices that are in use. If a listed device has changed district, the new devices of its old district stay too.
page-import-undone = Undone { $time } by { $who }
page-import-undone-in = Undone in { $districts }
page-import-show-kept = Exceptions: { $count }
page-import-kept-CHANGED = Keeps what was changed since: { $fields }.
page-import-kept-GONE = Was retired or moved since.
page-import-kept-IN_USE = Stays, because it was used or changed after the list added it, or because it or another device on the list was moved.
page-import-kept-RECORD = Stays as imported. Only devices can be undone.
page-import-kept-REFUSED = Stays as imported, because the change was refused.
page-import-show-devices = Show the devices
# What to do on the page where a message of the importer names an option of the command line.
# The importer's remarks, by their `ListRemark.Code`. Words between backticks are shown as code.
page-import-remark-needs-kind = Choose a kind.
page-import-remark-needs-district = Choose a district.
page-import-remark-needs-crs = Choose the system of the coordinates.
page-import-remark-needs-decimal-mark = A number such as 1.100 can be read in two ways. Choose how numbers are written.
page-import-remark-needs-mapping = Check how the columns are read.
page-import-remark-twice = `{ $id }` is there twice; the first row counts.
page-import-remark-no-id = It has no id.
page-import-remark-cells = { $count ->
    [one] It has { $count } cell for { $columns } columns.
   *[other] It has { $count } cells for { $columns } columns.
}
page-import-remark-one-coordinate = One coordinate is missing.
page-import-remark-not-degrees = `{ $value }` is not in degrees, such as 56.15.
page-import-remark-no-latitude = `{ $value }` is no latitude. Are the coordinates swapped?
page-import-remark-not-number = `{ $value }` is not a number of { $unit }.
page-import-remark-below-minimum = `{ $value }` is below the minimum, `{ $minimum }`.
page-import-remark-wrong-column = Correct the values or the unit of the column `{ $column }`, or leave it out.
page-import-remark-sum = Row { $row } looks like a sum, but becomes a device. Remove it.
page-import-remark-no-room = Rows that have no room for the label `{ $label }`: { $count }.
page-import-remark-long-titles = Titles that are too long, and are left out: { $count }.
page-import-remark-at-origin = Devices at the position 0,0: { $count }, the first in row { $row }.
page-import-remark-far = Devices far from the others: { $count }, the first in row { $row }. Are the coordinates swapped?
page-import-remark-refused-column = Nothing can be imported because of the column `{ $column }`. Row { $row }:
page-import-remark-no-longitude = `{ $value }` is no longitude.
page-import-remark-no-place = Its position or geometry cannot be read.
page-import-remark-not-plain-number = `{ $value }` is not a number.
page-import-remark-not-whole = `{ $value }` is not a whole number.
page-import-remark-not-boolean = `{ $value }` is neither `true` nor `false`.
page-import-remark-not-choice = `{ $value }` is not one of `{ $choices }`.
page-import-remark-not-time = `{ $value }` is not a time, such as `2026-12-20 18:00`.
page-import-remark-not-id = `{ $value }` is not the id of a device.
page-import-remark-above-maximum = `{ $value }` is above the maximum, `{ $maximum }`.
page-import-remark-too-long = It is longer than { $count } bytes.
page-import-remark-shortened = A spreadsheet has shortened it to `{ $value }`. Format the column as text, and enter it again.
page-import-remark-other-district = `{ $value }` must be in the same district.
page-import-remark-no-kind = There is no kind `{ $kind }`.
page-import-remark-service = `{ $kind }` is a service, and cannot be imported.
page-import-remark-two-values = Two columns give different values of `{ $name }`. Leave one out.
page-import-remark-wrong-unit = The unit `{ $unit }` does not fit. Correct the heading, or leave the column out.
page-import-remark-wrong-values = Correct the values of `{ $name }`, or leave its column out.
page-import-remark-no-property = The column `{ $column }` sets no property. Check how the columns are read.
page-import-remark-no-target = Row { $row } refers to `{ $target }`, which is missing or of another kind.
page-import-remark-more-targets = Further references to what is missing or of another kind: { $count }.
page-import-remark-other-sheets = Other sheets are left out: `{ $sheets }`.
page-import-remark-no-sheet = There is no sheet `{ $sheet }`, only `{ $sheets }`.
page-import-remark-column-twice = The column `{ $column }` is there twice. Rename one.
page-import-remark-personal-ids = The ids are personal data, and cannot be erased later. Add a column `id` with running numbers.
page-import-remark-empty = The file is empty.
page-import-remark-damaged = The file is damaged, has a password, has another format, or is too large when it is unpacked. Save it again.
page-import-remark-encoding = Line { $line } is not in UTF-8. CSV files from Excel are usually in Windows-1252. If this file is not, save it again as UTF-8.
page-import-remark-open-quote = A quote in line { $line } is never closed.
page-import-remark-many-rows = The file has more than { $count } rows. Split it, or use `kvarter twin import`.
page-import-remark-removes = Devices that lose `{ $name }` because its cell is empty: { $count }.
page-import-remark-not-dev-eui = `{ $value }` is not a DevEUI of 16 hexadecimal digits. Correct it, and format the column as text to keep leading zeros.
page-import-remark-dev-eui-twice = An earlier row also has the DevEUI `{ $value }`. Correct one of them.
page-import-remark-wrong-dev-euis = Devices whose DevEUI is invalid or repeated: { $count }. The first is in row { $row }.
page-import-remark-other = This cannot be imported as it is.
page-import-remark-unnamed-columns = These columns are left out, because every reader would see their text: { $columns }. To keep one, choose Title or Label for it under Columns.
