//! The keys of a mapping file; `node/docs/reference/modbus.md` describes them.
//!
//! Addresses and register contents are parsed as strings, because YAML numbers would lose the zeros of `00001` and the
//! `0x` of a bit pattern.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde::de::Deserializer;
use serde_json::Value as Json;

use super::address::AddressBase;
use super::direction::SignedPart;
use super::slot::{Type, WordOrder};
use crate::modbus::line::Framing;
use crate::modbus::register::Table;
use crate::plant::one_or_more::{Keys, OneOrMore};

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct File {
    pub(super) format: Option<String>,
    pub(super) kind: Option<String>,
    pub(super) model: Option<String>,
    pub(super) address_base: Option<AddressBase>,
    pub(super) word_order: Option<WordOrder>,
    pub(super) swap_bytes: bool,
    /// For each data type, the content or list of contents that means "no value".
    pub(super) missing: BTreeMap<Type, Json>,
    pub(super) unit_id: Option<u8>,
    pub(super) poll_s: Option<f64>,
    pub(super) framing: Framing,
    pub(super) timeout_s: Option<f64>,
    pub(super) pause_ms: u32,
    pub(super) registers_max: Option<u16>,
    pub(super) write_function: Option<u8>,
    pub(super) coil_function: Option<u8>,
    pub(super) attributes: BTreeMap<String, OneOrMore<RuleKeys>>,
    #[serde(deserialize_with = "stated")]
    pub(super) down: Option<DownKeys>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct DownKeys {
    pub(super) control: OneOrMore<ControlKeys>,
    pub(super) watchdog: Option<TimerKeys>,
    pub(super) revert: Option<TimerKeys>,
    pub(super) accept_no_heartbeat: bool,
    pub(super) offered: Option<OfferKeys>,
    pub(super) writes_per_day: Option<u32>,
    pub(super) outage_max_s: Option<u32>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct DirectionKeys {
    pub(super) positive: String,
    pub(super) negative: String,
    pub(super) zero: Option<String>,
}

/// The keys that locate a value in the registers.
#[derive(Clone, Copy)]
pub(super) struct SlotKeys<'k> {
    pub(super) addresses: [(Table, Option<&'k str>); 4],
    pub(super) r#type: Option<Type>,
    pub(super) word_order: Option<WordOrder>,
    pub(super) swap_bytes: Option<bool>,
    pub(super) bit: Option<&'k str>,
    pub(super) bits: Option<&'k str>,
}

/// Declares a struct that also has the [`SlotKeys`]. With serde's `flatten`, errors would name no key and no line.
macro_rules! with_slot_keys {
    ($Keys:ident { $($key:ident: $Type:ty,)+ }) => {
        #[derive(Debug, Default, Deserialize)]
        #[serde(default, deny_unknown_fields)]
        pub(super) struct $Keys {
            holding: Option<String>,
            input: Option<String>,
            coil: Option<String>,
            discrete: Option<String>,
            r#type: Option<Type>,
            word_order: Option<WordOrder>,
            swap_bytes: Option<bool>,
            bit: Option<String>,
            bits: Option<String>,
            $(pub(super) $key: $Type,)+
        }

        impl Keys for $Keys {
            const EXPECTED: &str = "a register such as {holding: 40001}";
        }

        impl $Keys {
            pub(super) fn slot(&self) -> SlotKeys<'_> {
                SlotKeys {
                    addresses: [
                        (Table::Holding, self.holding.as_deref()),
                        (Table::Input, self.input.as_deref()),
                        (Table::Coil, self.coil.as_deref()),
                        (Table::Discrete, self.discrete.as_deref()),
                    ],
                    r#type: self.r#type,
                    word_order: self.word_order,
                    swap_bytes: self.swap_bytes,
                    bit: self.bit.as_deref(),
                    bits: self.bits.as_deref(),
                }
            }
        }
    };
}

with_slot_keys!(RuleKeys {
    missing: Option<Json>,
    factor: Option<f64>,
    offset: Option<f64>,
    unit: Option<String>,
    round: bool,
    values: BTreeMap<String, Json>,
    r#else: Option<Json>,
    direction: Option<DirectionKeys>,
    optional: Option<bool>,
    down: OneOrMore<TargetKeys>,
});

with_slot_keys!(TargetKeys {
    factor: Option<f64>,
    offset: Option<f64>,
    unit: Option<String>,
    values: BTreeMap<String, Json>,
    direction: Option<DirectionKeys>,
    part: Option<SignedPart>,
    take: Option<String>,
    release: Option<String>,
    read_back: Option<bool>,
});

with_slot_keys!(ControlKeys {
    take: Option<String>,
    release: Option<String>,
    read_back: Option<bool>,
    first: bool,
});

with_slot_keys!(OfferKeys {
    value: Option<String>,
});

with_slot_keys!(TimerKeys {
    value: Option<String>,
    every_s: Option<f64>,
    timeout_s: Option<u32>,
});

impl SlotKeys<'_> {
    pub(super) fn has_address(&self) -> bool {
        self.addresses.iter().any(|(_, address)| address.is_some())
    }

    /// Returns whether the keys refer to whole registers, as opposed to a coil, a discrete input or single bits.
    pub(super) fn is_whole(&self) -> bool {
        let is_bit = |(table, address): &(Table, Option<&str>)| {
            address.is_some() && matches!(table, Table::Coil | Table::Discrete)
        };
        self.bit.is_none() && self.bits.is_none() && !self.addresses.iter().any(is_bit)
    }
}

/// Deserializes `down`, treating the key as present even if it has no value.
fn stated<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<DownKeys>, D::Error> {
    Ok(Some(Option::<DownKeys>::deserialize(deserializer)?.unwrap_or_default()))
}
