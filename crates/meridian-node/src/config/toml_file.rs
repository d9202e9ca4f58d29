//! The forms in a node's configuration file: TOML, addresses and paths.

use std::net::Ipv6Addr;
use std::path::{Path, PathBuf};

use meridian_input::document::{Entry, Error, Kind, Node};
use meridian_input::{Position, ValueError, characters};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// Parses TOML.
pub fn parse(text: &str) -> Result<Node, Error> {
    let table = DeTable::parse(text).map_err(|error| {
        let position = Position::of(text, error.span().map_or(0, |it| it.start));
        let line = text.lines().nth(position.line as usize - 1);
        let code = line.and_then(|it| it.split('#').next());
        let advice = match code.and_then(characters::find_confusing) {
            Some((_, name)) => format!("the line contains {name}"),
            None if line.is_some_and(|it| it.contains('\r')) => "end lines with LF or CRLF".into(),
            None if error.message().contains("recurs") => "it is nested too deeply".into(),
            None if error.message().contains("duplicate") => "this is set twice".into(),
            None => "write `name = \"text\"`, `name = 5`, `name = true` or `[section]`".into(),
        };
        Error::at(position, format!("not valid TOML; {advice}"))
    })?;
    let line_ends = text.match_indices('\n').map(|(offset, _)| offset + 1);
    let line_starts: Vec<usize> = std::iter::once(0).chain(line_ends).collect();
    let root = Spanned::new(0..0, DeValue::Table(table.into_inner()));
    Ok(node(&root, &line_starts))
}

fn node(value: &Spanned<DeValue<'_>>, line_starts: &[usize]) -> Node {
    let position = |offset: usize| {
        let line = line_starts.partition_point(|start| *start <= offset);
        Position {
            line: line as u64,
            column: (offset - line_starts[line - 1]) as u64 + 1,
        }
    };
    let kind = match value.get_ref() {
        DeValue::String(it) => Kind::text(it.as_ref()),
        DeValue::Boolean(it) => Kind::bool(*it),
        DeValue::Integer(it) => i64::from_str_radix(it.as_str(), it.radix())
            .map_or_else(|_| Kind::text(it.to_string()), Kind::number),
        DeValue::Float(it) => Kind::text(it.as_str()),
        DeValue::Datetime(it) => Kind::text(it.to_string()),
        DeValue::Array(items) => Kind::List(items.iter().map(|it| node(it, line_starts)).collect()),
        DeValue::Table(table) => {
            let entries = table.iter().map(|(name, value)| Entry {
                name: name.get_ref().to_string(),
                position: position(name.span().start),
                value: node(value, line_starts),
            });
            Kind::Map(entries.collect())
        }
    };
    Node {
        position: position(value.span().start),
        kind,
    }
}

/// Checks that an address is `HOST:PORT`.
pub fn check_address(address: &str) -> Result<(), ValueError> {
    let is_host = |host: &str| match host.strip_prefix('[').and_then(|it| it.strip_suffix(']')) {
        Some(_) => true,
        None if host.contains(':') => host.parse::<Ipv6Addr>().is_ok(),
        None => !host.is_empty() && host.chars().all(|it| it.is_ascii_graphic() && it != '/'),
    };
    match address.rsplit_once(':') {
        Some((host, port)) if is_host(host) && port.parse::<u16>().is_ok() => Ok(()),
        _ => Err(ValueError::new(
            address,
            "is not an address in the form HOST:PORT, such as 127.0.0.1:4701",
        )),
    }
}

/// Replaces a leading `~` with the home directory, as a shell would. A directory that is really
/// called `~` may hold a node's data, so it is used if the path exists in it.
pub fn expand_home(path: &mut PathBuf, home: Option<&Path>) -> Result<(), ValueError> {
    if let Ok(rest) = path.strip_prefix("~")
        && !path.exists()
    {
        let what = "starts with ~, but there is no home directory; write the full path";
        let home = home.ok_or_else(|| ValueError::new(&path.to_string_lossy(), what))?;
        *path = home.join(rest);
    }
    Ok(())
}
