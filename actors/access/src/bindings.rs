//! Grants and revokes roles. Nobody gives or takes more than they hold.

use crate::{Binding, CERTIFICATES, ChangeError, Identity, Permission, Policy, Role, Scope, Subject};

/// Bindings of a cluster. Every change writes the whole policy.
pub const BINDINGS_MAX: usize = 2_000;
/// Districts, kinds and labels of one binding together. They travel with each request of its subject.
pub const SCOPE_VALUES_MAX: usize = 100;

impl Policy {
    /// Adds `binding`, or replaces the one with the same subject, role and scope. Returns whether anything changed.
    pub fn grant(&mut self, caller: &Identity, binding: Binding, now_us: i64) -> Result<bool, ChangeError> {
        let granted_by = caller.subject.clone();
        let mut binding = Binding { granted_by, granted_us: now_us, first_granted_us: now_us, ..binding.checked()? };
        if binding.has_ended(now_us) {
            return Err(ChangeError::Invalid { field: "until_time", problem: "is in the past".to_owned() });
        }
        self.check_holds(caller, &binding, now_us)?;
        self.bindings.retain(|known| !(known.has_ended(now_us) && known.is_same(&binding)));
        if let Some(index) = self.bindings.iter().position(|known| known.is_same(&binding) && !known.is_configured) {
            let known = &self.bindings[index];
            // Only a revocation narrows a binding, since it asks about holds. A file from 0.3.0 would narrow them all.
            binding.omits_people &= known.omits_people;
            let terms = |binding: &Binding| (binding.until_us, binding.hold_max_s, binding.omits_people);
            if terms(known) == terms(&binding) {
                return Ok(false);
            }
            // An earlier end takes something away.
            self.check_holds(caller, known, now_us)?;
            binding.first_granted_us = self.bindings.remove(index).since_us();
        }
        if self.bindings.len() >= BINDINGS_MAX {
            let problem = format!("a cluster has at most {BINDINGS_MAX} bindings: grant roles to groups");
            return Err(ChangeError::Limit { problem });
        }
        self.bindings.push(binding);
        self.sort_bindings();
        Ok(true)
    }

    /// Removes the bindings of a subject with `role`: the one with `scope`, or else all. Returns them.
    pub fn revoke_role(
        &mut self,
        caller: &Identity,
        subject: &str,
        role: &str,
        scope: Option<Scope>,
        now_us: i64,
    ) -> Result<Vec<Binding>, ChangeError> {
        let role = role_named(role)?.name;
        let scope = scope.map(Scope::sorted);
        let is_meant =
            |binding: &&Binding| binding.role == role && scope.as_ref().is_none_or(|scope| scope == binding.scope());
        let visible = self.bindings_for(subject).filter(|binding| self.may_see(caller, binding, now_us));
        let revoked: Vec<_> = visible.filter(is_meant).cloned().collect();
        for binding in &revoked {
            self.check_holds(caller, binding, now_us)?;
            if binding.is_configured {
                let problem = format!("`{role}={subject}` is in the nodes' setting `access.grants`: remove it there");
                return Err(ChangeError::Limit { problem });
            }
        }
        self.bindings.retain(|binding| !revoked.contains(binding));
        Ok(revoked)
    }

    /// Auditors see all bindings, admins those within their scope, and everybody their own.
    pub fn may_see(&self, caller: &Identity, binding: &Binding, now_us: i64) -> bool {
        let own = self.bindings_of(caller, now_us);
        let sees = |own: &Binding| own.role == Role::ADMIN && own.scope().includes(binding.scope());
        own.iter().any(|own| *own == binding || sees(own))
            || self.rights(caller, now_us).allows_everywhere(Permission::Audit)
    }

    /// Only an admin may grant, and an admin holds every role, within its scope and until its end.
    pub(crate) fn check_holds(&self, caller: &Identity, binding: &Binding, now_us: i64) -> Result<(), ChangeError> {
        let mut own = self.bindings_of(caller, now_us);
        own.retain(|own| own.role == Role::ADMIN && own.scope().includes(binding.scope()));
        let end_us = |binding: &Binding| binding.until_us.unwrap_or(i64::MAX);
        let problem = if own.is_empty() || caller.only_reads {
            let scope = if binding.scope().is_whole_city() { "the whole city" } else { &binding.scope().to_string() };
            format!("you are no admin of {scope}, and nobody grants or revokes more than they hold")
        } else if own.iter().all(|own| end_us(own) < end_us(binding)) {
            format!("your own role `admin` ends before this role `{}` does", binding.role)
        } else {
            return Ok(());
        };
        Err(ChangeError::Forbidden { problem })
    }
}

impl Binding {
    /// Reads `ROLE=SUBJECT` from a node's settings.
    pub fn configured(text: &str) -> Result<Self, ChangeError> {
        let invalid = |problem: String| ChangeError::Invalid { field: "subject", problem };
        let (role, subject) = text.split_once('=').ok_or_else(|| invalid("write ROLE=SUBJECT".to_owned()))?;
        let subject = Subject::parse(subject).map_err(|error| invalid(error.to_string()))?;
        if !matches!(subject, Subject::Client(_) | Subject::Group(_)) {
            return Err(invalid("settings can name only client:NAME and group:NAME".to_owned()));
        }
        Self { subject: subject.to_string(), role: role.trim().to_owned(), ..Self::default() }.checked()
    }

    /// In the form in which bindings are stored and compared.
    fn checked(self) -> Result<Self, ChangeError> {
        let role = role_named(&self.role)?;
        let scope = self.scope.map(Scope::sorted).filter(|scope| !scope.is_whole_city());
        if let Some(problem) = scope.as_ref().and_then(|scope| misfit(role, scope)) {
            return Err(ChangeError::Invalid { field: "scope", problem });
        }
        if self.subject == CERTIFICATES && role.name == Role::ADMIN && scope.is_some() {
            let problem = "grant the role to single clients instead of all certificates".to_owned();
            return Err(ChangeError::Invalid { field: "subject", problem });
        }
        let binding = Self { role: role.name.to_owned(), scope, ..self };
        Ok(Self { hold_max_s: binding.hold_max_or_default_s(), ..binding })
    }

    /// Since when the subject has this role without a break, as far as that is known.
    pub(crate) fn since_us(&self) -> i64 {
        if self.first_granted_us == 0 { self.granted_us } else { self.first_granted_us }
    }

    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self.subject == other.subject && self.role == other.role && self.scope == other.scope
    }
}

impl Scope {
    fn sorted(mut self) -> Self {
        for values in [&mut self.districts, &mut self.kinds] {
            values.sort_unstable();
            values.dedup();
        }
        self
    }
}

/// Why `role` would not work as expected within `scope`.
fn misfit(role: &Role, scope: &Scope) -> Option<String> {
    let name = role.name;
    if scope.districts.len() + scope.kinds.len() + scope.labels.len() > SCOPE_VALUES_MAX {
        Some(format!("a binding has at most {SCOPE_VALUES_MAX} districts, kinds and labels together"))
    } else if role.permissions().all(Permission::is_for_cluster) || name == "notifier" {
        Some(format!("the role `{name}` is for the whole cluster: grant it without a district, kind or label"))
    } else if name == "service" && !scope.labels.is_empty() {
        Some("a service reads whole districts: limit the role `service` by districts and kinds".to_owned())
    } else {
        None
    }
}

fn role_named(name: &str) -> Result<&'static Role, ChangeError> {
    Role::named(name).ok_or_else(|| {
        let names: Vec<_> = Role::ALL.iter().map(|role| role.name).collect();
        let problem = format!("there is no role `{name}`; the roles are {}", names.join(", "));
        ChangeError::Invalid { field: "role", problem }
    })
}
