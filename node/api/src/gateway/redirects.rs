//! The aliases under which a stream has attached the new names of moved devices. Pure.
//!
//! The program keeps its *own* alias, so a move changes nothing about its holds and commands. The node needs another
//! alias, since the unacknowledged readings of the old one must still reach the old shard.

use std::collections::BTreeMap;

use kvarter_conventions::HOPS_MAX;

use super::aliases::Aliases;
use crate::v1::{AttachedDevice, Attachment, DeviceMoved};

#[derive(Debug, Default)]
pub(super) struct Redirects {
    pub(super) used: Aliases,
    by_own: BTreeMap<u32, Redirect>,
    /// The own alias for each one that the stream has chosen.
    owners: BTreeMap<u32, u32>,
}

#[derive(Debug, Default)]
struct Redirect {
    alias: u32,
    hops: usize,
    /// The node's answer to the attachment of `alias`.
    answer: Option<AttachedDevice>,
    /// Whether `answer` is from an earlier connection. A restore may have undone the move since.
    is_stale: bool,
}

impl Redirects {
    /// The alias under which the node knows the device now.
    pub(super) fn current(&self, own: u32) -> u32 {
        self.by_own.get(&own).map_or(own, |redirect| redirect.alias)
    }

    /// Whether the device may be about to return to an earlier alias.
    pub(super) fn is_stale(&self, own: u32) -> bool {
        self.by_own.get(&own).is_some_and(|redirect| redirect.is_stale)
    }

    /// Call it for each new connection, on which all aliases are attached again.
    pub(super) fn resume(&mut self) {
        self.by_own.values_mut().for_each(|redirect| redirect.is_stale = true);
    }

    fn own(&self, alias: u32) -> u32 {
        self.owners.get(&alias).copied().unwrap_or(alias)
    }

    /// The own alias, unless the device has left `alias`.
    pub(super) fn own_if_current(&self, alias: u32) -> Option<u32> {
        Some(self.own(alias)).filter(|own| self.current(*own) == alias)
    }

    /// The attachment to send. `None`: the move is known, or cannot be followed, so that the device stays refused.
    pub(super) fn follow(&mut self, moved: DeviceMoved) -> Option<Attachment> {
        let own = self.own_if_current(moved.alias)?;
        let hops = self.by_own.get(&own).map_or(0, |redirect| redirect.hops) + 1;
        if hops > HOPS_MAX {
            return None;
        }
        let alias = self.used.claim_highest(self.owners.keys().next().copied())?;
        self.owners.insert(alias, own);
        self.by_own.insert(own, Redirect { alias, hops, ..Redirect::default() });
        Some(Attachment { alias, device: moved.device, first: false })
    }

    /// Takes the node's answer for any alias.
    pub(super) fn answered(&mut self, answer: &AttachedDevice) {
        let own = self.own(answer.alias);
        let Some(redirect) = self.by_own.get_mut(&own) else { return };
        let is_current = redirect.alias == answer.alias;
        // An earlier name is valid again after a restore, or when the device has returned.
        if answer.error.is_empty() && (is_current || redirect.is_stale || redirect.answer.is_some()) {
            *redirect = Redirect { alias: answer.alias, hops: 0, answer: Some(answer.clone()), is_stale: false };
        } else if is_current {
            redirect.answer = Some(answer.clone());
            redirect.is_stale = false;
        }
    }

    /// The program's answer for one of its attachments. `None`: the new name has no answer yet.
    pub(super) fn outcome(&self, first: &AttachedDevice) -> Option<AttachedDevice> {
        let Some(redirect) = self.by_own.get(&first.alias) else { return Some(first.clone()) };
        Some(AttachedDevice { alias: first.alias, ..redirect.answer.clone()? })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn follow(redirects: &mut Redirects, alias: u32) -> Option<u32> {
        redirects.follow(DeviceMoved { alias, device: String::new() }).map(|attachment| attachment.alias)
    }

    fn answer(alias: u32, error: &str) -> AttachedDevice {
        AttachedDevice { alias, shard: 1, error: error.to_owned() }
    }

    #[test]
    fn a_chain_of_moves_is_followed_once_and_a_restore_takes_it_back() {
        let mut redirects = Redirects::default();
        let second = follow(&mut redirects, 7).unwrap();
        assert_eq!(follow(&mut redirects, 7), None);
        let third = follow(&mut redirects, second).unwrap();
        redirects.answered(&answer(second, "moved"));
        assert_eq!(redirects.outcome(&answer(7, "moved")), None);
        redirects.answered(&answer(third, ""));
        assert_eq!(redirects.outcome(&answer(7, "moved")), Some(answer(7, "")));
        assert_eq!([7, second, third].map(|alias| redirects.own_if_current(alias)), [None, None, Some(7)]);

        redirects.answered(&answer(7, ""));
        redirects.answered(&answer(third, "not registered"));
        assert_eq!(redirects.current(7), 7);
    }

    #[test]
    fn after_a_resume_a_move_is_stale_until_a_name_is_accepted_or_the_newest_is_refused() {
        for (old_error, new_error) in [("", "not registered"), ("moved", ""), ("moved", "retired")] {
            let mut redirects = Redirects::default();
            let new = follow(&mut redirects, 7).unwrap();
            redirects.resume();
            assert!(redirects.is_stale(7) && !redirects.is_stale(8));
            redirects.answered(&answer(7, old_error));
            assert_eq!(redirects.is_stale(7), !old_error.is_empty());
            redirects.answered(&answer(new, new_error));
            assert!(!redirects.is_stale(7));
            assert_eq!(redirects.current(7), if old_error.is_empty() { 7 } else { new });
        }
    }

    #[test]
    fn a_circle_of_moves_ends() {
        let mut redirects = Redirects::default();
        let aliases = std::iter::successors(Some(0), |alias| follow(&mut redirects, *alias));
        assert_eq!(aliases.count(), HOPS_MAX + 1);
    }
}
