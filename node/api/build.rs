//! Compiles the protos with protox (no `protoc`), keeps their comments, and writes the descriptors for reflection.

use std::{env, error::Error, fs, path::PathBuf};

const PROTOS: &[&str] = &[
    "kvarter/v1/access.proto",
    "kvarter/v1/audit.proto",
    "kvarter/v1/availability.proto",
    "kvarter/v1/cluster_admin.proto",
    "kvarter/v1/command.proto",
    "kvarter/v1/connector.proto",
    "kvarter/v1/criticality.proto",
    "kvarter/v1/error_reason.proto",
    "kvarter/v1/feed.proto",
    "kvarter/v1/formula.proto",
    "kvarter/v1/gateway.proto",
    "kvarter/v1/hand_back.proto",
    "kvarter/v1/history.proto",
    "kvarter/v1/history_service.proto",
    "kvarter/v1/import.proto",
    "kvarter/v1/kind.proto",
    "kvarter/v1/map.proto",
    "kvarter/v1/move.proto",
    "kvarter/v1/open_data.proto",
    "kvarter/v1/order.proto",
    "kvarter/v1/page.proto",
    "kvarter/v1/rota.proto",
    "kvarter/v1/schedule.proto",
    "kvarter/v1/sensor.proto",
    "kvarter/v1/service.proto",
    "kvarter/v1/service_results.proto",
    "kvarter/v1/town.proto",
    "kvarter/v1/trial.proto",
    "kvarter/v1/twin.proto",
    "kvarter/v1/value.proto",
    "kvarter/v1/warning.proto",
];

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo::rerun-if-changed=proto");
    let mut compiler = protox::Compiler::new(["proto"])?;
    compiler.include_imports(true).include_source_info(true).open_files(PROTOS)?;
    let out_dir = PathBuf::from(env::var("OUT_DIR")?);
    fs::write(out_dir.join("kvarter.v1.fds"), compiler.encode_file_descriptor_set())?;
    tonic_prost_build::configure()
        // Ordered maps: their order reaches tables, JSON and tests.
        .btree_map(".")
        .bytes(".")
        // Rarely set. Unboxed, it would make every reading larger.
        .boxed("kvarter.v1.Reading.value.uncertain")
        .boxed("kvarter.v1.Reading.value.revised")
        .boxed("kvarter.v1.Twin.sensor")
        .boxed("kvarter.v1.Twin.binding")
        .boxed("kvarter.v1.ConnectorBinding.plant")
        .boxed("kvarter.v1.Twin.out_of_service")
        .compile_fds(compiler.file_descriptor_set())?;
    Ok(())
}
