//! The links that were used at any node and have not expired, in a file of this node.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write as _};
use std::path::PathBuf;

/// When links expire, seconds since 1970, by their ids. The file has this as a JSON object.
pub(crate) type Expiries = BTreeMap<String, i64>;

pub(crate) struct UsedLinks {
    file: PathBuf,
    expiries: Expiries,
}

impl UsedLinks {
    /// A file that cannot be read is logged. The other nodes have the same links, and it is replaced with theirs.
    pub(crate) fn open(file: PathBuf) -> Self {
        let expiries = match std::fs::read(&file).and_then(|content| Ok(serde_json::from_slice(&content)?)) {
            Ok(expiries) => expiries,
            Err(error) if error.kind() == io::ErrorKind::NotFound => Expiries::new(),
            Err(error) => {
                tracing::error!(file = %file.display(), %error, "used links that no other node knows work again");
                Expiries::new()
            }
        };
        Self { file, expiries }
    }

    pub(crate) fn expiries(&self) -> &Expiries {
        &self.expiries
    }

    /// Adds `links`, and forgets those that have expired. Blocks until a change is durable; after an error nothing has
    /// changed.
    pub(crate) fn add(&mut self, links: impl IntoIterator<Item = (String, i64)>, now_s: i64) -> io::Result<()> {
        let mut expiries = self.expiries.clone();
        expiries.extend(links);
        expiries.retain(|_, expiry_s| *expiry_s > now_s);
        if expiries == self.expiries {
            return Ok(());
        }
        let unfinished = self.file.with_extension("new");
        let mut file = File::create(&unfinished)?;
        file.write_all(&serde_json::to_vec(&expiries)?)?;
        file.sync_all()?;
        std::fs::rename(&unfinished, &self.file)?;
        File::open(self.file.with_file_name("."))?.sync_all()?;
        self.expiries = expiries;
        Ok(())
    }
}
