//! Compiles the protos of the log, the state and the requests between nodes with protox, so `protoc` is not needed.

use std::error::Error;
use std::path::Path;
use std::{env, fs};

fn main() -> Result<(), Box<dyn Error>> {
    let protos = ["facts", "moves", "requests", "state", "twin"].map(|name| format!("kvarter/city/v1/{name}.proto"));
    let mut compiler = protox::Compiler::new(["proto", "access/proto", "control/proto"])?;
    compiler.include_source_info(true).include_imports(true).open_files(protos)?;
    // A test finds all stored times in these descriptors.
    fs::write(Path::new(&env::var("OUT_DIR")?).join("kvarter.city.v1.fds"), compiler.encode_file_descriptor_set())?;
    tonic_prost_build::configure()
        .build_client(false)
        .build_server(false)
        .extern_path(".kvarter.city.v1.Value", "::kvarter_control::message::Value")
        .extern_path(".kvarter.city.v1.Point", "::kvarter_control::message::Point")
        .extern_path(".kvarter.access.v1", "::kvarter_access")
        // Maps in key order, so that equal messages have equal bytes.
        .btree_map(".")
        .bytes(".")
        // Rarely set. Unboxed, they would make every answer as large as a failure.
        .boxed("kvarter.city.v1.DeviceRegistered.route")
        .boxed("kvarter.city.v1.DeviceRegistration.route")
        .boxed("kvarter.city.v1.Twin.route")
        .boxed("kvarter.city.v1.Twin.earlier_labels")
        .boxed("kvarter.city.v1.TwinRecord.route")
        .boxed("kvarter.city.v1.DeviceRegistered.sensor")
        .boxed("kvarter.city.v1.Twin.sensor")
        .boxed("kvarter.city.v1.TwinRecord.sensor")
        .boxed("kvarter.city.v1.DeviceLife.sensor")
        .boxed("kvarter.city.v1.DeviceRegistered.availability")
        .boxed("kvarter.city.v1.Twin.availability")
        .boxed("kvarter.city.v1.TwinRecord.availability")
        .boxed("kvarter.city.v1.DeviceRegistered.binding")
        .boxed("kvarter.city.v1.Twin.binding")
        .boxed("kvarter.city.v1.TwinRecord.binding")
        .boxed("kvarter.city.v1.DeviceRegistered.claimants")
        .boxed("kvarter.city.v1.Twin.claimants")
        .boxed("kvarter.city.v1.TwinRecord.claimants")
        .boxed("kvarter.city.v1.Departure.binding")
        .boxed("kvarter.city.v1.DeviceLife.binding")
        .boxed("kvarter.city.v1.DeviceRetired.binding")
        .boxed("kvarter.city.v1.ReadLives.addresses")
        .boxed("kvarter.city.v1.BindingChanged.binding")
        .boxed("kvarter.city.v1.ConnectorBinding.rival")
        .boxed("kvarter.city.v1.ConnectorBinding.plant")
        .boxed("kvarter.city.v1.RepeatRepair.plant")
        .boxed("kvarter.city.v1.ServiceStepped.program")
        .boxed("kvarter.city.v1.ListTwins.filter")
        .boxed("kvarter.city.v1.Failure.held")
        .boxed("kvarter.city.v1.Failure.moved")
        .boxed("kvarter.city.v1.AttachedDevice.moved")
        .boxed("kvarter.city.v1.RegistrationOutcome.moved")
        .boxed("kvarter.city.v1.Departure.copy")
        .boxed("kvarter.city.v1.NameRecord.settled_copy")
        .boxed("kvarter.city.v1.Failure.retired")
        .boxed("kvarter.city.v1.Failure.totals")
        .boxed("kvarter.city.v1.UndoImport.followed")
        .boxed("kvarter.city.v1.EraseReadings.device")
        .boxed("kvarter.city.v1.ImportsListed.to_follow")
        // Much larger than all other requests, which would be as large.
        .boxed("kvarter.city.v1.ShardRequest.request.step_service")
        .compile_fds(compiler.file_descriptor_set())?;
    println!("cargo:rerun-if-changed=proto");
    println!("cargo:rerun-if-changed=access/proto");
    println!("cargo:rerun-if-changed=control/proto");
    Ok(())
}
