//! Notices a file that has far fewer devices than the supplier's files usually have. Pure.

use std::collections::VecDeque;

use kvarter_kit::counted;

/// A file is compared with the smallest of so many earlier ones, since a supplier may send several of different sizes.
const COMPARED_FILES: usize = 14;
/// A few meters are absent from most files. A file gets a remark if it has less than this share of the usual number.
const USUAL_PERCENT: usize = 90;

#[derive(Default)]
pub(super) struct Coverage {
    /// The numbers of devices in the latest files, the oldest first.
    recent: VecDeque<usize>,
}

impl Coverage {
    /// Takes the number of devices that a file has supplied. A file without new values has supplied none.
    pub(super) fn note(&mut self, devices: usize) {
        if devices > 0 {
            self.recent.push_back(devices);
        }
        if self.recent.len() > COMPARED_FILES {
            self.recent.pop_front();
        }
    }

    /// The remark for a file that supplies so many `devices`, if they are too few.
    pub(super) fn remark(&self, devices: usize) -> Option<String> {
        let usual = *self.recent.iter().min()?;
        let are_few = devices > 0 && devices * 100 < usual * USUAL_PERCENT;
        are_few.then(|| {
            let devices = counted(devices, "device");
            format!("the file has {devices}, but the files before it had at least {usual}: check that it is complete")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_gets_a_remark_only_if_it_is_much_smaller_than_all_recent_ones() {
        let mut coverage = Coverage::default();
        assert_eq!(coverage.remark(1), None);
        for devices in [300, 0, 100] {
            coverage.note(devices);
        }
        assert_eq!([0, 90, 300].map(|devices| coverage.remark(devices)), [None, None, None]);
        assert!(coverage.remark(89).unwrap().contains("has 89 devices, but the files before it had at least 100"));
        for _ in 0..COMPARED_FILES {
            coverage.note(300);
        }
        assert!(coverage.remark(100).is_some());
    }
}
