### Texts of the codes with which citizens vote.

page-codes-title = Codes for voters
page-codes-turnout = Codes: { $codes }. Votes cast: { $ballots }.
page-codes-none = This round has no codes. Nobody can vote, unless the portal has a login for citizens.
page-codes-count = Codes in all
page-codes-hint = Give each person one code. Earlier codes are printed again, and nobody can log in instead. To allow both, use `kvarter vote codes { $round } --voters FILE`.
page-codes-save = Download codes to print
page-codes-slip = Vote at { $address } with this code. It works once: keep it to yourself.
page-codes-has-other-voters = This round has a list of voters, or people have logged in to it. These codes would give them a second vote.
page-codes-needs-https = The browser makes codes only on a page with HTTPS.
page-codes-needs-role = An operator or an admin can make codes for voters.
