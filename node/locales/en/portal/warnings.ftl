### Warnings to the public. Staff write their headlines and instructions.

portal-warnings-title = Warnings
portal-warnings-none = The town has no warning in force.
portal-warnings-feed = Feed for other systems
portal-warning-extent = { $area } · until { $moment }
portal-warning-cancelled = Cancelled: { $headline }
portal-warning-exercise = Exercise: { $headline }
