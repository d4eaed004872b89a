### Texts of the links of drivers and crews.

page-links-title = Links for drivers and crews
page-links-none = No links yet
page-links-none-hint = A link shows today's tour or a crew's work orders on a phone.
page-links-new-link = New link
page-links-sort = Who gets it
page-links-for-vehicle = Driver
page-links-for-crew = Crew
page-links-vehicle = Vehicle
page-links-vehicle-hint = It gets tours if it has a depot and a use, and its service is automatic.
# The label of a field with the name of a crew.
page-links-crew = Work orders assigned to
page-links-length = Valid for
page-links-one-day = 1 day
page-links-portal = Address of the portal
page-links-create = Make the link
page-links-address = Send this link
page-links-address-hint = It is shown only now. Everybody who has it can see this work and mark it as done. It ends if you lose your role.
page-links-too-long = A link works for at most { $days } days.
page-links-needs-https = Open this page with HTTPS to make a link.
page-links-revoke = Revoke
page-links-revoke-question = Revoke the link for { $who }?
page-links-revoke-consequence = It stops working at once. What the phone has not sent yet is lost.
