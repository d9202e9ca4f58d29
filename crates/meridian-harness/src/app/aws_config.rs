//! Reads the user's AWS configuration, and writes a copy in which every profile has test
//! credentials.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::PathBuf;

use zeroize::Zeroizing;

use crate::app::env_var::env_var;

/// The settings that a profile keeps. Any other may lead to real credentials (`role_arn`,
/// `credential_process`, `sso_session`) or away from the cluster (`use_fips_endpoint`).
const KEPT: [&str; 17] = [
    "api_versions",
    "ca_bundle",
    "cli_binary_format",
    "cli_pager",
    "cli_timestamp_format",
    "defaults_mode",
    "endpoint_url",
    "max_attempts",
    "output",
    "parameter_validation",
    "region",
    "request_checksum_calculation",
    "response_checksum_validation",
    "retry_mode",
    "s3",
    "services",
    "tcp_keepalive",
];

/// Values by environment variable. A profile has the same names in lower case.
pub(super) type Credentials<'a> = &'a [(&'a str, &'a str)];

fn credential_lines(credentials: Credentials<'_>) -> String {
    let line = |(name, value): &(&str, &str)| format!("{} = {value}\n", name.to_lowercase());
    credentials.iter().map(line).collect()
}

/// Values by key. A value includes the indented lines below it.
type Section = BTreeMap<String, String>;

/// The user's profiles, without their credentials.
pub(super) struct AwsConfig {
    /// The profile that the user has selected is also `default`.
    profiles: BTreeMap<String, Section>,
    /// The `[services NAME]` sections, which hold endpoints.
    services: BTreeMap<String, Section>,
}

impl AwsConfig {
    /// Reads the files that the AWS SDKs would read. A missing file has no profiles.
    pub fn of_user() -> AwsConfig {
        let read = |variable: &str, default: &str| {
            let path = env_var(&[variable]).unwrap_or_else(|| format!("~/.aws/{default}"));
            let path = match (path.strip_prefix("~/"), std::env::home_dir()) {
                (Some(rest), Some(home)) => home.join(rest),
                _ => PathBuf::from(path),
            };
            let bytes = Zeroizing::new(std::fs::read(path).unwrap_or_default());
            Zeroizing::new(String::from_utf8_lossy(&bytes).into_owned())
        };
        AwsConfig::parse(
            &read("AWS_CONFIG_FILE", "config"),
            &read("AWS_SHARED_CREDENTIALS_FILE", "credentials"),
            env_var(&["AWS_PROFILE", "AWS_DEFAULT_PROFILE"]),
        )
    }

    fn parse(config: &str, credentials: &str, selected: Option<String>) -> AwsConfig {
        let mut profiles = BTreeMap::from([("default".to_owned(), Section::new())]);
        let mut services = BTreeMap::new();
        for (header, section) in sections(config) {
            let (kind, name) = header.split_once([' ', '\t']).unwrap_or(("", header));
            let name = name.trim().trim_matches(['"', '\'']).to_owned();
            match kind {
                "profile" | "" => profiles.entry(name).or_default().extend(section),
                "services" => drop(services.insert(name, section)),
                _ => {}
            }
        }
        for (name, section) in sections(credentials) {
            profiles.entry(name.into()).or_default().extend(section);
        }
        if let Some(selected) = selected {
            let settings = profiles.entry(selected).or_default().clone();
            profiles.insert("default".into(), settings);
        }
        AwsConfig { profiles, services }
    }

    /// Whether the user has set up AWS at all.
    pub fn has_profiles(&self) -> bool {
        self.profiles.len() > 1 || self.profiles.values().any(|it| it.contains_key(CONFIGURED))
    }

    /// Some SDKs allow quotes around a value, and a comment after it.
    pub fn default_region(&self) -> Option<&str> {
        let value = self.profiles.get("default")?.get("region")?;
        let region = value.split([' ', '\t', '#', ';']).next()?;
        Some(region.trim_matches(['"', '\'']))
    }

    /// Whether any profile has an endpoint, for all services or for one.
    pub fn has_endpoints(&self) -> bool {
        let has = |it: &Section| it.contains_key("endpoint_url") || it.contains_key("services");
        self.profiles.values().any(has)
    }

    /// The config file. A profile without an endpoint gets `endpoint`.
    pub fn config_file(&self, endpoint: &str, credentials: Credentials<'_>) -> String {
        let mut text = String::new();
        for (name, section) in &self.profiles {
            text += &match name.as_str() {
                "default" => "[default]\n".to_owned(),
                _ if name.contains(' ') => format!("[profile \"{name}\"]\n"),
                _ => format!("[profile {name}]\n"),
            };
            text += &credential_lines(credentials);
            if !section.contains_key("endpoint_url") {
                text += &format!("endpoint_url = {endpoint}\n");
            }
            write_settings(&mut text, section);
        }
        for (name, section) in &self.services {
            text += &format!("[services {name}]\n");
            write_settings(&mut text, section);
        }
        text
    }

    pub fn credentials_file(&self, credentials: Credentials<'_>) -> String {
        let profile = |name: &String| format!("[{name}]\n{}", credential_lines(credentials));
        self.profiles.keys().map(profile).collect()
    }
}

/// Marks a section that had a setting which is not kept.
const CONFIGURED: &str = "";

fn write_settings(text: &mut String, section: &Section) {
    for (key, value) in section.iter().filter(|(key, _)| *key != CONFIGURED) {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{key} = {value}");
    }
}

/// The sections of an INI file with their headers. Secrets are never copied.
fn sections(text: &str) -> Vec<(&str, Section)> {
    let mut sections: Vec<(&str, Section)> = Vec::new();
    // The last key, with its indentation.
    let mut last: Option<(String, usize)> = None;
    for line in text.trim_start_matches('\u{feff}').split(['\r', '\n']) {
        let content = line.trim();
        let indent = line.len() - line.trim_start().len();
        if content.is_empty() || content.starts_with(['#', ';']) {
            continue;
        }
        if let Some((header, _)) = content.strip_prefix('[').and_then(|it| it.split_once(']')) {
            sections.push((header.trim(), Section::new()));
            last = None;
            continue;
        }
        let Some((header, section)) = sections.last_mut() else {
            continue;
        };
        if let Some((key, _)) = last.as_ref().filter(|(_, outer)| indent > *outer) {
            let turns_endpoint_off = content.starts_with("use_") && content.contains("_endpoint");
            if let Some(value) = section.get_mut(key).filter(|it| is_nested(it))
                && !turns_endpoint_off
            {
                *value += &format!("\n  {content}");
            }
        } else if let Some((key, value)) = content.split_once(['=', ':']) {
            let key = key.trim().to_ascii_lowercase();
            match KEPT.contains(&key.as_str()) || header.starts_with("services ") {
                true => section.insert(key.clone(), value.trim().to_owned()),
                false => section.insert(CONFIGURED.to_owned(), String::new()),
            };
            last = Some((key, indent));
        }
    }
    sections
}

/// Whether a value consists of settings on the lines below its key.
fn is_nested(value: &str) -> bool {
    value.is_empty() || value.starts_with('\n')
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEST: Credentials<'_> = &[
        ("AWS_ACCESS_KEY_ID", "test"),
        ("AWS_SECRET_ACCESS_KEY", "test"),
    ];

    const CONFIG: &str = "\u{feff}[default]\r\nregion = eu-west-1\r\n\
        [profile prod] # comment\n  Region=us-west-2\n  credential_process = secret-tool\n\
        [profile \"with space\"]\nrole_arn = secret-role\nservices = local\n\
        s3 =\n  addressing_style = path\n  use_accelerate_endpoint = true\n\
        [sso-session corp]\nsso_start_url = secret-url\n\
        [services local]\ns3 =\n  endpoint_url = http://127.0.0.1:9000\n";
    const CREDENTIALS: &str = "[ci]\naws_secret_access_key = secret-key\n  secret-more\n";

    #[test]
    fn every_profile_gets_test_credentials_and_keeps_no_other() {
        let config = AwsConfig::parse(CONFIG, CREDENTIALS, None);
        let (file, credentials) = (config.config_file("E", TEST), config.credentials_file(TEST));
        assert!(!file.contains("secret-") && !file.contains("accelerate"));
        for name in ["default", "prod", "with space", "ci"] {
            assert!(credentials.contains(&format!("[{name}]\n{}", credential_lines(TEST))));
        }
        assert!(file.contains("s3 = \n  addressing_style = path\n"));
        assert!(file.ends_with("s3 = \n  endpoint_url = http://127.0.0.1:9000\n"));
        assert!(config.has_endpoints() && config.has_profiles());
    }

    #[test]
    fn the_default_region_is_read_as_people_write_it() {
        for line in ["region = \"eu-west-1\"", "region=eu-west-1 # Ireland"] {
            let config = AwsConfig::parse(&format!("[default]\r{line}\r"), "", None);
            assert_eq!(config.default_region(), Some("eu-west-1"), "{line}");
        }
    }

    #[test]
    fn the_selected_profile_decides_the_default_region() {
        let region = |selected: Option<&str>| {
            let config = AwsConfig::parse(CONFIG, "", selected.map(str::to_owned));
            config.default_region().map(str::to_owned)
        };
        assert_eq!(region(None).as_deref(), Some("eu-west-1"));
        assert_eq!(region(Some("prod")).as_deref(), Some("us-west-2"));
        assert_eq!(region(Some("missing")), None);
    }
}
