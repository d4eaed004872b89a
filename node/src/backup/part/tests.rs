//! The table `[backup]`, and its probe against a directory.

use kvarter_kit::part::Placement;

use super::*;

/// `DIR` in `table` stands for `dir`, which gets the files `key` and `other-key`.
fn read(dir: &Path, table: &str) -> Result<Box<dyn Part>, Vec<Fault>> {
    std::fs::write(dir.join("key"), [b'a'; 32]).unwrap();
    std::fs::write(dir.join("other-key"), [b'b'; 32]).unwrap();
    let table = table.replace("DIR", dir.to_str().unwrap()).parse().unwrap();
    (sort(Arc::default()).read)(Settings {
        name: "backup".to_owned(),
        table,
        state_dir: dir.join("state"),
        server: None,
    })
}

#[test]
fn a_backup_runs_once_and_names_each_store_that_is_a_directory() {
    let dir = tempfile::tempdir().unwrap();
    let needs = |table| read(dir.path(), table).unwrap().needs();
    let local = needs("place = 'DIR/backups'\nportal_store = '/srv/photos'\nkey_file = 'DIR/key'\nevery = '1h'");
    assert_eq!(local.placement, Placement::Once);
    assert_eq!(local.directories, ["place", "portal_store"]);
    assert_eq!(local.files, [dir.path().join("key")]);
    assert!(!dir.path().join("backups").exists());
    assert!(needs("place = 's3://city/backups'\nportal_store = 's3://city/photos'").directories.is_empty());
}

#[test]
fn a_fault_names_its_key() {
    let dir = tempfile::tempdir().unwrap();
    let cases = [
        ("", "place"),
        ("place = 'file:///srv/backups'", "place"),
        ("place = 'b'\nevery = '0s'", "every"),
        ("place = 'b'\nverify_every = '0s'", "verify_every"),
        ("place = 'b'\nverify_bytes_per_second = 0", "verify_bytes_per_second"),
        ("place = 'b'\nfull = true", "full"),
        ("place = 'b'\nkeep = 1", "keep"),
        ("place = 'b'\nkeep_days = 0", "keep_days"),
        ("place = 'b'\nkey_file = 'DIR/lost'", "key_file"),
        ("place = '../b'\ninclude = ['.']", "include"),
        ("place = 'b'\ninclude = ['.']\nkey_file = 'DIR/key'", "include"),
    ];
    for (table, key) in cases {
        let faults = read(dir.path(), table).err().expect(table);
        assert!(faults.len() == 1 && faults[0].key == key, "{table}: {faults:?}");
    }
    assert!(read(dir.path(), "place = '../b'\ninclude = ['.']\nkey_file = 'DIR/key'").is_ok());
}

#[tokio::test]
async fn a_probe_refuses_a_new_place_without_a_key_unless_encryption_is_declined() {
    let dir = tempfile::tempdir().unwrap();
    let faults = read(dir.path(), "place = 'DIR/backups'").unwrap().probe(None).await;
    assert!(faults[0].cause.contains("needs `key_file`"), "{faults:?}");
    assert_eq!(read(dir.path(), "place = 'DIR/backups'\nunencrypted = true").unwrap().probe(None).await, Vec::new());
}

#[tokio::test]
async fn a_probe_creates_no_place_and_finds_a_wrong_key() {
    let dir = tempfile::tempdir().unwrap();
    let table = "place = 'DIR/backups'\nportal_store = 'DIR/photos'\nkey_file = 'DIR/key'";
    assert_eq!(read(dir.path(), table).unwrap().probe(None).await, Vec::new());
    let backups = dir.path().join("backups");
    assert!(is_missing_or_empty(&backups) && !backups.exists() && !dir.path().join("photos").exists());

    let vault = Vault::open(backups.to_str().unwrap(), Some(&dir.path().join("other-key"))).unwrap();
    assert!(is_missing_or_empty(&backups));
    vault.put("manifests/00000000000000000001.json", b"{}".to_vec()).await.unwrap();
    assert!(!is_missing_or_empty(&backups));
    let faults = read(dir.path(), table).unwrap().probe(None).await;
    assert!(faults[0].cause.contains("the key does not open"), "{faults:?}");
}
