//! `Reloading`: a value that is read again when its files change, so that a certificate can be
//! renewed under a running node.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;

type Modified = Vec<Option<SystemTime>>;

pub(crate) struct Reloading<T> {
    files: Vec<PathBuf>,
    read: Box<dyn Fn() -> Option<T> + Send + Sync>,
    newest: Mutex<(Modified, Arc<T>)>,
}

impl<T: 'static> Reloading<T> {
    /// A value without files.
    pub(crate) fn fixed(value: T) -> Reloading<T> {
        Reloading {
            files: Vec::new(),
            read: Box::new(|| None),
            newest: Mutex::new((Vec::new(), Arc::new(value))),
        }
    }

    /// Reads the value for the first time.
    pub(crate) fn new<E: 'static>(
        files: Vec<PathBuf>,
        read: impl Fn() -> Result<T, E> + Send + Sync + 'static,
    ) -> Result<Reloading<T>, E> {
        let newest = Mutex::new((modified(&files), Arc::new(read()?)));
        Ok(Reloading {
            files,
            read: Box::new(move || read().ok()),
            newest,
        })
    }

    /// The newest value that could be read. Files may be half written, or only one of two replaced.
    pub(crate) fn current(&self) -> Arc<T> {
        let mut newest = self.newest.lock().unwrap_or_else(PoisonError::into_inner);
        let modified = modified(&self.files);
        if modified != newest.0
            && let Some(value) = (self.read)()
        {
            *newest = (modified, Arc::new(value));
        }
        newest.1.clone()
    }
}

fn modified(files: &[PathBuf]) -> Modified {
    // A pipe cannot be read twice.
    let regular = |file: &PathBuf| file.metadata().ok().filter(|it| it.is_file());
    let times = files.iter().map(|file| regular(file)?.modified().ok());
    times.collect()
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::time::Duration;

    use super::*;

    #[test]
    fn a_value_follows_its_file_but_not_into_an_error() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("number");
        let write = |text: &str, second: u64| {
            let mut file = std::fs::File::create(&path).unwrap();
            file.write_all(text.as_bytes()).unwrap();
            let modified = SystemTime::UNIX_EPOCH + Duration::from_secs(second);
            file.set_modified(modified).unwrap();
        };
        write("1", 1);
        let file = path.clone();
        let read = move || std::fs::read_to_string(&file).unwrap().parse::<u8>();
        let number = Reloading::new(vec![path.clone()], read).unwrap();
        write("", 2);
        assert_eq!(*number.current(), 1);
        write("2", 2);
        assert_eq!(*number.current(), 2);
    }
}
