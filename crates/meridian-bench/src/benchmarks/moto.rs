//! Start, Encrypt and reset of `meridian up --ephemeral` against moto's server, both with their
//! defaults. A start or reset ends with a successful CreateKey, because moto loads KMS on first use.

use std::net::TcpListener;
use std::process::Stdio;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use bytes::Bytes;
use serde_json::{Value, json};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};

use super::json_wire::{CONNECTIONS, REGION, encrypt_with, load};
use crate::Effort;
use crate::http1::Http1;
use crate::load::{Client, Load, median, take_turns};
use crate::program::Program;
use crate::report::{Report, Row};
use crate::server::{Server, up_command};
use crate::signed::post;

const MOTO: &str = "moto_server";
const START_TIMEOUT: Duration = Duration::from_secs(60);
const RESETS_PER_ROUND: u32 = 10;

pub async fn run(effort: &Effort, report: &mut Report) -> anyhow::Result<()> {
    if Command::new(MOTO).arg("--help").output().await.is_err() {
        report.skip(
            "moto",
            "no `moto_server` in PATH: pip install 'moto[server]'",
        );
        return Ok(());
    }
    // These also fill the caches for the timed starts.
    let (meridian, moto) = (start_meridian().await?, Moto::start().await?);
    let mut starts = Vec::new();
    for _ in 0..effort.rounds {
        starts.push([
            time_ms(start_meridian()).await?,
            time_ms(Moto::start()).await?,
        ]);
    }
    report.row(times_row("start and CreateKey", &starts));

    let mut resets = Vec::new();
    for _ in 0..effort.rounds * RESETS_PER_ROUND {
        resets.push([
            reset_ms(meridian.address(), "/reset").await?,
            reset_ms(&moto.address, "/moto-api/reset").await?,
        ]);
    }
    report.row(times_row("reset and CreateKey", &resets));

    let request = encrypt_request(meridian.address()).await?;
    let client = Reconnecting {
        request: encrypt_request(&moto.address).await?,
        address: moto.address.clone(),
    };
    for count in [1, CONNECTIONS] {
        let mut own = load(&meridian, count, &request).await?;
        let mut other = Load::new(vec![client.clone(); count], Vec::from_iter(moto.child.id()));
        let rounds = take_turns(effort, &mut [&mut own, &mut other]).await?;
        report.row(Row {
            case: format!("Encrypt, {count} at once"),
            figure: rounds[0].median().to_string(),
            against: format!("moto {}", rounds[1].median()),
            ratio: Some(rounds[0].ratio_to(&rounds[1])),
            target: None,
        });
    }
    Ok(())
}

async fn start_meridian() -> anyhow::Result<Server> {
    let server = Server::start(&mut up_command(Program::find()?.path(), None)).await?;
    create_key(server.address()).await?;
    Ok(server)
}

/// The process is killed when this is dropped.
struct Moto {
    child: Child,
    address: String,
}

impl Moto {
    async fn start() -> anyhow::Result<Moto> {
        let address = TcpListener::bind("127.0.0.1:0")?.local_addr()?;
        let mut child = Command::new(MOTO)
            .args(["--host", "127.0.0.1", "--port", &address.port().to_string()])
            .env("AWS_EC2_METADATA_DISABLED", "true")
            .env_remove("PYTHONDONTWRITEBYTECODE")
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()?;
        let deadline = Instant::now() + START_TIMEOUT;
        while TcpStream::connect(address).await.is_err() {
            anyhow::ensure!(child.try_wait()?.is_none(), "{MOTO} has exited");
            anyhow::ensure!(Instant::now() < deadline, "{MOTO} does not listen");
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
        let address = address.to_string();
        create_key(&address).await?;
        Ok(Moto { child, address })
    }
}

/// moto closes the connection after each response.
#[derive(Clone)]
struct Reconnecting {
    address: String,
    request: Bytes,
}

impl Client for Reconnecting {
    async fn call(&mut self) -> anyhow::Result<()> {
        let mut connection = Http1::connect(&self.address, self.request.clone()).await?;
        connection.call().await
    }
}

async fn call(address: &str, operation: &str) -> anyhow::Result<Value> {
    let mut connection = Http1::connect(address, post(REGION, operation, &json!({}))).await?;
    Ok(serde_json::from_slice(connection.send().await?)?)
}

async fn create_key(address: &str) -> anyhow::Result<String> {
    let created = call(address, "CreateKey").await?;
    let key_id = created["KeyMetadata"]["KeyId"].as_str();
    Ok(key_id.context("a new key has no ID")?.to_owned())
}

async fn encrypt_request(address: &str) -> anyhow::Result<Bytes> {
    let key_id = create_key(address).await?;
    Ok(post(REGION, "Encrypt", &encrypt_with(&key_id)))
}

async fn reset_ms(address: &str, path: &str) -> anyhow::Result<f64> {
    let request = format!("POST {path} HTTP/1.1\r\nHost: {address}\r\nContent-Length: 0\r\n\r\n");
    let reset = async {
        Http1::connect(address, request.into())
            .await?
            .send()
            .await?;
        create_key(address).await
    };
    let time = time_ms(reset).await?;
    let listed = call(address, "ListKeys").await?;
    let count = listed["Keys"].as_array().map(Vec::len);
    anyhow::ensure!(count == Some(1), "{path} has left keys: {listed}");
    Ok(time)
}

async fn time_ms<T>(work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<f64> {
    let began = Instant::now();
    let _result = work.await?;
    Ok(began.elapsed().as_secs_f64() * 1000.0)
}

fn times_row(case: &str, pairs: &[[f64; 2]]) -> Row {
    let [own, other] = [0, 1].map(|side| median(pairs.iter().map(|it| it[side])));
    Row {
        case: case.to_owned(),
        figure: format!("{own:.1} ms"),
        against: format!("moto {other:.1} ms"),
        ratio: Some(median(pairs.iter().map(|[own, other]| own / other))),
        target: None,
    }
}
