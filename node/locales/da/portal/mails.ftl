portal-follow-address = E-mail til opdateringer
portal-follow-privacy = Den bliver aldrig offentlig. Vi sletter den sammen med henvendelsen, eller når du afmelder dig.
portal-address-invalid = E-mailadressen er ikke gyldig. Skriv den som navn@example.org.
portal-follow-unconfirmed = Vil du have e-mails om denne henvendelse?
portal-follow-confirmed = Vi skriver til dig, når der sker noget.
portal-follow-ended = Du får ikke flere e-mails om denne henvendelse, og din adresse er slettet.
portal-follow-title = Besked på e-mail
portal-follow-confirm = Ja, hold mig orienteret
portal-follow-see-report = Se henvendelsen
portal-follow-end = Afmeld, og slet min adresse
portal-mail-confirm-subject = Bekræft venligst: { $about }
portal-mail-confirm =
    Henvendelse { $id }: { $about }

    Bekræft, at du vil have e-mails om denne henvendelse:
    { $link }

    Hvis du ikke har bedt om dem, skal du ikke gøre noget. Så sletter vi din adresse efter { $hours } timer.
portal-mail-update-subject = { $status }: { $about }
portal-mail-update =
    Henvendelse { $id }: { $about }

    { $updates }

    Se henvendelsen:
    { $page }

    Afmeld, og slet din adresse:
    { $link }
