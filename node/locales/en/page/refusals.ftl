### Why the cluster has refused a call: by its ErrorReason, or else by its status code.

page-refusal-reason-OUTCOME_UNKNOWN = No answer came in time. Check whether the change was made before you try again.
page-refusal-reason-BROKEN_CONTRACT = Kvarter has a defect. Check whether the change was made.
page-refusal-reason-DEFECT = Kvarter has a defect. Nothing was changed.
page-refusal-reason-OVERLOADED = The cluster is too busy. Try again shortly.
page-refusal-reason-DISK_FULL = A disk of the cluster is nearly full, so nothing was stored.
page-refusal-reason-VERSION_CONFLICT = Somebody has changed this in the meantime. Check it, and try again.
page-refusal-reason-LIMIT = This would exceed a limit.
page-refusal-reason-HELD = A setting with a higher priority is in force.
page-refusal-reason-KIND_IN_USE = There are still devices of this kind.
page-refusal-reason-GONE = These data are no longer kept.
page-refusal-code-invalid_argument = A value was refused as invalid.
page-refusal-code-not_found = This does not exist, or you may not see it.
page-refusal-code-permission_denied = You do not have the right to do this.
page-refusal-code-unauthenticated = You are no longer logged in.
page-refusal-code-unavailable = The cluster cannot answer now. Try again shortly.
page-refusal-code-resource_exhausted = This is too much at once.
page-refusal-code-deadline_exceeded = No answer came in time.
page-refusal-code-unimplemented = This node has an older version. Upgrade all nodes.
page-refusal-other = Something went wrong.
