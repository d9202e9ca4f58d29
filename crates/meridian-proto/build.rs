//! Compiles the schema: messages and gRPC stubs by prost and tonic, and from
//! the options in the schema the AWS JSON encoding and a Debug that shows no
//! bytes.

#[path = "build/access.rs"]
mod access;
#[path = "build/aws_json.rs"]
mod aws_json;
#[path = "build/debug.rs"]
mod debug;
#[path = "build/faults.rs"]
mod faults;
#[path = "build/http_json.rs"]
mod http_json;
#[path = "build/native_async.rs"]
mod native_async;
#[path = "build/operations.rs"]
mod operations;
#[path = "build/schema.rs"]
mod schema;

use std::{env, fs, path::PathBuf};

use prost_reflect::DescriptorPool;

/// What clients see.
const PACKAGE: &str = "meridian.v1";

/// What nodes say to each other.
const NODE_PACKAGE: &str = "meridian.node.v1";

/// Files of which no Rust is generated: options, and AWS's values, which stay texts.
const WITHOUT_RUST: [&str; 3] = [
    "meridian/v1/options.proto",
    "meridian/v1/values.proto",
    "google/protobuf/descriptor.proto",
];

fn main() {
    let manifest = PathBuf::from(env::var_os("CARGO_MANIFEST_DIR").expect("set by cargo"));
    let out = PathBuf::from(env::var_os("OUT_DIR").expect("set by cargo"));
    let root = manifest.join("../../proto");
    println!("cargo::rerun-if-changed={}", root.display());
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-changed=build");

    let mut compiler = protox::Compiler::new([&root]).expect("the schema directory exists");
    compiler.include_imports(true).include_source_info(true);
    compiler
        .open_files(
            ["kms", "values", "chaos", "audit", "control"]
                .map(|file| format!("meridian/v1/{file}.proto")),
        )
        .unwrap_or_else(|error| panic!("{error:?}"));
    let for_clients = compiler.encode_file_descriptor_set();
    fs::write(out.join("descriptors.bin"), for_clients).expect("OUT_DIR is writable");
    compiler
        .open_files(["node", "backup"].map(|file| format!("meridian/node/v1/{file}.proto")))
        .unwrap_or_else(|error| panic!("{error:?}"));
    let encoded = compiler.encode_file_descriptor_set();
    let pool = DescriptorPool::decode(encoded.as_slice()).expect("just encoded");

    let schema = schema::Schema::read(&pool, "meridian/v1/kms.proto", "meridian/v1/values.proto");
    let secretive = debug::messages(&pool, &schema);
    let generated = aws_json::generate(&schema)
        + &debug::generate(&secretive, PACKAGE, &schema)
        + &faults::generate(&pool)
        + &operations::generate(&pool);
    fs::write(out.join("impls.rs"), generated).expect("OUT_DIR is writable");
    let generated = debug::generate(&secretive, NODE_PACKAGE, &schema);
    fs::write(out.join("node_impls.rs"), generated).expect("OUT_DIR is writable");
    fs::write(out.join("control.rs"), access::generate(&pool)).expect("OUT_DIR is writable");

    let mut files = compiler.file_descriptor_set();
    files
        .file
        .retain(|file| !WITHOUT_RUST.contains(&file.name()));
    let mut config = prost_build::Config::new();
    // Every answer is as large as the largest one, and moves several times on
    // its way out: what describes a key goes in a box.
    config
        .bytes(["."])
        .btree_map(["."])
        .boxed(".meridian.v1.CreateKeyResponse.key_metadata")
        .boxed(".meridian.v1.DescribeKeyResponse.key_metadata")
        .boxed(".meridian.v1.ReplicateKeyResponse.replica_key_metadata")
        .skip_debug(secretive.iter().map(|m| format!(".{}", m.full_name())));
    http_json::configure(&mut config, &pool);
    #[cfg(feature = "grpc")]
    config.service_generator(tonic_prost_build::configure().service_generator());
    config
        .compile_fds(files)
        .unwrap_or_else(|error| panic!("{error:?}"));
    let path = out.join(format!("{NODE_PACKAGE}.rs"));
    let generated = fs::read_to_string(&path).expect("just written");
    fs::write(path, native_async::rewrite(&generated)).expect("OUT_DIR is writable");
    let path = out.join(format!("{PACKAGE}.rs"));
    let generated = fs::read_to_string(&path).expect("just written");
    let rewritten = native_async::rewrite_module(&generated, "control_server");
    fs::write(path, rewritten).expect("OUT_DIR is writable");
}
