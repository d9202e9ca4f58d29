//! Encrypt and Decrypt over AWS JSON, against an axum handler on the same HTTP stack that does
//! nothing (`null`), or only parses and encrypts (`floor`). Both sides get the same request, with
//! the headers that an SDK sends.

use anyhow::Context as _;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use meridian_proto::v1::CreateKeyRequest;
use serde_json::{Value, json};

use crate::Effort;
use crate::grpc::connect;
use crate::http1::Http1;
use crate::kms::Region;
use crate::load::{Load, take_turns};
use crate::report::{Report, Row, Target};
use crate::server::{Server, data_directory};
use crate::signed::post;

pub(super) const REGION: &str = "us-east-1";

/// Bytes to encrypt.
const PLAINTEXT: [u8; 256] = [b'p'; 256];

/// The usual load. Each connection has one request in flight.
pub(super) const CONNECTIONS: usize = 16;

/// Numbers of connections, each with the lowest acceptable ratio if it has a target.
type Cases = [(usize, Option<f64>)];

const AGAINST_NULL: &Cases = &[(1, None), (8, None), (64, Some(0.6))];
const AGAINST_FLOOR: &Cases = &[(CONNECTIONS, Some(0.9)), (64, Some(0.85))];

/// Measures Encrypt.
pub async fn encrypt(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let data = data_directory()?;
    let server = Server::cluster(&[REGION], 3, data.path()).await?;
    let request = post(REGION, "Encrypt", &encrypt_body(&server).await?);
    let null = ("null", Server::null().await?);
    compare(effort, report, &server, null, AGAINST_NULL, &request).await?;
    let floor = ("floor", Server::floor().await?);
    compare(effort, report, &server, floor, AGAINST_FLOOR, &request).await
}

/// Measures Decrypt.
pub async fn decrypt(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    let data = data_directory()?;
    let server = Server::cluster(&[REGION], 3, data.path()).await?;
    let body = encrypt_body(&server).await?;
    let mut client = Http1::connect(server.address(), post(REGION, "Encrypt", &body)).await?;
    let encrypted: Value = serde_json::from_slice(client.send().await?)?;
    let body = json!({
        "CiphertextBlob": encrypted["CiphertextBlob"].as_str().context("no ciphertext")?,
        "EncryptionContext": body["EncryptionContext"],
    });
    let request = post(REGION, "Decrypt", &body);
    let null = ("null", Server::null().await?);
    compare(effort, report, &server, null, AGAINST_NULL, &request).await
}

/// A request with a small encryption context, for a new key.
async fn encrypt_body(server: &Server) -> anyhow::Result<Value> {
    let mut region = Region::new(connect(server.address()).await?, REGION);
    let key_id = region.create_key(CreateKeyRequest::default()).await?;
    Ok(encrypt_with(&key_id))
}

pub(super) fn encrypt_with(key_id: &str) -> Value {
    json!({
        "KeyId": key_id,
        "Plaintext": STANDARD.encode(PLAINTEXT),
        "EncryptionContext": { "purpose": "benchmark", "tenant": "0123456789" },
    })
}

/// The usual load of Encrypt requests, with a new key.
pub(super) async fn encrypt_load(server: &Server) -> anyhow::Result<Load<Http1>> {
    let request = post(REGION, "Encrypt", &encrypt_body(server).await?);
    load(server, CONNECTIONS, &request).await
}

pub(super) async fn load(
    server: &Server,
    connections: usize,
    request: &Bytes,
) -> anyhow::Result<Load<Http1>> {
    let mut clients = Vec::new();
    for _ in 0..connections {
        clients.push(Http1::connect(server.address(), request.clone()).await?);
    }
    Ok(Load::new(clients, vec![server.pid()]))
}

async fn compare(
    effort: &Effort,
    report: &mut Report,
    server: &Server,
    (name, baseline): (&str, Server),
    cases: &Cases,
    request: &Bytes,
) -> anyhow::Result<()> {
    for &(connections, target) in cases {
        let mut own = load(server, connections, request).await?;
        let mut other = load(&baseline, connections, request).await?;
        let rounds = take_turns(effort, &mut [&mut own, &mut other]).await?;
        report.row(Row {
            case: format!("{connections} connections"),
            figure: rounds[0].median().to_string(),
            against: format!("{name} {}", rounds[1].median()),
            ratio: Some(rounds[0].ratio_to(&rounds[1])),
            target: target.map(Target::AtLeast),
        });
    }
    Ok(())
}
