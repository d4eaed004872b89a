//! The properties that the client reads, and references to them.

use crate::object::ObjectId;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Property(pub(crate) u32);

/// A property of an object, or one element of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reference {
    pub object: ObjectId,
    pub property: Property,
    /// Elements of an array count from 1. Element 0 is its length.
    pub index: Option<u32>,
}

impl Property {
    /// Stands for all properties of an object. The client never asks for it.
    pub(crate) const ALL: Self = Self(8);
    pub const DESCRIPTION: Self = Self(28);
    pub const MAX_PRES_VALUE: Self = Self(65);
    pub const MIN_PRES_VALUE: Self = Self(69);
    pub const MODEL_NAME: Self = Self(70);
    pub const NUMBER_OF_STATES: Self = Self(74);
    pub const OBJECT_IDENTIFIER: Self = Self(75);
    pub const OBJECT_LIST: Self = Self(76);
    pub const OBJECT_NAME: Self = Self(77);
    pub const PRESENT_VALUE: Self = Self(85);
    pub const PRIORITY_ARRAY: Self = Self(87);
    pub const STATE_TEXT: Self = Self(110);
    pub const STATUS_FLAGS: Self = Self(111);
    pub const UNITS: Self = Self(117);
    pub const VENDOR_NAME: Self = Self(121);
    pub(crate) const TIME_OF_DEVICE_RESTART: Self = Self(203);

    pub fn of(self, object: ObjectId) -> Reference {
        Reference { object, property: self, index: None }
    }
}

impl Reference {
    pub(crate) fn element(self, index: u32) -> Self {
        Self { index: Some(index), ..self }
    }

    pub(crate) fn is_whole_array(self) -> bool {
        let arrays = [Property::OBJECT_LIST, Property::PRIORITY_ARRAY, Property::STATE_TEXT];
        self.index.is_none() && arrays.contains(&self.property)
    }

    /// Whether a reply that names `echo` is about this reference.
    pub(crate) fn is_echoed_by(self, echo: Self) -> bool {
        let is_own_device =
            self.object == ObjectId::THIS_DEVICE && echo.object.object_type() == self.object.object_type();
        (self.object == echo.object || is_own_device) && self.property == echo.property && self.index == echo.index
    }
}
