//! The names of files in the portal's store, on which portals, nodes and backups agree. All are relative to `--photos`.

/// Has the id of the town to which the store belongs.
pub const TOWN: &str = "town";

/// Extensions of the files of a round. The key opens the ballots, so no backup has it.
pub const VOTE_KEY: &str = "key";
/// The key, encrypted for the town's escrow.
pub const VOTE_SEALED_KEY: &str = "sealed";
pub const VOTE_BALLOTS: &str = "pb";
pub const VOTE_OUTCOME: &str = "json";

pub const VOTES: &str = "votes";
const ERASED: &str = "erased/";

/// `report` is the last part of the record's name, such as `report-7`.
pub fn photo(report: &str, id: &str) -> String {
    format!("{report}.{id}.jpg")
}

pub fn vote(fingerprint: &str, extension: &str) -> String {
    format!("{VOTES}/{fingerprint}.{extension}")
}

/// The empty file that a portal writes before it deletes `file`. Only this tells a deletion from a loss.
pub fn tombstone(file: &str) -> String {
    format!("{ERASED}{file}")
}

/// The file whose deletion `name` records, if it is a [`tombstone`].
pub fn erased_by(name: &str) -> Option<&str> {
    name.strip_prefix(ERASED)
}

/// The extension, if `name` is a file of a round.
pub fn vote_extension(name: &str) -> Option<&str> {
    Some(name.strip_prefix(VOTES)?.strip_prefix('/')?.rsplit_once('.')?.1)
}
