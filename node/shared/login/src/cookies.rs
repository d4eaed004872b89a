//! Reads the cookies of a request, for the page and the portal.
//!
//! A browser also sends the cookies that other sites have set for a parent domain, such as `by=Århus` for
//! `.town.example`. They can have any bytes, lack a name or a value, and even have the name of one of ours. So the
//! headers are split as bytes, and a caller gets every cookie of a name, among which it has to recognise its own.

use http::HeaderMap;
use http::header::COOKIE;

/// The page and the portal accept a request head of this size. It has room for 30 cookies of the largest size that
/// browsers store.
pub const BROWSER_HEAD_BYTES_MAX: usize = 128 << 10;

/// The values of all cookies called `name`, except those that are not UTF-8. Their order does not show which is ours.
///
/// Quotes have no meaning here, since browsers end a value at the first semicolon even between quotes.
pub fn cookies<'a>(headers: &'a HeaderMap, name: &'a str) -> impl Iterator<Item = &'a str> {
    let pairs = headers.get_all(COOKIE).iter().flat_map(|line| line.as_bytes().split(|byte| *byte == b';'));
    pairs.filter_map(move |pair| {
        let value = pair.trim_ascii().strip_prefix(name.as_bytes())?.strip_prefix(b"=")?;
        std::str::from_utf8(value).ok()
    })
}

#[cfg(test)]
mod tests {
    use http::HeaderValue;

    use super::*;

    fn values(lines: &[&[u8]]) -> Vec<String> {
        let mut headers = HeaderMap::new();
        for line in lines {
            headers.append(COOKIE, HeaderValue::from_bytes(line).unwrap());
        }
        cookies(&headers, "ours").map(str::to_owned).collect()
    }

    #[test]
    fn a_foreign_cookie_neither_hides_ours_nor_passes_for_it() {
        let many = "other=1; ".repeat(5_000);
        let foreign: [&[u8]; 13] = [
            "by=Århus".as_bytes(),
            b"by=\xc5rhus",
            b"\xff=\xfe",
            b"ours=\xff",
            b"open=\"quote",
            b"json={\"a\": \"b, ours=2\"}",
            b"ours",
            b"=ours=2",
            b"",
            b"empty=",
            b"yours=2",
            b"ours-too=2; OURS=2",
            many.as_bytes(),
        ];
        let ours = b"ours=1".as_slice();
        for other in foreign {
            for parts in [[other, ours], [ours, other]] {
                assert_eq!(values(&parts), ["1"], "{}", other.escape_ascii());
                for separator in ["; ", ";"] {
                    let line = parts.join(separator.as_bytes());
                    assert_eq!(values(&[line.as_slice()]), ["1"], "{}", line.escape_ascii());
                }
            }
        }
    }

    #[test]
    fn every_cookie_of_a_name_is_returned() {
        let lines = ["ours=a; ours=", "ours=\"b\"; ours=c=d"].map(str::as_bytes);
        assert_eq!(values(&lines), ["a", "", "\"b\"", "c=d"]);
    }
}
