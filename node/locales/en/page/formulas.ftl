### Texts of formulas: their list, their editor, and their results on a device.

page-formulas-new = New formula
page-formulas-none = No formulas yet
page-formulas-none-hint = A formula computes a value or an alarm from other values, such as the total use of a building’s meters.
page-formulas-not-found = This formula does not exist, or you may not see it.
page-formulas-problem = This formula gets no new results:
page-formulas-remove-question = Remove { $title }?
page-formulas-remove-consequence = Its results and its alarms disappear. The readings that it uses stay.
# Those who may read a device may read its released result, also without the right to read the inputs.
page-formulas-released = Released
page-formulas-release = Release
page-formulas-release-question = Release { $title }?
page-formulas-release-consequence = Everybody who may read a device can then read its result, without the right to read the inputs. A total of fewer than five households has no value.
page-formulas-end-release = End release
page-formulas-edit-ends-release = This formula is released. Any change except a new title ends the release.

## The editor

page-formulas-examples = Start from an example
page-formulas-example-cooling = Cooling
page-formulas-example-heatUse = Heat use
page-formulas-example-heatPerArea = Heat use per m²
page-formulas-example-loss = Water loss of a zone
page-formulas-example-noFlow = Pump without flow
page-formulas-example-unused = No use for 24 hours
page-formulas-name-hint = The name has only letters from A to Z, digits and _. Other formulas and exports use it.
page-formulas-name-taken = Another formula has this name.
page-formulas-for-kind = All of a kind
page-formulas-for-device = One device
page-formulas-device-hint = Such as north/zone. For a total that belongs to no device, enter a new name.
page-formulas-not-device = Enter the district and the device, such as north/zone.
page-formulas-text = Formula
page-formulas-unit = Unit
# The unit that is used if none is entered.
page-formulas-unit-hint = From the inputs
page-formulas-alarm = Alarm while it is true
page-formulas-no-alarm = No alarm
page-formulas-syntax = How to write a formula
page-formulas-syntax-arithmetic = Arithmetic
page-formulas-syntax-conditions = Conditions
page-formulas-syntax-values = A value of the device, of a device that it refers to, or of a named device
page-formulas-syntax-use = The rise of a counter in each hour, or in a window
page-formulas-syntax-windows = Windows over the times of readings
page-formulas-syntax-totals = A total over devices. All that follows the kind is optional.
page-formulas-syntax-units = A number with a unit
page-formulas-attributes = The values of this kind

## The preview

page-formulas-preview = Preview
page-formulas-preview-hint = Choose the devices and enter a formula to see its results.
page-formulas-empty-selection = No device matches { $labels }. Check the spelling and the letter case.
page-formulas-preview-mistake = Correct the formula to see its results.
page-formulas-result-condition = Yes or no
page-formulas-result-number = A number
page-formulas-result-number-in = A number in { $unit }
page-formulas-result-amount = An amount for each hour
page-formulas-result-amount-in = { $unit } for each hour
# $times is such as “3 times”, and $devices such as “200 devices”.
page-formulas-raised = In this week, the alarm would have been raised { $times } on the { $devices } checked.
page-formulas-became-true = In this week, it became true { $times } on the { $devices } checked.
page-formulas-times = { $count ->
    [one] once
   *[other] { $count } times
}

## Results

page-formulas-no-value = No value
# Beside a total: the devices whose values are missing or uncertain.
page-formulas-left-out = { $count } left out
page-formulas-in-hour = in the hour until { $time }
# The heading of a column in a spreadsheet.
page-formulas-hourly-heading = { $attribute }, in the hour before
