//! BACnet's encoding of tagged values (clause 20.2 of the standard).
//!
//! Nothing here recurses or allocates by a length that the sender states, so any bytes are safe to read.

/// No value that the client reads has more levels.
const DEPTH_MAX: usize = 8;
const CONTEXT: u8 = 0x08;
/// Values of the three lowest bits of a tag, which otherwise hold the length.
const EXTENDED_LENGTH: u8 = 5;
const OPENING: u8 = 6;
const CLOSING: u8 = 7;
/// In the place of a tag's number: the number is in the next byte.
const EXTENDED_NUMBER: u8 = 15;
pub(crate) const BOOLEAN: u8 = 1;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    #[error("it ends too early")]
    Truncated,
    #[error("it is not BACnet/IP")]
    OtherProtocol,
    #[error("it states a wrong length")]
    WrongLength,
    #[error("it has a field that does not belong there")]
    UnexpectedTag,
    #[error("it is nested too deeply")]
    TooDeep,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tag<'a> {
    /// The number is the type of the value.
    Application(u8, &'a [u8]),
    /// The only value that is stored in the tag itself.
    Boolean(bool),
    /// The number is the place of the value in its message.
    Context(u8, &'a [u8]),
    Opening(u8),
    Closing(u8),
}

/// The bytes that are still to be read.
#[derive(Clone, Copy)]
pub(crate) struct Reader<'a>(pub(crate) &'a [u8]);

impl<'a> Reader<'a> {
    pub(crate) fn bytes(&mut self, count: usize) -> Result<&'a [u8], DecodeError> {
        self.0.split_off(..count).ok_or(DecodeError::Truncated)
    }

    pub(crate) fn byte(&mut self) -> Result<u8, DecodeError> {
        self.0.split_off_first().copied().ok_or(DecodeError::Truncated)
    }

    pub(crate) fn word(&mut self) -> Result<u16, DecodeError> {
        Ok(u16::from_be_bytes([self.byte()?, self.byte()?]))
    }

    pub(crate) fn tag(&mut self) -> Result<Tag<'a>, DecodeError> {
        let first = self.byte()?;
        let number = match first >> 4 {
            EXTENDED_NUMBER => self.byte()?,
            number => number,
        };
        let is_context = first & CONTEXT != 0;
        let length = match first & 0x07 {
            OPENING if is_context => return Ok(Tag::Opening(number)),
            CLOSING if is_context => return Ok(Tag::Closing(number)),
            OPENING | CLOSING => return Err(DecodeError::UnexpectedTag),
            value if !is_context && number == BOOLEAN => return Ok(Tag::Boolean(value != 0)),
            EXTENDED_LENGTH => match self.byte()? {
                254 => usize::from(self.word()?),
                // Four bytes of length would follow, for more than a datagram holds.
                255 => return Err(DecodeError::WrongLength),
                length => usize::from(length),
            },
            length => usize::from(length),
        };
        let content = self.bytes(length)?;
        Ok(if is_context { Tag::Context(number, content) } else { Tag::Application(number, content) })
    }

    /// Reads the next tag only if it is `tag`.
    pub(crate) fn take(&mut self, tag: Tag<'_>) -> bool {
        let mut ahead = *self;
        let is_next = ahead.tag() == Ok(tag);
        if is_next {
            *self = ahead;
        }
        is_next
    }

    pub(crate) fn require(&mut self, tag: Tag<'_>) -> Result<(), DecodeError> {
        if self.tag()? == tag { Ok(()) } else { Err(DecodeError::UnexpectedTag) }
    }

    /// Reads an unsigned number with the context tag `number`.
    pub(crate) fn field(&mut self, number: u8) -> Result<u32, DecodeError> {
        match self.tag()? {
            Tag::Context(found, content) if found == number => unsigned(content),
            _ => Err(DecodeError::UnexpectedTag),
        }
    }

    pub(crate) fn optional_field(&mut self, number: u8) -> Option<u32> {
        let mut ahead = *self;
        let value = ahead.field(number).ok()?;
        *self = ahead;
        Some(value)
    }

    /// Skips everything up to and including the tag that closes `number`, which has just been opened.
    pub(crate) fn skip_to_closing(&mut self, number: u8) -> Result<(), DecodeError> {
        let mut open = vec![number];
        while let Some(&innermost) = open.last() {
            match self.tag()? {
                Tag::Opening(_) if open.len() == DEPTH_MAX => return Err(DecodeError::TooDeep),
                Tag::Opening(number) => open.push(number),
                Tag::Closing(number) if number == innermost => open.truncate(open.len() - 1),
                Tag::Closing(_) => return Err(DecodeError::UnexpectedTag),
                Tag::Application(..) | Tag::Boolean(_) | Tag::Context(..) => {}
            }
        }
        Ok(())
    }
}

pub(crate) fn unsigned<T: TryFrom<u64>>(content: &[u8]) -> Result<T, DecodeError> {
    if !(1..=8).contains(&content.len()) {
        return Err(DecodeError::WrongLength);
    }
    let number = content.iter().fold(0, |number, byte| number << 8 | u64::from(*byte));
    T::try_from(number).ok().ok_or(DecodeError::WrongLength)
}

/// The fewest bytes that hold `number`.
pub(crate) fn unsigned_bytes(number: u64) -> Vec<u8> {
    let bytes = number.to_be_bytes();
    let zeros = bytes[..7].iter().take_while(|byte| **byte == 0).count();
    bytes[zeros..].to_vec()
}

impl Tag<'_> {
    /// The client writes only tags with a number below 15 and at most 8 bytes.
    pub(crate) fn encode(self, out: &mut Vec<u8>) {
        let (first, content) = match self {
            Self::Opening(number) => return out.push(number << 4 | CONTEXT | OPENING),
            Self::Closing(number) => return out.push(number << 4 | CONTEXT | CLOSING),
            Self::Boolean(value) => return out.push(BOOLEAN << 4 | u8::from(value)),
            Self::Application(number, content) => (number << 4, content),
            Self::Context(number, content) => (number << 4 | CONTEXT, content),
        };
        let length = u8::try_from(content.len()).expect("the client writes only numbers");
        if length < EXTENDED_LENGTH {
            out.push(first | length);
        } else {
            out.extend([first | EXTENDED_LENGTH, length]);
        }
        out.extend(content);
    }
}
