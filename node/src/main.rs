//! The program `kvarter`. It has the built-in texts, and all code is in the library, starting at [`kvarter_node::run`].

mod locales;

use std::process::ExitCode;

#[cfg(feature = "jemalloc")]
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

fn main() -> ExitCode {
    kvarter_node::run(locales::LOCALES)
}
