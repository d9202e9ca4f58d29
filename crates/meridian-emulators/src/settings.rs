//! The defaults of each emulator, and the environment variables by which its users change them.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::str::FromStr;

use anyhow::anyhow;
use meridian_api::AllowedOrigin;
use meridian_kms::{AccountId, RegionName};

/// The second one is that of LocalStack before 2.0.
const INIT_DIRECTORIES: [&str; 2] = [
    "/etc/localstack/init/ready.d",
    "/docker-entrypoint-initaws.d",
];

const ACCOUNT: &str = "an account ID of 12 digits";

/// The default account of moto.
pub const MOTO_ACCOUNT: &str = "123456789012";
/// The default account of local-kms.
pub const LOCAL_KMS_ACCOUNT: &str = "111122223333";

/// An emulator whose place Meridian can take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Emulator {
    Localstack,
    Moto,
    LocalKms,
}

/// What an emulator would start with here. The flags of `meridian up` take precedence.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Settings {
    pub account: AccountId,
    /// The region of seeded keys and of unsigned requests.
    pub region: Option<RegionName>,
    pub seed_file: Option<PathBuf>,
    pub init_directories: Vec<PathBuf>,
    pub cors_origins: Vec<AllowedOrigin>,
    /// Whether its port also serves HTTPS.
    pub has_https: bool,
    /// One for each setting of the emulator that has no effect.
    pub warnings: Vec<String>,
}

impl Emulator {
    pub const ALL: [Emulator; 3] = [Emulator::Localstack, Emulator::Moto, Emulator::LocalKms];

    pub fn name(self) -> &'static str {
        match self {
            Emulator::Localstack => "localstack",
            Emulator::Moto => "moto",
            Emulator::LocalKms => "local-kms",
        }
    }

    pub fn from_name(name: &str) -> Option<Emulator> {
        Emulator::ALL.into_iter().find(|it| it.name() == name)
    }

    /// Its port, on the IP address in `MERIDIAN_HOST`.
    ///
    /// # Errors
    /// A variable has an invalid value.
    pub fn address(self) -> anyhow::Result<SocketAddr> {
        let host: Option<IpAddr> = variable("MERIDIAN_HOST", "an IP address")?;
        let port = match self {
            Emulator::Localstack => localstack_port()?,
            Emulator::Moto => variable("MOTO_PORT", "a port")?.unwrap_or(5000),
            Emulator::LocalKms => variable("PORT", "a port")?.unwrap_or(8080),
        };
        Ok((host.unwrap_or(Ipv4Addr::LOCALHOST.into()), port).into())
    }

    /// # Errors
    /// A variable has an invalid value.
    pub fn settings(self) -> anyhow::Result<Settings> {
        let mut settings = Settings {
            warnings: crate::variables::warnings(self),
            ..Settings::default()
        };
        match self {
            Emulator::Localstack => settings.read_localstack()?,
            Emulator::Moto => {
                let account = variable("MOTO_ACCOUNT_ID", ACCOUNT)?;
                settings.account = account.unwrap_or(MOTO_ACCOUNT.parse()?);
            }
            Emulator::LocalKms => settings.read_local_kms()?,
        }
        Ok(settings)
    }

    /// The log line that test fixtures wait for, unless it is LocalStack's, which is always printed.
    pub fn ready_line(self, address: SocketAddr) -> Option<String> {
        match self {
            Emulator::Localstack => None,
            Emulator::Moto => Some(format!(" * Running on http://{address}")),
            // Fixtures match this host, whichever address the cluster listens on.
            Emulator::LocalKms => Some(format!("Local KMS started on 0.0.0.0:{}", address.port())),
        }
    }
}

impl Settings {
    fn read_localstack(&mut self) -> anyhow::Result<()> {
        self.has_https = true;
        self.init_directories = INIT_DIRECTORIES.into_iter().filter_map(existing).collect();
        for stage in ["boot", "start", "shutdown"] {
            let directory = format!("/etc/localstack/init/{stage}.d");
            if std::fs::read_dir(&directory).is_ok_and(|mut it| it.next().is_some()) {
                self.ignore(&directory, "only the scripts in ready.d run");
            }
        }
        let addresses: String = variable("GATEWAY_LISTEN", "text")?.unwrap_or_default();
        if addresses.contains(',') {
            self.ignore(
                "all but the first port in GATEWAY_LISTEN",
                "that port serves HTTP and HTTPS",
            );
        }
        let name = "EXTRA_CORS_ALLOWED_ORIGINS";
        let origins: String = variable(name, "text")?.unwrap_or_default();
        for (text, number) in origins.split_terminator(',').zip(1..) {
            match text.parse() {
                Ok(origin) => self.cors_origins.push(origin),
                Err(why) => self.ignore(&format!("entry {number} of {name}"), why),
            }
        }
        Ok(())
    }

    fn read_local_kms(&mut self) -> anyhow::Result<()> {
        let account = self.kms_variable("ACCOUNT_ID", ACCOUNT, |_| true)?;
        self.account = account.unwrap_or(LOCAL_KMS_ACCOUNT.parse()?);
        let region = self.kms_variable("REGION", "a region name", |_| true)?;
        self.region = Some(region.unwrap_or("eu-west-2".parse()?));
        let seed_file = self.kms_variable::<PathBuf>("SEED_PATH", "a file", |it| it.is_file())?;
        self.seed_file = seed_file.or_else(|| existing("/init/seed.yaml"));
        Ok(())
    }

    /// Reads `KMS_NAME`, or else the older `NAME`. That may be meant for another program, so an
    /// unusable value is no error.
    fn kms_variable<T: FromStr>(
        &mut self,
        name: &str,
        expected: &str,
        is_usable: fn(&T) -> bool,
    ) -> anyhow::Result<Option<T>> {
        if let Some(value) = variable(&format!("KMS_{name}"), expected)? {
            return Ok(Some(value));
        }
        match variable(name, expected) {
            Ok(value) if value.as_ref().is_none_or(is_usable) => Ok(value),
            _ => {
                self.ignore(name, &format!("it is not {expected}"));
                Ok(None)
            }
        }
    }

    fn ignore(&mut self, what: &str, why: &str) {
        self.warnings.push(format!("ignoring {what}: {why}"));
    }
}

fn existing(path: &str) -> Option<PathBuf> {
    Some(PathBuf::from(path)).filter(|it| it.exists())
}

/// `GATEWAY_LISTEN` is a list of `HOST:PORT`, and has replaced `EDGE_PORT`.
fn localstack_port() -> anyhow::Result<u16> {
    let addresses: String = variable("GATEWAY_LISTEN", "text")?.unwrap_or_default();
    let first = addresses.split(',').next().unwrap_or_default().trim();
    match first.rsplit_once(':') {
        Some((_, port)) => port
            .parse()
            .map_err(|_| anyhow!("GATEWAY_LISTEN must begin with HOST:PORT, not {first:?}")),
        None => Ok(variable("EDGE_PORT", "a port")?.unwrap_or(4566)),
    }
}

/// An empty variable counts as unset. Compose keeps the quotes of `- NAME='value'`; they are removed.
fn variable<T: FromStr>(name: &str, expected: &str) -> anyhow::Result<Option<T>> {
    let text = std::env::var(name).unwrap_or_default();
    let text = Some(text.trim_matches(['\'', '"'])).filter(|it| !it.is_empty());
    let parse = |text: &str| {
        let value = text.parse();
        value.map_err(|_| anyhow!("{name} must be {expected}, not {text:?}"))
    };
    text.map(parse).transpose()
}
