//! The flags that decide where `meridian up` listens.

use std::net::{Ipv4Addr, SocketAddr};

use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser as _};
use meridian_emulators::Emulator;

use crate::args::listen_address;

const DEFAULT_PORT: u16 = 4599;

#[derive(Args)]
pub struct ListenArgs {
    /// Address or port of the cluster endpoint [default: 127.0.0.1:4599]
    ///
    /// A port alone means 127.0.0.1, and port 0 picks a free one. The regional and node endpoints
    /// use ports relative to this one.
    #[arg(help_heading = "Network")]
    #[arg(long, value_name = "ADDR", env = "MERIDIAN_LISTEN", value_parser = listen_address)]
    listen: Option<SocketAddr>,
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
        match (self.listen, self.emulate) {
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
