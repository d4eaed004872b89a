//! The stored form of the positions in all shards' feeds, such as `1:70:0 2:31:4`.

use std::collections::BTreeMap;

use kvarter_api::v1::Position;
use serde::de::Error as _;
use serde::{Deserialize as _, Deserializer, Serializer};

type Positions = BTreeMap<u32, Position>;

pub(super) fn show(positions: &Positions) -> String {
    let text = |position: &Position| format!("{}:{}:{}", position.shard, position.index, position.ordinal);
    Vec::from_iter(positions.values().map(text)).join(" ")
}

pub(super) fn parse(text: &str) -> Option<Positions> {
    let position = |word: &str| {
        let (shard, rest) = word.split_once(':')?;
        let (index, ordinal) = rest.split_once(':')?;
        Some(Position { shard: shard.parse().ok()?, index: index.parse().ok()?, ordinal: ordinal.parse().ok()? })
    };
    text.split_whitespace().map(|word| position(word).map(|it| (it.shard, it))).collect()
}

pub(crate) fn serialize<S: Serializer>(positions: &Positions, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&show(positions))
}

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Positions, D::Error> {
    parse(&String::deserialize(deserializer)?).ok_or_else(|| D::Error::custom("the positions are malformed"))
}
