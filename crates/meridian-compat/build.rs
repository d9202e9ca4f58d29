//! Compiles the fault schema of release 6ab203b into a descriptor set.

use std::path::PathBuf;

const SCHEMA: &str = "fault_6ab203b.proto";

fn main() {
    println!("cargo::rerun-if-changed={SCHEMA}");
    let mut compiler = protox::Compiler::new(["."]).expect("the crate's directory exists");
    compiler
        .open_file(SCHEMA)
        .unwrap_or_else(|error| panic!("{error:?}"));
    let out = PathBuf::from(std::env::var_os("OUT_DIR").expect("set by cargo"));
    let descriptors = compiler.encode_file_descriptor_set();
    std::fs::write(out.join("descriptors.bin"), descriptors).expect("OUT_DIR is writable");
}
