//! Creates a key once standard input closes. `tests/rotation/fixture_drivers.py` runs it.

use std::io::{Write, read_to_string, stdin, stdout};

use meridian_testing::{Cluster, REGIONS};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let meridian = Cluster::start()?;
    writeln!(stdout(), "ready")?;
    read_to_string(stdin())?;
    let key = meridian.create_imported_key(&REGIONS, Some("orders"), None)?;
    Ok(writeln!(stdout(), "{key}")?)
}
