//! `AwsProxy`: for the programs that call AWS's own hosts, KMS is a cluster of ours.
//!
//! Many programs know no setting for an endpoint, and would call a real account without a word.
//! Nearly all of them honour `HTTPS_PROXY`. This is such a proxy: it answers for the hosts of KMS,
//! STS and IAM with certificates of its own, refuses AWS's other hosts, and lets everything else through.

use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use meridian_kms::{Partition, RegionName};
use meridian_tls::{Authority, ServerTls};
use tempfile::NamedTempFile;
use tokio::io::{
    AsyncBufRead, AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, copy_bidirectional,
};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::app::env_var::env_var;
use crate::app::trust::{TRUST_VARIABLES, trusted_with};
use crate::event::{Event, OnEvent};

const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// The services that a cluster answers for, as their hosts begin.
const SERVED: [&str; 5] = ["kms", "kms-fips", "sts", "sts-fips", "iam"];

/// The domains that botocore's endpoint rules lead to, besides those of the partitions.
const OTHER_AWS_DOMAINS: [&str; 10] = [
    "on.aws",
    "signin.aws",
    "signin.aws.amazon.com",
    "amazonaws-us-gov.com",
    "amazonaws-eusc.eu",
    "amazonaws.cn",
    "c2shome.ic.gov",
    "sc2shome.sgov.gov",
    "csphome.hci.ic.gov",
    "csphome.adc-e.uk",
];

/// What the names of AWS's hosts end with.
fn aws_domains() -> impl Iterator<Item = &'static str> {
    let partitions = Partition::ALL.iter();
    let domains = partitions.flat_map(|it| [it.dns_suffix, it.dual_stack_dns_suffix]);
    domains.chain(OTHER_AWS_DOMAINS)
}

/// No client sends more than this before it is connected.
const HEAD_BYTES_MAX: u64 = 8 * 1024;
const HEADERS_MAX: usize = 100;

/// How long to wait after a connection failed: others may end meanwhile.
const PAUSE: Duration = Duration::from_millis(100);

const CONNECTED: &[u8] = b"HTTP/1.1 200 Connection established\r\n\r\n";

/// See the module. It answers until it is dropped.
pub struct AwsProxy {
    url: String,
    /// For the programs that do not honour a proxy, unless they may reach AWS.
    endpoint: Option<String>,
    /// Everybody whom its clients have to trust.
    trusted: NamedTempFile,
    _connections: JoinSet<()>,
}

/// What it does with a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Way {
    /// The cluster answers.
    ToCluster,
    /// Nobody does: it would be a real account.
    Refused,
    /// The host itself answers.
    Through,
}

/// The proxy that this machine uses for everything.
struct NextProxy {
    /// Host and port.
    address: String,
    /// Name and password, if it wants them.
    user: Vec<u8>,
}

struct Rules {
    /// Host and port of the cluster.
    cluster: String,
    tls: ServerTls,
    /// Hosts of AWS that may be reached.
    allowed: Vec<String>,
    /// The proxy that this machine uses, as `HTTPS_PROXY` names it.
    next_proxy: Option<NextProxy>,
    on_event: OnEvent,
}

impl AwsProxy {
    /// Starts to answer for AWS on a free port of this machine. `endpoint` is the cluster's front
    /// door, and hosts in `allowed` are let through although they are AWS's.
    ///
    /// # Errors
    /// There is no free port, or no place for the certificates.
    pub async fn start(
        endpoint: &str,
        allowed: &[String],
        on_event: OnEvent,
    ) -> anyhow::Result<AwsProxy> {
        let uri: http::Uri = endpoint.parse().context("reading the endpoint")?;
        let cluster = uri.authority().context("the endpoint has no host")?;
        let authority = Authority::create()?;
        let trusted = NamedTempFile::new().context("creating the certificate file")?;
        std::fs::write(trusted.path(), trusted_with(&authority))?;
        let next_proxy = env_var(&["HTTPS_PROXY", "https_proxy"]);
        let rules = Arc::new(Rules {
            cluster: cluster.to_string(),
            tls: ServerTls::issued_by(authority),
            allowed: allowed.iter().map(|host| plain(host)).collect(),
            next_proxy: next_proxy.as_deref().map(NextProxy::read).transpose()?,
            on_event,
        });
        let listener = TcpListener::bind((LOCALHOST, 0)).await?;
        let url = format!("http://{}", listener.local_addr()?);
        let mut connections = JoinSet::new();
        connections.spawn(listen(listener, rules));
        let has_own = env_var(&["AWS_ENDPOINT_URL"]).is_some();
        let endpoint = (allowed.is_empty() && !has_own).then(|| endpoint.to_owned());
        Ok(AwsProxy {
            url,
            endpoint,
            trusted,
            _connections: connections,
        })
    }

    /// What programs read that shall use it.
    pub fn variables(&self) -> Vec<(String, String)> {
        let trusted = self.trusted.path().to_string_lossy();
        let trust = TRUST_VARIABLES.map(|name| (name.to_owned(), trusted.to_string()));
        let proxy = ["HTTPS_PROXY", "https_proxy"].map(|name| (name.to_owned(), self.url.clone()));
        let direct = env_var(&["NO_PROXY", "no_proxy"]).unwrap_or_default();
        let direct = without_aws(&direct);
        let direct = ["NO_PROXY", "no_proxy"].map(|name| (name.to_owned(), direct.clone()));
        let endpoint = self.endpoint.iter();
        let endpoint = endpoint.map(|url| ("AWS_ENDPOINT_URL".to_owned(), url.clone()));
        let proxy = proxy.into_iter().chain(direct).chain(endpoint);
        trust.into_iter().chain(proxy).collect()
    }
}

/// The hosts that a program shall reach without a proxy: those that it has reached so far, but none
/// of AWS's.
fn without_aws(direct: &str) -> String {
    let direct = direct.split([',', ' ']).filter(|host| {
        let host = plain(host.trim_start_matches(['*', '.']));
        !host.is_empty() && !aws_domains().any(|aws| is_under(&host, aws) || is_under(aws, &host))
    });
    let here = ["localhost", "127.0.0.1", "::1"];
    direct.chain(here).collect::<Vec<_>>().join(",")
}

/// As names of hosts are compared.
fn plain(host: &str) -> String {
    host.trim_end_matches('.').to_ascii_lowercase()
}

fn is_under(host: &str, domain: &str) -> bool {
    let host = host.strip_suffix(domain);
    host.is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

async fn listen(listener: TcpListener, rules: Arc<Rules>) {
    let mut connections = JoinSet::new();
    loop {
        match listener.accept().await {
            Ok((client, _)) => {
                connections.spawn(answer(client, rules.clone()));
            }
            Err(error) => {
                tracing::warn!(%error, "a connection to the proxy failed");
                tokio::time::sleep(PAUSE).await;
            }
        }
        while connections.try_join_next().is_some() {}
    }
}

async fn answer(client: TcpStream, rules: Arc<Rules>) {
    if let Err(error) = rules.connect(client).await {
        tracing::debug!(%error, "a connection through the proxy ended");
    }
}

impl Rules {
    fn way(&self, host: &str) -> Way {
        let domain = aws_domains().find_map(|aws| {
            let rest = host.strip_suffix(aws)?;
            rest.strip_suffix('.')
        });
        let Some(name) = domain else {
            return Way::Through;
        };
        let (service, region) = name.split_once('.').unwrap_or((name, ""));
        let is_served = SERVED.contains(&service)
            && (region.is_empty() || region.parse::<RegionName>().is_ok());
        match () {
            () if is_served => Way::ToCluster,
            () if self.allowed.iter().any(|allowed| is_under(host, allowed)) => Way::Through,
            () => Way::Refused,
        }
    }

    /// Connects a client with whom it asks for.
    async fn connect(&self, client: TcpStream) -> io::Result<()> {
        let (mut client, mut head) = (BufReader::new(client), Vec::new());
        let Some((host, port)) = read_target(&mut client, &mut head).await? else {
            let refusal = b"HTTP/1.1 405 This proxy is for HTTPS only\r\nContent-Length: 0\r\n\r\n";
            return client.write_all(refusal).await;
        };
        match (self.way(&host), &self.next_proxy) {
            (Way::ToCluster, _) => {
                client.write_all(CONNECTED).await?;
                let mut client = self.tls.accept(client, LOCALHOST).await?;
                let mut cluster = TcpStream::connect(&self.cluster).await?;
                cluster.set_nodelay(true)?;
                copy_bidirectional(&mut client, &mut cluster).await?;
            }
            (Way::Refused, _) => {
                let why = format!("{host} is a real AWS host that Meridian does not serve");
                let refusal = format!("HTTP/1.1 403 {why}\r\nContent-Length: 0\r\n\r\n");
                client.write_all(refusal.as_bytes()).await?;
                (self.on_event)(Event::AwsHostRefused(&host));
            }
            (Way::Through, None) => {
                let mut server = match TcpStream::connect((host.as_str(), port)).await {
                    Ok(server) => server,
                    Err(error) => return client.write_all(&no_connection(&error)).await,
                };
                client.write_all(CONNECTED).await?;
                copy_bidirectional(&mut client, &mut server).await?;
            }
            (Way::Through, Some(proxy)) => {
                // It answers the client itself.
                let mut server = match TcpStream::connect(&proxy.address).await {
                    Ok(server) => server,
                    Err(error) => return client.write_all(&no_connection(&error)).await,
                };
                server.write_all(&proxy.with_user(head)).await?;
                copy_bidirectional(&mut client, &mut server).await?;
            }
        }
        Ok(())
    }
}

/// Reads a request into `head`, and returns its host and port if it is a CONNECT.
///
/// A hyper server cannot do this: the next proxy needs the raw connection, on which it may
/// authenticate the client in several steps.
async fn read_target(
    client: impl AsyncBufRead + Unpin,
    head: &mut Vec<u8>,
) -> io::Result<Option<(String, u16)>> {
    let mut client = client.take(HEAD_BYTES_MAX);
    while client.read_until(b'\n', head).await? > 0 {
        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut request = httparse::Request::new(&mut headers);
        if request.parse(head).map_err(io::Error::other)?.is_complete() {
            let target = request.path.filter(|_| request.method == Some("CONNECT"));
            return Ok(target.and_then(|it| {
                let (host, port) = it.rsplit_once(':')?;
                Some((plain(host.trim_matches(['[', ']'])), port.parse().ok()?))
            }));
        }
    }
    Err(io::ErrorKind::InvalidData.into())
}

fn no_connection(error: &io::Error) -> Vec<u8> {
    format!("HTTP/1.1 502 {error}\r\nContent-Length: 0\r\n\r\n").into_bytes()
}

impl NextProxy {
    fn read(url: &str) -> anyhow::Result<NextProxy> {
        let place = url.strip_prefix("http://").unwrap_or(url);
        let place = place.trim_end_matches('/');
        let (user, address) = place.rsplit_once('@').unwrap_or(("", place));
        anyhow::ensure!(
            !address.is_empty() && !address.contains('/'),
            "HTTPS_PROXY must have the form http://HOST:PORT"
        );
        let port = address
            .rsplit_once(':')
            .map(|(_, port)| port.parse::<u16>());
        let address = match port {
            Some(Ok(_)) => address.to_owned(),
            _ => format!("{address}:80"),
        };
        let user = percent_encoding::percent_decode_str(user).collect();
        Ok(NextProxy { address, user })
    }

    /// The same head from the user whom this proxy knows.
    fn with_user(&self, mut head: Vec<u8>) -> Vec<u8> {
        if !self.user.is_empty() {
            head.truncate(head.trim_ascii_end().len());
            let user = BASE64_STANDARD.encode(&self.user);
            head.extend(format!("\r\nProxy-Authorization: Basic {user}\r\n\r\n").into_bytes());
        }
        head
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    fn read(sent: &mut &[u8]) -> io::Result<Option<(String, u16)>> {
        read_target(sent, &mut Vec::new()).now_or_never().unwrap()
    }

    fn rules(allowed: &[&str]) -> Rules {
        Rules {
            cluster: String::new(),
            tls: ServerTls::issued_by(Authority::create().unwrap()),
            allowed: allowed.iter().map(|&host| host.to_owned()).collect(),
            next_proxy: None,
            on_event: Arc::new(|_| {}),
        }
    }

    #[test]
    fn the_hosts_of_kms_are_the_cluster_and_no_other_host_of_aws_is_reached() {
        let rules = rules(&["s3.eu-west-1.amazonaws.com"]);
        for (host, way) in [
            ("kms.eu-west-1.amazonaws.com", Way::ToCluster),
            ("kms-fips.us-east-1.amazonaws.com", Way::ToCluster),
            ("kms.cn-north-1.amazonaws.com.cn", Way::ToCluster),
            ("kms.eu-west-1.api.aws", Way::ToCluster),
            ("sts.amazonaws.com", Way::ToCluster),
            ("iam.amazonaws.com", Way::ToCluster),
            ("kms.eusc-de-east-1.amazonaws.eu", Way::ToCluster),
            ("dynamodb.eu-west-1.amazonaws.com", Way::Refused),
            ("kms.us-isob-east-1.sc2s.sgov.gov", Way::ToCluster),
            ("abc.lambda-url.eu-west-1.on.aws", Way::Refused),
            ("eu-west-1.oauth.signin.aws", Way::Refused),
            ("signin.amazonaws-us-gov.com", Way::Refused),
            ("kms.s3.amazonaws.com", Way::Refused),
            ("s3.eu-west-1.amazonaws.com", Way::Through),
            ("bucket.s3.eu-west-1.amazonaws.com", Way::Through),
            ("s3.eu-west-2.amazonaws.com", Way::Refused),
            ("docs.aws.amazon.com", Way::Through),
            ("example.com", Way::Through),
            ("notamazonaws.com", Way::Through),
        ] {
            assert_eq!(rules.way(host), way, "{host}");
        }
    }

    #[test]
    fn no_host_of_aws_is_reached_without_the_proxy() {
        let here = "localhost,127.0.0.1,::1";
        assert_eq!(without_aws(""), here);
        assert_eq!(without_aws("*"), here);
        let own = "intranet.example,.amazonaws.com,kms.eu-west-1.amazonaws.com,com";
        assert_eq!(without_aws(own), format!("intranet.example,{here}"));
    }

    #[test]
    fn the_next_proxy_may_know_its_users() {
        let proxy = NextProxy::read("http://ann:a%40b@127.0.0.1").unwrap();
        assert_eq!(proxy.address, "127.0.0.1:80");
        let head = proxy.with_user(b"CONNECT x:1 HTTP/1.1\r\n\r\n".to_vec());
        let wanted = "CONNECT x:1 HTTP/1.1\r\nProxy-Authorization: Basic YW5uOmFAYg==\r\n\r\n";
        assert_eq!(String::from_utf8(head).unwrap(), wanted);
        assert!(NextProxy::read("socks5://127.0.0.1").is_err());
    }

    #[test]
    fn a_request_for_a_connection_names_host_and_port() {
        let target = |head: &str| read(&mut head.as_bytes()).unwrap();
        let kms = "CONNECT KMS.eu-west-1.amazonaws.com:443 HTTP/1.1\r\nHost: x\r\n\r\n";
        let host = "kms.eu-west-1.amazonaws.com".to_owned();
        assert_eq!(target(kms), Some((host, 443)));
        assert_eq!(
            target("CONNECT [::1]:8443 HTTP/1.1\r\n\r\n"),
            Some(("::1".into(), 8443))
        );
        assert_eq!(target("GET / HTTP/1.1\r\n\r\n"), None);
    }

    #[test]
    fn bytes_after_the_request_are_left_for_the_tunnel() {
        let mut sent = &b"CONNECT x:1 HTTP/1.0\n\nhello"[..];
        assert_eq!(read(&mut sent).unwrap(), Some(("x".into(), 1)));
        assert_eq!(sent, b"hello");
    }

    #[test]
    fn an_incomplete_or_oversized_request_is_an_error() {
        let long = format!("CONNECT x:1 HTTP/1.1\r\nA: {}\r\n\r\n", "a".repeat(9000));
        for sent in ["", "CONNECT x:1 HTTP/1.1\r\n", &long] {
            assert!(read(&mut sent.as_bytes()).is_err());
        }
    }
}
