//! Compiles the proto of stored kinds.

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let descriptors = protox::compile(["kvarter/city/v1/catalog.proto"], ["proto", "../control/proto"])?;
    tonic_prost_build::configure()
        .build_client(false)
        .build_server(false)
        .extern_path(".kvarter.city.v1.Value", "::kvarter_control::message::Value")
        .extern_path(".kvarter.city.v1.Point", "::kvarter_control::message::Point")
        // Maps in key order, so that equal kinds have equal bytes.
        .btree_map(".")
        .bytes(".")
        .compile_fds(descriptors)?;
    println!("cargo:rerun-if-changed=proto");
    println!("cargo:rerun-if-changed=../control/proto");
    Ok(())
}
