//! A separate disk for each node of a development cluster, to simulate power cuts.
//!
//! Each node's data directory is the mount point of an ext4 file system in a sparse image file beside it. A power cut
//! shuts the file system down without flushing its log: from then on nothing reaches the image, and what was not synced
//! is lost. The ioctl needs `unsafe` code, which this workspace forbids, so `xfs_io` (Debian's `xfsprogs`) calls it; it
//! supports ext4 too. The loss of a device's own volatile cache is not simulated, since the image has none.
use std::fs::File;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::ensure;
use kvarter_simulator::wall_clock;
use tokio::process::Command;
use tokio::time::{Instant, sleep, timeout};

use super::{on, remove_if_there, unable_as_root};
use crate::tool::run;

/// A node's file that reserves space until the node needs it. The node recreates it later.
pub(super) const BALLAST: &str = "ballast";
const TOOLS: [&str; 5] = ["fsfreeze", "mkfs.ext4", "mount", "umount", "xfs_io"];
const IMAGE_SUFFIX: &str = ".ext4";
/// Suffix of a file beside a frozen disk with the id of the freeze; removed when the disk is unfrozen.
const FREEZE_SUFFIX: &str = ".frozen";
/// Waits, then unfreezes the disk if the same freeze is still active.
const WATCHDOG: &str = r#"sleep "$1"; if [ "$(cat "$2")" = "$3" ]; then fsfreeze -u "$4"; fi"#;
/// Written without a sync before a cut; afterwards its bytes must be lost.
const WITNESS: &str = "written-before-the-cut";
const WITNESS_BYTES: [u8; 512] = [0x5a; 512];
/// How long a file system may remain in use after its node's process has ended.
const UNMOUNT_MAX: Duration = Duration::from_secs(5);
const UNMOUNT_INTERVAL: Duration = Duration::from_millis(50);
/// A write that takes this long is blocked.
const FREEZE_PROOF: Duration = Duration::from_secs(1);

/// The disks in one data directory of `kvarter dev`.
#[derive(Clone, Debug)]
pub(crate) struct Disks {
    data: PathBuf,
}

impl Disks {
    /// Why this host cannot give each node its own disk; `None` if it can.
    pub(crate) fn host_unable() -> Option<String> {
        let has_loops = Path::new("/dev/loop-control").exists();
        unable_as_root(&TOOLS).or_else(|| (!has_loops).then(|| "there are no loop devices here".to_owned()))
    }

    /// The disks of the cluster in `data`, which need not exist yet.
    pub(crate) fn of(data: &Path) -> Self {
        Self { data: data.to_owned() }
    }

    /// Creates and mounts missing disks of nodes 1 to `nodes`. A disk of `bytes_max` only takes up the space that is
    /// written.
    pub(crate) async fn make(&self, nodes: u64, bytes_max: u64) -> anyhow::Result<()> {
        for node in 1..=nodes {
            let (image, directory) = (self.image(node), self.directory(node));
            on(&directory, std::fs::create_dir_all(&directory))?;
            if self.is_mounted(node)? {
                continue;
            }
            let is_empty = on(&directory, std::fs::read_dir(&directory))?.next().is_none();
            ensure!(is_empty, "{} holds data, which a disk would hide; choose another directory", directory.display());
            if !image.exists() {
                on(&image, File::create(&image).and_then(|file| file.set_len(bytes_max)))?;
                run(Command::new("mkfs.ext4").args(["-q", "-F", "-m", "0"]).arg(&image)).await?;
            }
            self.mount(node).await?;
        }
        Ok(())
    }

    /// Unmounts and deletes all disks with their content, whoever created them.
    pub(crate) async fn remove(&self) -> anyhow::Result<()> {
        for node in self.nodes()? {
            if self.is_mounted(node)? {
                self.unmount(node).await?;
            }
            let (image, directory) = (self.image(node), self.directory(node));
            on(&image, std::fs::remove_file(&image))?;
            on(&directory, std::fs::remove_dir(&directory))?;
        }
        Ok(())
    }

    /// Ensures that an operation cannot affect the host's own disk.
    fn require(&self, node: u64) -> anyhow::Result<()> {
        ensure!(self.is_mounted(node)?, "node {node} has no disk of its own in {}", self.data.display());
        Ok(())
    }

    /// Cuts the power of the disks of `nodes`, as simultaneously as starting a program for each allows. Their processes
    /// must be killed next. [`Disks::power_on`] restores what was synced.
    pub(crate) async fn cut(&self, nodes: &[u64]) -> anyhow::Result<()> {
        nodes.iter().try_for_each(|node| self.require(*node))?;
        for node in nodes {
            let witness = self.directory(*node).join(WITNESS);
            on(&witness, std::fs::write(&witness, WITNESS_BYTES))?;
        }
        let mut cuts = tokio::task::JoinSet::new();
        for node in nodes {
            let directory = self.directory(*node);
            // Without the option -f, the shutdown does not flush the file system's log.
            cuts.spawn(async move { run(Command::new("xfs_io").args(["-x", "-c", "shutdown"]).arg(&directory)).await });
        }
        cuts.join_all().await.into_iter().try_for_each(|cut| cut.map(drop))
    }

    /// Unmounts and remounts the disk of `node`, as after a reboot, and checks that the cut took effect. No process may
    /// still use the disk.
    pub(crate) async fn power_on(&self, node: u64) -> anyhow::Result<()> {
        self.unmount(node).await?;
        self.mount(node).await?;
        let witness = self.directory(node).join(WITNESS);
        let kept = match std::fs::read(&witness) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            read => on(&witness, read)?,
        };
        // Syncs of other files may have saved the file's name, but not its bytes.
        on(&witness, std::fs::remove_file(&witness))?;
        ensure!(kept != WITNESS_BYTES, "the disk of node {node} was cut, and yet kept what was not synced");
        Ok(())
    }

    /// Blocks all writes to the disk of `node`, including syncs, until [`Disks::thaw`], but for `time_max` at most. A
    /// process that writes meanwhile cannot even be killed, so a separate process unfreezes the disk if this program
    /// does not.
    pub(crate) async fn freeze_for(&self, node: u64, time_max: Duration) -> anyhow::Result<()> {
        self.require(node)?;
        self.watchdog(node, time_max)?.spawn()?;
        self.freeze(node).await
    }

    /// Unfreezes the disk of `node` after `time_max`, unless [`Disks::thaw`] has done so. It does not affect a later
    /// freeze.
    fn watchdog(&self, node: u64, time_max: Duration) -> anyhow::Result<Command> {
        let (file, freeze) = (self.freeze_file(node), wall_clock().as_nanosecond().to_string());
        on(&file, std::fs::write(&file, &freeze))?;
        let mut watchdog = Command::new("sh");
        watchdog.args(["-c", WATCHDOG, "sh"]).arg(time_max.as_secs().to_string());
        watchdog.arg(file).arg(freeze).arg(self.directory(node));
        watchdog.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        // It must survive this program's end.
        watchdog.process_group(0);
        Ok(watchdog)
    }

    async fn freeze(&self, node: u64) -> anyhow::Result<()> {
        self.require(node)?;
        run(Command::new("fsfreeze").arg("-f").arg(self.directory(node))).await.map(drop)
    }

    /// Unfreezes the disk; does nothing if it is not frozen.
    pub(crate) async fn thaw(&self, node: u64) -> anyhow::Result<()> {
        let directory = self.directory(node);
        let mut thaw = Command::new("fsfreeze");
        thaw.arg("-u").arg(&directory);
        if run(&mut thaw).await.is_err() {
            // Unfreezing fails if the disk is not frozen. Then it can be frozen.
            self.freeze(node).await?;
            run(&mut thaw).await?;
        }
        // This cancels the watchdog.
        remove_if_there(&self.freeze_file(node))
    }

    /// Whether a write to the disk of `node` blocks. The writing process is left behind, and ends when the disk is
    /// unfrozen.
    pub(crate) async fn is_frozen(&self, node: u64) -> bool {
        let file = self.directory(node).join(WITNESS);
        let mut writer = Command::new("sh");
        writer.args(["-c", "echo x > \"$1\" && rm \"$1\"", "sh"]).arg(file);
        let Ok(mut writer) = writer.stdin(Stdio::null()).spawn() else { return false };
        timeout(FREEZE_PROOF, writer.wait()).await.is_err()
    }

    async fn mount(&self, node: u64) -> anyhow::Result<()> {
        let mut mount = Command::new("mount");
        mount.args(["-t", "ext4", "-o", "loop"]).arg(self.image(node)).arg(self.directory(node));
        run(&mut mount).await.map(drop)
    }

    async fn unmount(&self, node: u64) -> anyhow::Result<()> {
        let give_up = Instant::now() + UNMOUNT_MAX;
        loop {
            match run(Command::new("umount").arg(self.directory(node))).await {
                Err(_in_use) if Instant::now() < give_up => sleep(UNMOUNT_INTERVAL).await,
                unmounted => return unmounted.map(drop),
            }
        }
    }

    /// Whether the node's directory is on another file system than the data directory.
    pub(crate) fn is_mounted(&self, node: u64) -> anyhow::Result<bool> {
        let device = |path: &Path| match std::fs::metadata(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            found => on(path, found).map(|metadata| Some(metadata.dev())),
        };
        let (outer, inner) = (device(&self.data)?, device(&self.directory(node))?);
        Ok(inner.is_some() && inner != outer)
    }

    /// Nodes with an image.
    fn nodes(&self) -> anyhow::Result<Vec<u64>> {
        let mut nodes = Vec::new();
        for entry in on(&self.data, std::fs::read_dir(&self.data))? {
            let name = on(&self.data, entry)?.file_name();
            nodes.extend(name.to_str().and_then(node_of_image));
        }
        nodes.sort_unstable();
        Ok(nodes)
    }

    fn image(&self, node: u64) -> PathBuf {
        self.data.join(format!("node{node}{IMAGE_SUFFIX}"))
    }

    fn freeze_file(&self, node: u64) -> PathBuf {
        self.data.join(format!("node{node}{FREEZE_SUFFIX}"))
    }

    /// The directory of the node's stores.
    pub(crate) fn directory(&self, node: u64) -> PathBuf {
        self.data.join(format!("node{node}"))
    }
}

fn node_of_image(name: &str) -> Option<u64> {
    name.strip_prefix("node")?.strip_suffix(IMAGE_SUFFIX)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use std::fs::Permissions;
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn the_node_id_is_parsed_from_the_image_name() {
        let disks = Disks::of(Path::new("data"));
        let name = disks.image(12).file_name().unwrap().to_str().unwrap().to_owned();
        assert_eq!(node_of_image(&name), Some(12));
        assert_eq!(["node1", "node1.log", "nodex.ext4", "other.ext4"].map(node_of_image), [None; 4]);
    }

    #[tokio::test]
    async fn a_watchdog_thaws_the_freeze_that_it_was_started_for_and_no_later_one() {
        let data = tempfile::tempdir().unwrap();
        let (disks, tools) = (Disks::of(data.path()), data.path().join("tools"));
        std::fs::create_dir(&tools).unwrap();
        let fsfreeze = tools.join("fsfreeze");
        std::fs::write(&fsfreeze, "#!/bin/sh\necho thawed > \"$2.thawed\"\n").unwrap();
        std::fs::set_permissions(&fsfreeze, Permissions::from_mode(0o755)).unwrap();
        let path = format!("{}:{}", tools.display(), std::env::var("PATH").unwrap());
        let has_thawed = async |mut watchdog: Command| {
            watchdog.env("PATH", &path).status().await.unwrap();
            std::fs::remove_file(data.path().join("node1.thawed")).is_ok()
        };
        assert!(has_thawed(disks.watchdog(1, Duration::ZERO).unwrap()).await, "nobody else did");
        let dismissed = disks.watchdog(1, Duration::ZERO).unwrap();
        let dismiss = || std::fs::remove_file(disks.freeze_file(1)).unwrap();
        dismiss();
        assert!(!has_thawed(dismissed).await, "the disk was thawed");
        let earlier = disks.watchdog(1, Duration::ZERO).unwrap();
        dismiss();
        let later = disks.watchdog(1, Duration::ZERO).unwrap();
        assert!(!has_thawed(earlier).await, "another freeze has begun");
        assert!(has_thawed(later).await);
    }

    #[tokio::test]
    async fn a_plain_directory_is_not_treated_as_a_disk_or_mounted_over() {
        let data = tempfile::tempdir().unwrap();
        let disks = Disks::of(data.path());
        assert!(!disks.is_mounted(1).unwrap());
        std::fs::create_dir(disks.directory(1)).unwrap();
        let cut = disks.cut(&[1]).await.unwrap_err().to_string();
        assert!(cut.starts_with("node 1 has no disk of its own"), "{cut}");
        std::fs::write(disks.directory(1).join("log"), "data").unwrap();
        let made = disks.make(1, 1 << 20).await.unwrap_err().to_string();
        assert!(made.contains("holds data"), "{made}");
        disks.remove().await.unwrap();
        assert!(disks.directory(1).join("log").exists());
    }
}
