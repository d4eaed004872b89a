//! Converts the state that the first release stored for its only service, `lighting`. Pure.
//!
//! Only the energy used is kept. The old value for energy saved was defined differently from today's counted saving
//! (gain), the mode is stored outside the state, and the rest is read from the twins or learnt again.

use prost::Message;

use crate::ServiceRecord;
use crate::twins::state::services::OLD_MODE_ACTIVE;

/// The only format version of [`OldLighting`] that was ever written.
const FORMAT: u32 = 1;

#[derive(Clone, Copy, PartialEq, Message)]
struct OldLighting {
    #[prost(uint32, tag = "1")]
    format: u32,
    #[prost(double, tag = "4")]
    used_kwh: f64,
}

/// The fields of the current state of `lighting` that the conversion fills.
#[derive(Clone, Copy, PartialEq, Message)]
struct NewLighting {
    #[prost(double, tag = "1")]
    used_kwh: f64,
}

/// Converts `state` to the current format. Returns `None` if it was not written by the first release or is damaged.
pub(crate) fn convert(state: &[u8]) -> Option<Vec<u8>> {
    let old = OldLighting::decode(state).ok().filter(|old| old.format == FORMAT)?;
    Some(NewLighting { used_kwh: old.used_kwh }.encode_to_vec())
}

/// Whether a service without a twin was active. Its new twin then starts in the mode `automatic`.
pub(crate) fn was_active(service: &ServiceRecord) -> bool {
    service.old_mode == OLD_MODE_ACTIVE
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lighting_keeps_the_energy_that_it_used_under_the_first_release() {
        let format_and_mode: &[u8] = &[0x08, 1, 0x10, 2];
        let used = [&[0x21][..], &7.5_f64.to_le_bytes()[..]].concat();
        let baseline = [&[0x29][..], &9.0_f64.to_le_bytes()[..]].concat();
        let lamps: &[u8] = &[0x52, 2, 3, 1];
        let state = [format_and_mode, &used[..], &baseline[..], lamps].concat();
        assert_eq!(convert(&state), Some([&[0x09][..], &7.5_f64.to_le_bytes()[..]].concat()));
        assert_eq!(convert(&state[..state.len() - 1]), None);
        assert_eq!(convert(&[0x08, 2]), None);
    }
}
