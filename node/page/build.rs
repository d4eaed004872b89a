//! Lists the files below `web` for `src/files.rs`, which includes them in the program.

use std::error::Error;
use std::path::Path;
use std::{env, fs, io};

fn main() -> Result<(), Box<dyn Error>> {
    let mut names = names_below("")?;
    names.sort();
    fs::write(Path::new(&env::var("OUT_DIR")?).join("files.rs"), format!("files!{names:?}"))?;
    println!("cargo:rerun-if-changed=web");
    Ok(())
}

/// Paths from `web`, without hidden files and type declarations. `prefix` is empty or ends with a slash.
fn names_below(prefix: &str) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(Path::new("web").join(prefix))? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if name.starts_with('.') || name.ends_with(".d.ts") {
            continue;
        }
        if entry.file_type()?.is_dir() {
            names.extend(names_below(&format!("{prefix}{name}/"))?);
        } else {
            names.push(format!("{prefix}{name}"));
        }
    }
    Ok(names)
}
