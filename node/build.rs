//! Lists the files below `locales` for `src/arguments.rs`, which includes them in the program.

#[path = "page/file_list.rs"]
mod file_list;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    file_list::write("locales", "include_str")
}
