//! The peer of the connector for files: a supplier who puts files into a directory.
//!
//! A message is a file with one reading. It counts as acknowledged once the connector has moved it to `done/`.
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use kvarter_api::DeviceName;
use kvarter_api::v1::Device;
use kvarter_testing::eventually;

use super::case::DISTRICT;
use super::peer::{Flaw, LAMPS, Peer, Traffic, Uplink, lamp};
use crate::test_harness::ProcessCluster;

pub(super) const NAME: &str = "files";
/// Above the size limit of a file. Such a file is sparse, and takes no space.
const OVERSIZED_BYTES: u64 = (512 << 20) + 1;

pub(super) struct Supplier {
    dir: PathBuf,
    sent: RefCell<BTreeSet<u32>>,
    bad_files: Cell<usize>,
}

impl Supplier {
    pub(super) fn new(dir: &Path) -> Self {
        fs::create_dir_all(dir.join("in")).unwrap();
        Self { dir: dir.to_owned(), sent: RefCell::default(), bad_files: Cell::default() }
    }

    fn folder(&self) -> PathBuf {
        self.dir.join("in")
    }

    fn put_away(&self, subfolder: &str) -> Vec<String> {
        let entries = fs::read_dir(self.folder().join(subfolder)).into_iter().flatten();
        let names = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap());
        names.filter(|name| name.ends_with(".csv")).collect()
    }
}

#[tonic::async_trait(?Send)]
impl Peer for Supplier {
    fn arguments(&self) -> Vec<String> {
        ["files", "--folder", self.folder().to_str().unwrap(), "--settle", "100ms"].map(str::to_owned).into()
    }

    fn registers_devices(&self) -> bool {
        false
    }

    async fn set_up(&self, cluster: &ProcessCluster) {
        let device = |index| Device {
            name: DeviceName::new(DISTRICT, &lamp(&self.dir, index)).unwrap().to_string(),
            kind: "luminaire".to_owned(),
            labels: [("connector".to_owned(), NAME.to_owned())].into(),
            ..Device::default()
        };
        cluster.client().register((0..LAMPS).map(device).collect()).await.unwrap();
        cluster.command(&["role", "grant", "files", &format!("client:{NAME}"), "--district", DISTRICT]).await;
    }

    async fn send(&self, number: u32) -> bool {
        if self.sent.borrow_mut().insert(number) {
            let Uplink { lamp, time, .. } = Uplink::numbered(&self.dir, number);
            let content = format!("device,time,activePower\n{lamp},{time},{number}\n");
            fs::write(self.folder().join(format!("{number}.csv")), content).unwrap();
        }
        self.put_away("done").iter().any(|name| name.starts_with(&format!("{number}.")))
    }

    /// Returns when the connector has put the file away.
    async fn send_from(&self, id: &str, value: u8) {
        let time = Uplink::measured(id, value).time;
        let file = self.folder().join(format!("{id}-{value}.csv"));
        fs::write(self.dir.join("upload"), format!("device,time,activePower\n{id},{time},{value}\n")).unwrap();
        fs::rename(self.dir.join("upload"), &file).unwrap();
        eventually(format!("{} is put away", file.display()), async || !file.exists()).await;
    }

    async fn send_bad(&self, flaw: Flaw) -> &'static str {
        let Uplink { lamp, time, .. } = Uplink::numbered(&self.dir, 0);
        let (content, reason) = match flaw {
            Flaw::NotJson => (String::new(), "is empty"),
            Flaw::Oversized => (String::new(), "it has more than"),
            Flaw::WrongType => (format!("device,time,activePower\n{lamp},{time},much\n"), "cannot be read"),
            Flaw::UnknownFields => (format!("device,colour\n{lamp},red\n"), "has no column"),
        };
        let upload = self.folder().join("upload.part");
        fs::write(&upload, content).unwrap();
        if matches!(flaw, Flaw::Oversized) {
            fs::File::options().write(true).open(&upload).unwrap().set_len(OVERSIZED_BYTES).unwrap();
        }
        fs::rename(upload, self.folder().join(format!("{flaw:?}.csv"))).unwrap();
        self.bad_files.set(self.bad_files.get() + 1);
        reason
    }

    fn traffic(&self) -> Option<Traffic> {
        let delivered = self.sent.borrow().len() + self.bad_files.get();
        Some(Traffic { delivered, confirmed: self.put_away("done").len() + self.put_away("refused").len() })
    }

    /// The directory disappears, as when its mount is lost.
    async fn stop(&self) {
        fs::rename(self.folder(), self.dir.join("away")).unwrap();
    }

    async fn start(&self) {
        fs::rename(self.dir.join("away"), self.folder()).unwrap();
    }

    fn flow_length(&self) -> u32 {
        12
    }
}
