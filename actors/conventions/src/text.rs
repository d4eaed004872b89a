//! Turns bytes into text. They are in the encoding that their byte order mark says, else in the one that the user has
//! named, else in UTF-8. Anything else is refused, since a guess can garble names without a warning.

use std::io::{self, BufRead, Cursor, Read};
use std::str::FromStr;

use encoding_rs::{Decoder, DecoderResult, UTF_8};

/// An encoding of the WHATWG Encoding Standard. The default is UTF-8.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Encoding(&'static encoding_rs::Encoding);

#[derive(Debug, thiserror::Error)]
#[error("`{0}` is not an encoding: use a name such as utf-8, windows-1252, windows-1250 or utf-16le")]
pub struct UnknownEncoding(String);

/// Bytes that are not valid in their encoding. The caller adds the remedy.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("line {line}: the text is not {encoding}")]
pub struct MalformedText {
    pub line: u64,
    /// A name such as `UTF-8`.
    pub encoding: &'static str,
}

impl Default for Encoding {
    fn default() -> Self {
        Self(UTF_8)
    }
}

impl FromStr for Encoding {
    type Err = UnknownEncoding;

    fn from_str(label: &str) -> Result<Self, UnknownEncoding> {
        let encoding = encoding_rs::Encoding::for_label_no_replacement(label.as_bytes());
        encoding.map(Self).ok_or_else(|| UnknownEncoding(label.to_owned()))
    }
}

impl Encoding {
    pub fn name(self) -> &'static str {
        self.0.name()
    }

    /// The text of `bytes`, without its byte order mark.
    pub fn decode(self, bytes: &[u8]) -> Result<String, MalformedText> {
        let mut text = String::new();
        decode_part(&mut self.0.new_decoder(), bytes, true, &mut text, 1).map(|()| text)
    }

    /// Like [`Encoding::decode`], for a stream. It yields UTF-8.
    pub fn reader<R: BufRead>(self, bytes: R) -> TextReader<R> {
        TextReader { bytes, decoder: self.0.new_decoder(), text: Cursor::default(), line: 1, end: None }
    }
}

impl MalformedText {
    /// The cause of an error of a [`TextReader`], unless its source has failed.
    pub fn of(error: &io::Error) -> Option<Self> {
        error.get_ref()?.downcast_ref().copied()
    }
}

/// Decodes bytes for which nobody can name an encoding.
pub fn decode(bytes: &[u8]) -> Result<String, MalformedText> {
    Encoding::default().decode(bytes)
}

/// Like [`decode`], for a file that a person has saved. It suits `fs::read(file).and_then(decode_file)`.
#[expect(clippy::needless_pass_by_value, reason = "it takes the result of `fs::read`")]
pub fn decode_file(bytes: Vec<u8>) -> io::Result<String> {
    decode(&bytes).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, format!("{error}: save it as UTF-8")))
}

/// The content of a PEM file in UTF-8. PEM is ASCII, so malformed bytes can only belong to comments, and are replaced.
/// A bundle of joined files can have a byte order mark before each certificate, which the parser would skip silently.
pub fn plain_pem(bytes: &[u8]) -> Vec<u8> {
    UTF_8.decode(bytes).0.replace('\u{feff}', "").into_bytes()
}

/// Puts the text of `bytes`, which begin in `line`, into the empty `text`. After an error, that has the valid start.
fn decode_part(
    decoder: &mut Decoder,
    bytes: &[u8],
    is_last: bool,
    text: &mut String,
    line: u64,
) -> Result<(), MalformedText> {
    text.reserve(decoder.max_utf8_buffer_length_without_replacement(bytes.len()).expect("the bytes are in memory"));
    match decoder.decode_to_string_without_replacement(bytes, text, is_last).0 {
        DecoderResult::InputEmpty => Ok(()),
        DecoderResult::OutputFull => unreachable!("the text has room for the worst case"),
        DecoderResult::Malformed(..) => {
            Err(MalformedText { line: line + line_feeds(text), encoding: decoder.encoding().name() })
        }
    }
}

fn line_feeds(text: &str) -> u64 {
    text.bytes().filter(|byte| *byte == b'\n').count() as u64
}

/// Yields the text up to the first malformed byte, and then fails with a [`MalformedText`].
pub struct TextReader<R> {
    bytes: R,
    decoder: Decoder,
    /// Decoded, and not yet read.
    text: Cursor<String>,
    /// The line in which the next bytes begin.
    line: u64,
    /// What follows `text`, once the decoder has finished.
    end: Option<Result<(), MalformedText>>,
}

impl<R: BufRead> Read for TextReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.text.fill_buf()?.is_empty() {
            if let Some(end) = self.end {
                return end.map(|()| 0).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error));
            }
            let bytes = self.bytes.fill_buf()?;
            let count = bytes.len();
            let mut text = String::new();
            let outcome = decode_part(&mut self.decoder, bytes, count == 0, &mut text, self.line);
            self.bytes.consume(count);
            self.end = (count == 0 || outcome.is_err()).then_some(outcome);
            self.line += line_feeds(&text);
            self.text = Cursor::new(text);
        }
        self.text.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks that a stream of single bytes gives the same.
    fn decoded(label: &str, bytes: &[u8]) -> Result<String, String> {
        let encoding: Encoding = label.parse().unwrap();
        let whole = encoding.decode(bytes).map_err(|error| error.to_string());
        let streamed = io::read_to_string(encoding.reader(io::BufReader::with_capacity(1, bytes)));
        assert_eq!(streamed.map_err(|error| MalformedText::of(&error).unwrap().to_string()), whole);
        whole
    }

    #[test]
    fn a_byte_order_mark_overrides_the_named_encoding() {
        let marked = "\u{feff}Mølle\r\n\u{feff}sti";
        let little: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for saved in [marked.as_bytes(), little.as_slice(), big.as_slice()] {
            assert_eq!(decoded("windows-1252", saved).unwrap(), "Mølle\r\n\u{feff}sti");
            assert_eq!(plain_pem(saved), "Mølle\r\nsti".as_bytes());
        }
    }

    #[test]
    fn another_encoding_is_refused_with_its_line_unless_it_is_named() {
        let polish = b"street\n\x8cwi\xeatokrzyska";
        assert_eq!(decoded("utf-8", polish).unwrap_err(), "line 2: the text is not UTF-8");
        assert_eq!(decoded("Windows-1250", polish).unwrap(), "street\nŚwiętokrzyska");
        assert_eq!(decoded("utf-8", b"a\n\n\xc3").unwrap_err(), "line 3: the text is not UTF-8");
        assert_eq!(decoded("utf-8", b"\xff\xfea\0b").unwrap_err(), "line 1: the text is not UTF-16LE");
        assert!("ansi".parse::<Encoding>().unwrap_err().to_string().contains("windows-1252"));
    }
}
