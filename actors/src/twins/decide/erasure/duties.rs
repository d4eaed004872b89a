//! Follows an address to the receivers of alarms that have it, and from those to the rotas in which they are on call.
//!
//! An erasure leaves the receiver's name and the rotas, since alarms must still reach somebody.

use std::collections::BTreeMap;

use kvarter_control::Kind as _;
use kvarter_control::kinds::{self, receiver, rota};
use kvarter_conventions::addresses::{addresses_in, split_receiver};

use super::{Search, Stored, contains_words, words};
use crate::TwinRef;
use crate::message::FoundReceiver;
use crate::migration::addresses::texts_with_addresses;
use crate::twins::setting;

impl<'a> Search<'a> {
    /// The names, errors and alarms of receivers in which an earlier release has stored an address that `is_wanted`.
    pub(super) fn texts_of_notifiers(&self, is_wanted: impl Fn(&str) -> bool) -> Vec<Stored<'a>> {
        let texts = texts_with_addresses(self.state, self.catalog);
        let texts = texts.map(|(twin, kind, desired)| Stored { twin, kind, desired });
        texts.filter(|value| addresses_in(value.text()).any(&is_wanted)).collect()
    }

    /// Returns the receivers whose address was found, and notes their names and their rotas as texts that stay.
    pub(super) fn find_duties(&mut self) -> Vec<FoundReceiver> {
        let is_address = |clue: &&Stored<'a>| clue.is(receiver::ADDRESS.key) || clue.is(receiver::RECEIVER.key);
        let addresses = self.clues.iter().filter(is_address);
        let addresses: BTreeMap<&str, Stored<'a>> = addresses.map(|clue| (clue.twin.name(), *clue)).collect();
        let state = self.state;
        let mut found = Vec::new();
        for Stored { twin, kind, .. } in addresses.into_values() {
            let (name, _) = split_receiver(self.text_of(twin, receiver::RECEIVER.key.name));
            let mut texts = self.values(twin, &[receiver::RECEIVER.key.name]);
            for record in state.records_of_kind(kinds::Rota::NAME) {
                let plans = self.values(record, &[rota::DUTY_PLAN.key.name]);
                texts.extend(plans.into_iter().filter(|plan| contains_words(plan.text(), &words(name))));
            }
            self.doubtful.extend(texts);
            found.push(FoundReceiver {
                record: twin.name().to_owned(),
                name: name.to_owned(),
                host: self.text_of(twin, receiver::HOST.key.name).to_owned(),
                is_configured: !setting::is_closed(kind, twin),
            });
        }
        found
    }

    /// The text in force, or an empty one.
    fn text_of(&self, twin: TwinRef<'a>, attribute: &str) -> &'a str {
        self.values(twin, &[attribute]).first().map_or("", Stored::text)
    }
}
