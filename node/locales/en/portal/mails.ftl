### Mails to people who follow a report, and the page on which they confirm or end them.

portal-follow-address = E-mail for updates
portal-follow-privacy = It is never public. We erase it with the report, or when you unsubscribe.
portal-address-invalid = The e-mail address is not valid. Write it like name@example.org.
portal-follow-unconfirmed = Do you want e-mails about this report?
portal-follow-confirmed = We write to you when something happens.
portal-follow-ended = You get no more e-mails about this report, and your address is erased.
portal-follow-title = Updates by e-mail
portal-follow-confirm = Yes, keep me informed
portal-follow-see-report = See the report
portal-follow-end = Unsubscribe and erase my address
# $about is the category and the street.
portal-mail-confirm-subject = Please confirm: { $about }
portal-mail-confirm =
    Report { $id }: { $about }

    Confirm that you want e-mails about this report:
    { $link }

    If you have not asked for them, do nothing. We then erase your address after { $hours } hours.
portal-mail-update-subject = { $status }: { $about }
# $updates has a line for each update. $page and $link are addresses.
portal-mail-update =
    Report { $id }: { $about }

    { $updates }

    See the report:
    { $page }

    Unsubscribe and erase your address:
    { $link }
