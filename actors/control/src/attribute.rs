//! The types from which [`crate::kinds`] is built. They tie an attribute to its kind and to the Rust type of its values.

use std::marker::PhantomData;

use kvarter_conventions::Point;
use serde::Deserialize;

use crate::{Value, ValueRef};

/// A built-in kind.
pub trait Kind: Copy + 'static {
    const NAME: &'static str;
    const CLASS: Class;
    /// It is a service whose gain is rough, and must be in no total.
    const IS_ROUGH: bool = false;
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Class {
    #[default]
    Device = 0,
    /// A control loop in one district, or in the whole city.
    Service = 1,
    /// A record for people and services, such as an incident or a work order. Its content consists of desired values,
    /// so that a person's entry has priority over a service's.
    Record = 2,
}

impl Class {
    pub fn from_message(class: u32) -> Option<Self> {
        [Self::Device, Self::Service, Self::Record].into_iter().find(|known| known.to_message() == class)
    }

    pub fn to_message(self) -> u32 {
        self as u32
    }
}

/// Where the values of an attribute come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The device reports it.
    Measured,
    /// A service computes it.
    Derived,
    /// A fact about the asset. A person's value wins over the reported one.
    Property,
    /// A property that names a twin. Without a value, a label of the same name counts.
    Reference,
}

impl Role {
    /// From the flags of an attribute in its kind.
    pub const fn of(is_property: bool, is_reference: bool, is_derived: bool) -> Self {
        match (is_property, is_reference, is_derived) {
            (true, true, _) => Self::Reference,
            (true, false, _) => Self::Property,
            (false, _, true) => Self::Derived,
            (false, _, false) => Self::Measured,
        }
    }
}

/// An attribute without its types, for lists of attributes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AttributeKey {
    pub kind: &'static str,
    pub name: &'static str,
    pub number: u32,
    pub role: Role,
    pub has_weekly_profile: bool,
}

/// An attribute of the kind `K` with values of the type `T`.
#[derive(Clone, Copy, Debug)]
pub struct Attribute<K, T> {
    pub key: AttributeKey,
    types: PhantomData<(K, T)>,
}

impl<K: Kind, T: Type> Attribute<K, T> {
    pub(crate) const fn new(key: AttributeKey) -> Self {
        Self { key, types: PhantomData }
    }

    /// The attribute with a value, as part of a record's content.
    pub fn with(self, value: T::Value<'_>) -> (&'static str, Value) {
        (self.key.name, T::write(value).to_value())
    }
}

/// The type of an attribute's values.
pub trait Type: Copy + 'static {
    type Value<'a>: Copy;

    /// `None`: the value has another type.
    fn read(value: ValueRef<'_>) -> Option<Self::Value<'_>>;

    fn write(value: Self::Value<'_>) -> ValueRef<'_>;
}

/// Numbers and integers.
pub trait Numeric: Type {}
impl Numeric for f64 {}
impl Numeric for i64 {}

/// Texts, and lists and geometries, which are stored as JSON.
#[derive(Clone, Copy, Debug)]
pub struct Text;

impl Type for f64 {
    type Value<'a> = Self;

    fn read(value: ValueRef<'_>) -> Option<Self> {
        value.number()
    }

    fn write(value: Self::Value<'_>) -> ValueRef<'_> {
        ValueRef::Number(value)
    }
}

macro_rules! plain_types {
    ($($Type:ty => $Variant:ident($Value:ty),)*) => {
        $(impl Type for $Type {
            type Value<'a> = $Value;

            fn read(value: ValueRef<'_>) -> Option<Self::Value<'_>> {
                if let ValueRef::$Variant(value) = value { Some(value) } else { None }
            }

            fn write(value: Self::Value<'_>) -> ValueRef<'_> {
                ValueRef::$Variant(value)
            }
        })*
    };
}

plain_types! {
    i64 => Integer(i64),
    bool => Boolean(bool),
    Point => Point(Point),
    Text => Text(&'a str),
}

/// Defines the type of an attribute with a fixed set of values.
macro_rules! enumeration {
    ($Enum:ident: $($Variant:ident = $name:literal,)*) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum $Enum {
            $($Variant,)*
        }

        impl $Enum {
            /// As it is stored and sent.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$Variant => $name,)*
                }
            }
        }

        impl Type for $Enum {
            type Value<'a> = Self;

            fn read(value: ValueRef<'_>) -> Option<Self> {
                match value {
                    $(ValueRef::Text($name) => Some(Self::$Variant),)*
                    _ => None,
                }
            }

            fn write(value: Self::Value<'_>) -> ValueRef<'_> {
                ValueRef::Text(value.name())
            }
        }
    };
}
pub(crate) use enumeration;
