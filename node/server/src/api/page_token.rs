//! Page tokens for listings that span several shards. A token says where the next page begins, and which listing it
//! belongs to. Callers treat it as opaque.

use kvarter_actors::DeviceNumber;
use kvarter_cluster::ShardId;
use tonic::Status;

use crate::api::status;

/// The version prefix of a token. Change it whenever the token's layout changes.
const VERSION: &str = "02";

/// The shard and device number at which a page begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PageToken {
    /// Hash of the listing's selection, which ties the token to that listing. It is the same on every node.
    pub(crate) digest: u64,
    pub(crate) shard: ShardId,
    pub(crate) device: DeviceNumber,
}

impl PageToken {
    /// Encodes the token as hex digits: version, shard, device number and digest.
    pub(crate) fn encode(self) -> String {
        format!("{VERSION}{:08x}{:08x}{:016x}", self.shard.0, self.device.0, self.digest)
    }

    /// Decodes the token in `field` of a request, and checks that it belongs to the listing with `digest`. Returns
    /// `None` for an empty token, which means the first page.
    pub(crate) fn decode(text: &str, digest: u64, field: &str) -> Result<Option<Self>, Status> {
        if text.is_empty() {
            return Ok(None);
        }
        let token = text.strip_prefix(VERSION).filter(|digits| digits.len() == 32).and_then(|digits| {
            let number = |digits: Option<&str>| u32::from_str_radix(digits?, 16).ok();
            let (shard, device) = (number(digits.get(..8))?, number(digits.get(8..16))?);
            let digest = u64::from_str_radix(digits.get(16..)?, 16).ok()?;
            Some(Self { digest, shard: ShardId(shard), device: DeviceNumber(device) })
        });
        match token {
            None => Err(status::invalid(field, format!("`{text}` is not a page token from a list call"))),
            Some(token) if token.digest != digest => Err(status::invalid(field, "the token belongs to another list")),
            Some(token) => Ok(Some(token)),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_token_decodes_only_for_its_own_listing(shard: u32, device: u32, digest: u64) {
            let token = PageToken { digest, shard: ShardId(shard), device: DeviceNumber(device) };
            prop_assert_eq!(PageToken::decode(&token.encode(), digest, "page_token").expect("a token"), Some(token));
            prop_assert!(PageToken::decode(&token.encode(), digest ^ 1, "page_token").is_err());
        }

        #[test]
        fn a_malformed_token_is_refused(text in ".{1,33}|.{35,60}|01[0-9a-f]{32}") {
            prop_assert!(PageToken::decode(&text, 0, "page_token").is_err());
        }
    }
}
