//! Relays between the nodes of a local cluster, which keep what they carry.
//!
//! Nodes encrypt what they send. The relay to a node has the certificates and secrets of all of
//! them, so it can be that node to whoever calls, and whoever called to the node.

use std::collections::BTreeMap;
use std::io;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use meridian_tls::NodeTls;
use sha2::{Digest as _, Sha256};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

use crate::key_files::region_vault;
use crate::node_name::{NodeName, REGIONS};
use crate::ports::PortBlock;

/// How nodes of one region compare their secrets: see `secret_check.rs` in `meridian-node`.
const SECRETS_LABEL: &[u8] = b"EXPERIMENTAL meridian secret check v1";
const SECRETS_GREETING: &[u8] = b"secrets1";
const AS_CLIENT: u8 = 0;
const AS_SERVER: u8 = 1;

/// What an HTTP/2 connection begins with.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
/// A frame's length, type, flags and stream.
const FRAME_HEADER: usize = 9;
/// The type of frames that hold a part of a message.
const DATA: u8 = 0;

/// Relays that run until this is dropped.
pub(crate) struct Relays {
    carried: Carried,
    /// Their own, so that a test which computes does not hold up the cluster.
    runtime: Option<Runtime>,
}

/// What went one way over connections between two regions.
type Carried = Arc<Mutex<BTreeMap<Way, Vec<Bytes>>>>;

/// The sending region and the receiving one.
type Way = (&'static str, &'static str);

type Bytes = Arc<Mutex<Vec<u8>>>;

impl Relays {
    /// Relays for a cluster with these ports and secrets.
    pub(crate) fn start(ports: &PortBlock, secrets: &Path) -> Relays {
        let runtime = Runtime::new().expect("a runtime starts");
        let carried = Carried::default();
        for place in NodeName::all() {
            let relay = Relay {
                place,
                port: ports.relay(place),
                peer: ports.peer(place),
                secrets: secrets.to_owned(),
                carried: carried.clone(),
            };
            runtime.spawn(Arc::new(relay).listen());
        }
        let runtime = Some(runtime);
        Relays { carried, runtime }
    }

    /// Everything that went from one region to another, or from node to node of
    /// one: every byte as it was, and the messages with their parts put together.
    pub(crate) fn carried(&self) -> BTreeMap<Way, Vec<u8>> {
        let carried = self.carried.lock().expect("no holder panics");
        let whole = |connections: &Vec<Bytes>| {
            let mut whole = Vec::new();
            for bytes in connections {
                let bytes = bytes.lock().expect("no holder panics");
                whole.extend_from_slice(&bytes);
                for message in messages(&bytes).into_values() {
                    whole.extend(message);
                }
            }
            whole
        };
        carried.iter().map(|(way, it)| (*way, whole(it))).collect()
    }
}

impl Drop for Relays {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// The relay to one node.
struct Relay {
    place: NodeName,
    port: u16,
    peer: u16,
    secrets: PathBuf,
    carried: Carried,
}

impl Relay {
    async fn listen(self: Arc<Relay>) {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, self.port)).await;
        let listener = listener.expect("a port of the block");
        while let Ok((coming, _)) = listener.accept().await {
            let relay = self.clone();
            // The node may not listen yet, or any more: who called hears that.
            tokio::spawn(async move { relay.carry(coming).await.ok() });
        }
    }

    /// Carries what either side sends until one of them ends.
    async fn carry(&self, coming: TcpStream) -> io::Result<()> {
        let going = TcpStream::connect((Ipv4Addr::LOCALHOST, self.peer)).await?;
        coming.set_nodelay(true)?;
        going.set_nodelay(true)?;
        let to = self.place.region;
        let called = self.certificate(&format!("{to}-node-{}", self.place.id))?;
        let (mut coming, caller) = called.accept(coming).await?;
        let from = REGIONS.into_iter().find(|region| caller.ends_with(region));
        let from = from.expect("the caller is of one of the regions");
        let id = caller.trim_start_matches("node-").split('.').next();
        let caller = self.certificate(&format!("{from}-node-{}", id.unwrap_or_default()))?;
        let (mut going, _) = caller.connect(going).await?;
        if from == to {
            let session = coming.get_ref().1;
            let exported = session.export_keying_material([0; 32], SECRETS_LABEL, None);
            let exported = exported.map_err(io::Error::other)?;
            self.show_secrets(&mut coming, exported, AS_SERVER).await?;
            let session = going.get_ref().1;
            let exported = session.export_keying_material([0; 32], SECRETS_LABEL, None);
            let exported = exported.map_err(io::Error::other)?;
            self.show_secrets(&mut going, exported, AS_CLIENT).await?;
        }
        let (from_caller, to_caller) = tokio::io::split(coming);
        let (from_called, to_called) = tokio::io::split(going);
        let there = kept(&self.carried, (from, to));
        let back = kept(&self.carried, (to, from));
        tokio::select! {
            ended = copy(from_caller, to_called, &there) => ended,
            ended = copy(from_called, to_caller, &back) => ended,
        }
    }

    /// A node's proof of its secrets is valid for one TLS session, so it cannot be passed on. The
    /// relay sends its own, and keeps the node's like any other message.
    async fn show_secrets(
        &self,
        stream: &mut (impl AsyncRead + AsyncWrite + Unpin),
        exported: [u8; 32],
        side: u8,
    ) -> io::Result<()> {
        let region = self.place.region;
        let mut proof = SECRETS_GREETING.to_vec();
        for value in region_vault(&self.secrets, region).check_values() {
            let hash = Sha256::new().chain_update(exported).chain_update([side]);
            proof.extend(hash.chain_update(value).finalize());
        }
        stream.write_all(&proof).await?;
        stream.flush().await?;
        let mut received = vec![0; proof.len()];
        stream.read_exact(&mut received).await?;
        let kept = kept(&self.carried, (region, region));
        kept.lock().expect("no holder panics").extend(received);
        Ok(())
    }

    fn certificate(&self, name: &str) -> io::Result<NodeTls> {
        let file = self.secrets.join(format!("{name}.pem"));
        NodeTls::read(&file).map_err(io::Error::other)
    }
}

fn kept(carried: &Carried, way: Way) -> Bytes {
    let bytes = Bytes::default();
    let mut carried = carried.lock().expect("no holder panics");
    carried.entry(way).or_default().push(Arc::clone(&bytes));
    bytes
}

async fn copy(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    kept: &Bytes,
) -> io::Result<()> {
    let mut buffer = vec![0; 1 << 16];
    loop {
        let length = from.read(&mut buffer).await?;
        if length == 0 {
            return to.shutdown().await;
        }
        let bytes = &buffer[..length];
        kept.lock().expect("no holder panics").extend(bytes);
        to.write_all(bytes).await?;
        to.flush().await?;
    }
}

/// What was sent on each stream of one direction of an HTTP/2 connection.
fn messages(bytes: &[u8]) -> BTreeMap<u32, Vec<u8>> {
    let mut messages: BTreeMap<u32, Vec<u8>> = BTreeMap::new();
    let mut rest = bytes.strip_prefix(PREFACE).unwrap_or(bytes);
    while let Some((header, after)) = rest.split_at_checked(FRAME_HEADER) {
        let number = |bytes: &[u8]| {
            bytes
                .iter()
                .fold(0, |all, byte| all << 8 | u32::from(*byte))
        };
        let length = number(&header[..3]) as usize;
        // The connection ended in the middle of a frame.
        let (payload, after) = after.split_at(length.min(after.len()));
        if header[3] == DATA {
            let stream = number(&header[5..]) & (u32::MAX >> 1);
            messages.entry(stream).or_default().extend(payload);
        }
        rest = after;
    }
    messages
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_of_a_message_are_put_together() {
        let frame = |kind: u8, stream: u8, payload: &[u8]| {
            let header = [0, 0, payload.len() as u8, kind, 0, 0, 0, 0, stream];
            [&header, payload].concat()
        };
        let bytes = [
            PREFACE.to_vec(),
            frame(4, 0, b"settings"),
            frame(DATA, 1, b"sec"),
            frame(DATA, 3, b"other"),
            frame(DATA, 1, b"ret"),
            frame(DATA, 3, b"...")[..FRAME_HEADER + 1].to_vec(),
        ];
        let wanted = BTreeMap::from([(1, b"secret".to_vec()), (3, b"other.".to_vec())]);
        assert_eq!(messages(&bytes.concat()), wanted);
    }
}
