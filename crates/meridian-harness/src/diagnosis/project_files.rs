//! Searches the project for lines that keep KMS requests away from the cluster: a fixed endpoint, an
//! old SDK or a mock. Such requests never arrive, so the cluster cannot see them. It also finds
//! the seed file that the project has for local-kms.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use meridian_emulators::{LOCAL_KMS_ACCOUNT, MOTO_ACCOUNT};
use meridian_escape::{shell, terminal};

use crate::app::project_file;
use crate::result::RunResult;

const BYTES_MAX: usize = 32 << 20;
const YAML_FILES_MAX: usize = 1_000;
const HINTS_MAX: usize = 4;

const EXTENSIONS: [&str; 24] = [
    "cjs",
    "cs",
    "env",
    "go",
    "gradle",
    "groovy",
    "ini",
    "java",
    "js",
    "json",
    "kt",
    "kts",
    "mjs",
    "php",
    "properties",
    "py",
    "rb",
    "rs",
    "scala",
    "toml",
    "ts",
    "xml",
    "yaml",
    "yml",
];

/// The default ports of LocalStack and Meridian.
const EMULATOR_PORTS: [u16; 2] = [4566, 4599];
const LOOPBACK_HOSTS: [&str; 4] = [
    "localhost:",
    "127.0.0.1:",
    "0.0.0.0:",
    "localhost.localstack.cloud:",
];

const OTHER_SERVICES: &str = "cognito database ddb dynamo elastic kafka kinesis lambda minio mongo mysql opensearch otel otlp postgres redis s3 sns sqs ssm";

const LOCAL_KMS_IMAGE: &str = "nsmithuk/local-kms";

const PATTERNS: [(&str, Hint); 12] = [
    (LOCAL_KMS_IMAGE, Hint::LocalKms),
    ("motoserver/moto", Hint::Moto),
    (
        "github.com/aws/aws-sdk-go/service/kms\"",
        Hint::OldSdk("Go v1"),
    ),
    ("com.amazonaws.services.kms", Hint::OldSdk("Java 1.x")),
    ("aws-sdk/clients/kms", Hint::OldSdk("JavaScript v2")),
    ("new AWS.KMS(", Hint::OldSdk("JavaScript v2")),
    ("mockClient(KMS", Hint::Mock),
    (".mock('@aws-sdk/client-kms'", Hint::Mock),
    (".mock(\"@aws-sdk/client-kms\"", Hint::Mock),
    ("mock(KmsClient.class", Hint::Mock),
    ("LocalStackContainer(", Hint::OwnEmulator),
    ("ThreadedMotoServer(", Hint::OwnEmulator),
];

/// The likeliest cause comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Hint {
    FixedPort(u16),
    LocalKms,
    Moto,
    OwnEmulator,
    OldSdk(&'static str),
    Mock,
}

impl Hint {
    fn in_line(line: &str) -> Option<Hint> {
        let found = PATTERNS.iter().find(|(text, _)| line.contains(text));
        found.map(|it| it.1).or_else(|| {
            let (_, rest) = LOOPBACK_HOSTS.iter().find_map(|it| line.split_once(it))?;
            let port = rest
                .split(|it: char| !it.is_ascii_digit())
                .next()?
                .parse()
                .ok()?;
            let line = line.to_ascii_lowercase();
            let is_endpoint = ["endpoint", "kms", "url:"]
                .iter()
                .any(|it| line.contains(it))
                && !names_other_service(&line);
            (port > 0 && (is_endpoint || EMULATOR_PORTS.contains(&port)))
                .then_some(Hint::FixedPort(port))
        })
    }

    fn text(self, root: &Path) -> String {
        let emulator = |name: &str, account: &str| {
            format!(
                "runs {name}, which has its own account and no stale reads; for the same, add --default-account {account} --profile instant"
            )
        };
        match self {
            Hint::FixedPort(port) => format!("has a fixed endpoint; if the tests use it for KMS, add --listen {port}"),
            Hint::LocalKms => emulator("local-kms", &local_kms_account(root)),
            Hint::Moto => emulator("moto", MOTO_ACCOUNT),
            Hint::OwnEmulator => "starts an emulator of its own; to test with Meridian, use the URL in AWS_ENDPOINT_URL_KMS instead".into(),
            Hint::OldSdk(name) => format!("uses the AWS SDK for {name}, which ignores AWS_ENDPOINT_URL_KMS; unless the code sets an endpoint, add --as-aws"),
            Hint::Mock => "mocks the KMS client, so its tests send no request".into(),
        }
    }
}

/// Whether a line in lower case sets the endpoint of something other than KMS.
fn names_other_service(line: &str) -> bool {
    let mut words = line.split(|it: char| !it.is_ascii_alphanumeric());
    !line.contains("kms")
        && words.any(|word| OTHER_SERVICES.split(' ').any(|it| word.starts_with(it)))
}

/// The account that the project gives local-kms, or else its default.
fn local_kms_account(root: &Path) -> String {
    let is_configuration =
        |name: &str| [".yaml", ".yml", ".env"].iter().any(|it| name.contains(it));
    let files = project_file::find(root, is_configuration);
    let configured = files.iter().take(YAML_FILES_MAX).find_map(|path| {
        let text = project_file::read(path);
        let lines = text.lines().filter(|it| !it.trim_start().starts_with('#'));
        let values = lines.filter_map(|it| Some(it.split_once("KMS_ACCOUNT_ID")?.1));
        let mut numbers = values.flat_map(|it| it.split(|it: char| !it.is_ascii_digit()));
        numbers
            .find(|it| it.len() == LOCAL_KMS_ACCOUNT.len())
            .map(str::to_owned)
    });
    configured.unwrap_or_else(|| LOCAL_KMS_ACCOUNT.to_owned())
}

/// One line for each hint that the run's flags do not cover, with its first place.
pub(super) fn hints(root: &Path, port: Option<u16>, as_aws: bool) -> Vec<String> {
    let mut places = BTreeMap::new();
    let mut bytes = 0;
    for path in source_files(root) {
        let text = project_file::read(&path);
        bytes += text.len();
        if bytes > BYTES_MAX {
            break;
        }
        let is_about_kms = ["kms", "Kms", "KMS", "motoserver"]
            .iter()
            .any(|it| text.contains(it));
        if !is_about_kms
            && !EMULATOR_PORTS
                .iter()
                .any(|it| text.contains(&format!(":{it}")))
        {
            continue;
        }
        let file = path.strip_prefix(root).unwrap_or(&path).display();
        for (number, line) in (1_u32..).zip(text.lines()) {
            if let Some(hint) = Hint::in_line(line) {
                places
                    .entry(hint)
                    .or_insert_with(|| terminal(&format!("{file}:{number}")));
            }
        }
    }
    places.retain(|hint, _| match hint {
        Hint::FixedPort(it) => Some(*it) != port,
        Hint::OldSdk(_) => !as_aws,
        Hint::LocalKms | Hint::Moto | Hint::OwnEmulator | Hint::Mock => true,
    });
    let places = places.iter().take(HINTS_MAX);
    places
        .map(|(hint, place)| {
            let seed = (*hint == Hint::LocalKms).then(|| local_kms_seed_flag(root, |_| true));
            let seed = seed.flatten().map(|it| format!(" {it}"));
            format!("{place} {}{}", hint.text(root), seed.unwrap_or_default())
        })
        .collect()
}

impl RunResult {
    /// Names the project's own seed file, if it has one of the missing keys.
    pub(crate) fn local_kms_seed_advice(&self) -> Option<String> {
        let missing = self.missing_keys();
        let has_one = |text: &str| {
            let mut words = text.split(|it: char| it.is_whitespace() || "\"',}".contains(it));
            words.any(|it| missing.contains(it))
        };
        let flag = local_kms_seed_flag(Path::new("."), has_one)?;
        Some(format!(
            "to use the project's seed file for local-kms, add --default-account {} {flag}",
            local_kms_account(Path::new("."))
        ))
    }
}

/// `--seed-file` with the first seed file of local-kms whose text fits. Mounted ones come first.
fn local_kms_seed_flag(root: &Path, fits: impl Fn(&str) -> bool) -> Option<String> {
    let is_yaml = |path: &PathBuf| {
        path.extension()
            .is_some_and(|it| it == "yaml" || it == "yml")
    };
    let files = source_files(root).into_iter().filter(is_yaml);
    let files: Vec<PathBuf> = files.take(YAML_FILES_MAX).collect();
    let mounted = files
        .iter()
        .flat_map(|it| mounted_files(it))
        .filter(is_yaml);
    let seed = mounted.chain(files.iter().cloned()).find(|path| {
        let text = project_file::read(path);
        text.lines().any(|it| it.starts_with("Keys:")) && text.contains("KeyId") && fits(&text)
    })?;
    let seed: PathBuf = seed
        .strip_prefix(root)
        .unwrap_or(&seed)
        .components()
        .collect();
    Some(terminal(&format!("--seed-file {}", shell(&seed))))
}

/// What a Compose file that runs local-kms names by a relative path: files, and those in folders.
fn mounted_files(compose_file: &Path) -> Vec<PathBuf> {
    let text = project_file::read(compose_file);
    let mut files = Vec::new();
    if text.contains(LOCAL_KMS_IMAGE) {
        let words = text.split(|it: char| it.is_whitespace() || ":\"'[],".contains(it));
        for word in words.filter(|it| it.starts_with('.')) {
            let (path, start) = (compose_file.with_file_name(word), files.len());
            let entries = path.read_dir().into_iter().flatten().flatten();
            files.extend(entries.take(YAML_FILES_MAX).map(|it| it.path()));
            files[start..].sort();
            files.push(path);
        }
    }
    files
}

fn source_files(root: &Path) -> Vec<PathBuf> {
    project_file::find(root, |name| {
        name.split('.').skip(1).any(|it| EXTENSIONS.contains(&it))
    })
}
