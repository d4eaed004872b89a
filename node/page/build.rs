//! Lists the files below `web` for `src/files.rs`, which includes them in the program.

mod file_list;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    file_list::write("web", "include_bytes")
}
