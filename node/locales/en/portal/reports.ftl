### Citizens report a problem, and follow its progress.

# Above a form with several steps.
portal-step = Step { $number } of { $all }
portal-report-title = Report a problem
portal-report-category-question = What is it about?
portal-place-known = Is it this one? We know of it.
portal-place-confirm = It is here
portal-place-another = No, mine is another
portal-place-in-words = Describe the place in words
portal-place-invalid = The link has no valid place.
portal-place-map = Map for choosing the place
portal-place-west = Move west
portal-place-north = Move north
portal-place-south = Move south
portal-place-east = Move east
portal-place-zoom-in = Zoom in
portal-place-zoom-out = Zoom out
portal-place-hint = Tap the map or use the arrows to move the pin.
portal-place-question = Where is it?
portal-place-locate = Use my position
portal-place-no-position = Your position is not available. Choose the place in another way.
portal-place-street = Street
portal-place-coordinates = Coordinates, such as 56.15, 10.21
# The button of a search.
portal-find = Find
portal-place-not-found = We cannot find that. Try again, or describe the place in words.
portal-place-more = { $more } more: type more of the name.
# $title is a category or a fault, such as "Street light".
portal-known-title = { $title }, { $distance } m away
portal-known-follow = Yes, tell me when it is repaired
# An alarm of a device that has no title.
portal-known-fault = Fault
# $event is a title from the kind `report`, such as "Delayed". $answer is from staff, and may be empty.
portal-report-update-with-date = { $event }. Expected by { $date }. { $answer }
# $status is the title of the status `forwarded` in the kind `report`.
portal-report-forwarded = { $status } to { $receiver }
portal-danger-call = Call { $number }
# $call is a link with the previous text.
portal-danger-advice = Is anybody in danger? { $call }. Reports are not read at once.
# $problem is a sentence about why the form was refused.
portal-report-photos-again = { $problem } Choose your photos again.
# The label of a field that may stay empty.
portal-optional = { $label } (optional)
portal-report-description = What is wrong?
portal-report-address = Address or landmark
portal-report-photos = Up to { $most } photos
portal-report-privacy = The category and the pin are public at once. Your text and photos are public only if our staff publish them. Please leave out names and faces.
portal-report-send = Send the report
# The number of a new report or idea is taken, which is rare. Another text gets another number.
portal-send-changed = Please change a word, and send it again.
portal-report-field-too-long = “{ $field }” is too long. Shorten it to { $count } characters.
portal-report-no-place = Please say where it is.
portal-report-address-too-long = The address is too long: at most { $bytes } bytes.
portal-report-too-many-photos = Send at most { $most } photos.
portal-place-outside = That place is far outside of the town.
portal-report-description-too-long = The description is too long: at most { $characters } characters and { $bytes } bytes.
portal-photo-unreadable = We cannot read that photo. Send it as JPEG or PNG.
portal-photo-too-large = That photo is too large: at most { $megapixels } megapixels.
portal-photo-refused = This town takes no photos.
portal-map-of-place = Map of the place
portal-report-number = Report { $id }
portal-report-thanks = Thank you. We have your report.
portal-report-needs-link = This needs the link that you got with your report.
# $category is the code of a category of reports.
portal-report-told-by-device = { $category ->
    [lamp] The lamp told us { $moment }.
    [signal] The traffic light told us { $moment }.
    [bin] The bin told us { $moment }.
   *[other] A sensor told us { $moment }.
}
portal-report-expected = Expected by { $day }
portal-report-date-soon = A date will appear here shortly
portal-report-no-date = We cannot promise a date
portal-report-reported = Reported { $moment }.
portal-report-own-link = your own link
portal-report-public-link = the public link
# $own and $public are links with the previous two texts.
portal-report-links = Bookmark { $own } to see what happens. To tell your neighbours, share { $public }.
portal-report-bookmark = Bookmark this page to see what happens.
portal-follow-asked = To get updates, open the link in the e-mail that we send you. If none comes, confirm our earlier ones, and ask again.
portal-follow = Keep me informed
portal-report-text-title = The report
portal-report-photo = Photo of the problem
portal-report-private = Only you and our staff see this.
portal-report-history = What has happened
portal-report-reopen-question = Is it still wrong? Tell us how.
portal-report-reopen = Reopen the report
portal-report-erase-confirm = Erase my text and photos for good. The work goes on.
portal-report-erase = Erase
portal-report-update = { $event }. { $answer }
portal-open311-follow = Follow the report at { $link }
# $notice is the previous text.
portal-open311-danger = If anybody is in danger, call { $number }. { $notice }
portal-open311-photo-dropped = (A photo came with this. It was not stored.)
# A report with one of these is answered with the emergency number. Do not translate them one by one: list the parts of
# words that mean danger in your language, with commas between them. _ marks the beginning or the end of a word.
portal-danger-words =
    _fire_, _flames, _smoke, _burning, _gas_, danger, explo, injur, unconscious, bleeding, drown, trapped, collaps, accident,
    _sparks, _sparking, _live wire, electric shock
