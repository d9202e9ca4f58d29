//! The application that the benchmarks run under `meridian test`.

use anyhow::Context as _;
use bytes::Bytes;
use serde_json::{Value, json};

use crate::http1::Http1;
use crate::load::{Client, Load};
use crate::signed::{INVOCATION_ID, post};

const REGION: &str = "us-east-1";
const CONNECTIONS: u64 = 8;

/// Calls Encrypt so many times. If the calls are to be refused, the key is disabled first.
///
/// # Errors
/// A call does not end as intended.
pub async fn encrypt(calls: u64, refused: bool) -> anyhow::Result<()> {
    let endpoint = std::env::var("AWS_ENDPOINT_URL_KMS").context("AWS_ENDPOINT_URL_KMS")?;
    let address = endpoint.trim_start_matches("http://");
    let mut setup = Http1::connect(address, post(REGION, "CreateKey", &json!({}))).await?;
    let created: Value = serde_json::from_slice(setup.send().await?)?;
    let key = &created["KeyMetadata"]["KeyId"];
    if refused {
        setup.repeat(post(REGION, "DisableKey", &json!({"KeyId": key})));
        setup.send().await?;
    }
    let request = post(
        REGION,
        "Encrypt",
        &json!({"KeyId": key, "Plaintext": "aGVsbG8="}),
    );
    let (before, after) = std::str::from_utf8(&request)?
        .split_once(INVOCATION_ID)
        .context("a request has an invocation ID")?;
    let mut callers = Vec::new();
    for connection in 0..CONNECTIONS {
        callers.push(Caller {
            http: Http1::connect(address, Bytes::new()).await?,
            before_id: format!("{before}{connection:08x}-0000-4000-8000-"),
            after_id: after.to_owned(),
            calls: 0,
            refused,
        });
    }
    Load::new(callers, Vec::new()).requests(calls).await
}

/// Each round tags a key, lists its tags, and encrypts eight times. The first `keys` rounds each
/// create a new key for that.
///
/// # Errors
/// A call fails.
pub async fn write_and_read(rounds: u64, keys: u64) -> anyhow::Result<()> {
    let endpoint = std::env::var("AWS_ENDPOINT_URL_KMS").context("AWS_ENDPOINT_URL_KMS")?;
    let mut http = Http1::connect(endpoint.trim_start_matches("http://"), Bytes::new()).await?;
    let mut calls = 0_u64;
    let mut call = async |operation: &str, body: Value| {
        calls += 1;
        let id = format!("00000000-0000-4000-8000-{calls:012x}");
        let request = post(REGION, operation, &body);
        http.repeat(
            std::str::from_utf8(&request)?
                .replace(INVOCATION_ID, &id)
                .into(),
        );
        anyhow::Ok(http.send().await?.to_vec())
    };
    let mut key = Value::Null;
    for round in 0..rounds {
        if round < keys {
            let created: Value = serde_json::from_slice(&call("CreateKey", json!({})).await?)?;
            key = created["KeyMetadata"]["KeyId"].clone();
        }
        let tag = json!({"TagKey": "round", "TagValue": round.to_string()});
        call("TagResource", json!({"KeyId": key, "Tags": [tag]})).await?;
        call("ListResourceTags", json!({"KeyId": key})).await?;
        for _ in 0..8 {
            call("Encrypt", json!({"KeyId": key, "Plaintext": "aGVsbG8="})).await?;
        }
    }
    Ok(())
}

/// Gives each request an invocation ID of its own, as the SDKs of AWS do.
struct Caller {
    http: Http1,
    before_id: String,
    after_id: String,
    calls: u64,
    refused: bool,
}

impl Client for Caller {
    async fn call(&mut self) -> anyhow::Result<()> {
        self.calls += 1;
        let request = format!("{}{:012x}{}", self.before_id, self.calls, self.after_id);
        self.http.repeat(request.into());
        match (self.http.send().await, self.refused) {
            (Ok(_), false) => Ok(()),
            (Ok(_), true) => anyhow::bail!("a disabled key has encrypted"),
            (Err(error), true) if error.to_string().contains("DisabledException") => Ok(()),
            (Err(error), _) => Err(error),
        }
    }
}
