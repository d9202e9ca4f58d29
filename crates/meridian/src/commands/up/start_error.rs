//! Explains why a cluster does not start.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::path::Path;

use meridian_node::{DataInUse, OpenToAnybody};

use crate::failure::advice;

const IF_DATA_IN_USE: &str = "stop it (`meridian down`, or Ctrl-C in its terminal), choose another \
                              directory with --data-dir, or keep the data in memory with --ephemeral";

/// Says what to do about a cluster that does not start.
pub fn advise(error: anyhow::Error, listen: SocketAddr, data_dir: Option<&Path>) -> anyhow::Error {
    if error.is::<OpenToAnybody>() {
        // The error names the port of a node, which the user has not chosen.
        return advice(
            OpenToAnybody(listen.to_string()).to_string(),
            "add --public to allow that, or use a --seed-file with `authorization: enforced`",
        );
    }
    if error.is::<DataInUse>() {
        return advice(error.to_string(), IF_DATA_IN_USE);
    }
    let in_use = error.chain().find_map(|cause| {
        let io = cause.downcast_ref::<std::io::Error>();
        io.filter(|io| io.kind() == ErrorKind::AddrInUse)
    });
    match (in_use, data_dir) {
        // An earlier release locks only its logs. That error has no code of the system.
        (Some(io), Some(dir)) if io.raw_os_error().is_none() => {
            advice(DataInUse(dir.to_owned()).to_string(), IF_DATA_IN_USE)
        }
        (Some(_), _) => advice(
            format!("another program is using {listen}"),
            "stop the running cluster (`meridian down`, or Ctrl-C in its terminal), or choose \
             another port with --listen; --listen 0 picks a free one",
        ),
        (None, _) => error.context("starting the cluster"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::failure::Advice;
    use anyhow::Context;

    fn advised(error: std::io::Error) -> anyhow::Error {
        let error = Err::<(), _>(error).context("starting").unwrap_err();
        let listen = "127.0.0.1:4599".parse().unwrap();
        advise(error, listen, Some(Path::new("data")))
    }

    #[test]
    fn a_port_in_use_says_which_and_what_to_do() {
        let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let error = std::net::TcpListener::bind(taken.local_addr().unwrap()).unwrap_err();
        let error = advised(error);
        assert!(error.to_string().contains("127.0.0.1:4599"), "{error}");
        let hint = &error.downcast_ref::<Advice>().unwrap().hint;
        assert!(hint.contains("--listen"), "{hint}");
    }

    #[test]
    fn a_data_directory_in_use_says_which_and_what_to_do() {
        let error = advised(std::io::Error::new(ErrorKind::AddrInUse, "open elsewhere"));
        assert!(error.to_string().contains("data"), "{error}");
        let hint = &error.downcast_ref::<Advice>().unwrap().hint;
        assert!(hint.contains("--data-dir"), "{hint}");
    }

    #[test]
    fn another_failure_keeps_its_words() {
        let error = advised(std::io::Error::other("disk full"));
        assert_eq!(
            format!("{error:#}"),
            "starting the cluster: starting: disk full"
        );
    }
}
