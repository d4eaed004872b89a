//! The actors that run the city on a node: its entry point, the shards that it leads, and their devices.
pub(crate) mod blocking;
pub(crate) mod city;
pub(crate) mod device;
pub(crate) mod shard;
pub(crate) mod supervision;
