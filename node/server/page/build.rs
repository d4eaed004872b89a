//! Lists the files below `web` for `src/files.rs`, which includes them in the program.

use std::error::Error;
use std::path::Path;
use std::{env, fs, io};

/// Writes `files.rs`: an array with the path and the content of each file.
fn main() -> Result<(), Box<dyn Error>> {
    let mut paths = paths_below(Path::new("web"), "")?;
    paths.sort();
    let item = |path| format!(r#"("{path}", include_bytes!(concat!(env!("CARGO_MANIFEST_DIR"), "/web/{path}")))"#);
    let items: Vec<_> = paths.into_iter().map(item).collect();
    fs::write(Path::new(&env::var("OUT_DIR")?).join("files.rs"), format!("[{}]", items.join(",\n")))?;
    println!("cargo:rerun-if-changed=web");
    Ok(())
}

/// Without hidden files and type declarations. `prefix` is empty or ends with a slash.
fn paths_below(root: &Path, prefix: &str) -> io::Result<Vec<String>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(root.join(prefix))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with('.') || name.ends_with(".d.ts") {
            continue;
        }
        if entry.file_type()?.is_dir() {
            paths.extend(paths_below(root, &format!("{prefix}{name}/"))?);
        } else {
            paths.push(format!("{prefix}{name}"));
        }
    }
    Ok(paths)
}
