//! Reads files of the user's project that are not addressed to Meridian, such as a Makefile.

use std::path::Path;

use zeroize::Zeroizing;

const BYTES_MAX: u64 = 1 << 20;

/// Empty if it is missing, large, binary or not a regular file. It may hold secrets.
pub(crate) fn read(path: &Path) -> Zeroizing<String> {
    let is_readable = path
        .metadata()
        .is_ok_and(|it| it.is_file() && it.len() <= BYTES_MAX);
    let bytes = is_readable.then(|| std::fs::read(path).ok()).flatten();
    let bytes = Zeroizing::new(bytes.unwrap_or_default());
    let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes);
    Zeroizing::new(match bytes.contains(&0) {
        true => String::new(),
        false => String::from_utf8_lossy(bytes).into_owned(),
    })
}
