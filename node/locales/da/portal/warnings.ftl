portal-warnings-title = Varsler
portal-warnings-none = Kommunen har ingen gældende varsler.
portal-warnings-feed = Feed til andre systemer
portal-warning-extent = { $area } · til { $moment }
portal-warning-cancelled = Aflyst: { $headline }
portal-warning-exercise = Øvelse: { $headline }
