//! The flags that decide where `meridian up` listens.

use std::net::{Ipv4Addr, SocketAddr};

use clap::builder::{PossibleValuesParser, TypedValueParser as _};
use clap::{Arg, Args};
use meridian_emulators::Emulator;

use crate::args::listen_address;

const DEFAULT_PORT: u16 = 4599;

/// Turns `--listen` into that of `meridian up`.
pub fn with_default_port(flag: Arg) -> Arg {
    let help =
        format!("Address or port of the cluster endpoint [default: 127.0.0.1:{DEFAULT_PORT}]");
    let details = "A port alone means 127.0.0.1, and port 0 picks a free one. The regional and node \
                   endpoints use ports relative to this one.";
    let flag = flag.env("MERIDIAN_LISTEN");
    flag.long_help(format!("{help}\n\n{details}")).help(help)
}

// For a command that looks for the cluster of `meridian up`.
#[derive(Args)]
#[command(mut_arg("listen", with_default_port))]
pub struct ListenArgs {
    #[arg(long, value_name = "ADDR", value_parser = listen_address)]
    listen: Option<SocketAddr>,
    #[command(flatten)]
    emulator: EmulateArgs,
}

#[derive(Args)]
pub struct EmulateArgs {
    /// Use the port and other defaults of this emulator
    ///
    /// `meridian up` also takes over its account, seed file, init scripts and environment
    /// variables, and keeps the data in memory unless you pass --data-dir.
    #[arg(
        long,
        value_name = "NAME",
        env = "MERIDIAN_EMULATE",
        value_parser = PossibleValuesParser::new(Emulator::ALL.map(Emulator::name))
            .map(|name| Emulator::from_name(&name).expect("it is a possible value"))
    )]
    pub emulate: Option<Emulator>,
}

impl ListenArgs {
    /// # Errors
    /// An environment variable of the emulator has an invalid value.
    pub fn address(&self) -> anyhow::Result<SocketAddr> {
        self.emulator.address(self.listen)
    }
}

impl EmulateArgs {
    /// # Errors
    /// As [`ListenArgs::address`].
    pub fn address(&self, given: Option<SocketAddr>) -> anyhow::Result<SocketAddr> {
        match (given, self.emulate) {
            (Some(address), _) => Ok(address),
            (None, Some(emulator)) => emulator.address(),
            (None, None) => Ok((Ipv4Addr::LOCALHOST, DEFAULT_PORT).into()),
        }
    }
}

/// The address by which a browser on this machine gets to a port.
pub fn reached(mut address: SocketAddr) -> SocketAddr {
    if address.ip().is_unspecified() {
        address.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    address
}
