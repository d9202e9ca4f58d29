//! The file of a history, or of a node's part of one: each line is written at once, so that a kill loses no
//! more than a part of the last one.

use std::fs::{File, OpenOptions};
use std::io::{BufReader, ErrorKind, Read, Seek, SeekFrom, Take, Write};
use std::path::{Path, PathBuf};

use meridian_judge::history::HistoryEvent;
use meridian_judge::record::{VERSION, header, seen_line};
use meridian_kms::RegionName;

use crate::recorder::part::{Header, Note, header_line, note_line};
use crate::time::emulated_clock::EmulatedClock;

/// A history while it is written.
pub struct Journal {
    /// `None` once another journal has taken it over.
    file: Option<File>,
    path: PathBuf,
    clock: EmulatedClock,
    bytes: u64,
    /// One node writes what it knows, to be put together with what others write.
    is_part: bool,
    /// The version and the regions in the first line of a history. The line is replaced, by one that
    /// is as long, when an event needs a newer version.
    header: Option<(u32, Vec<RegionName>)>,
    /// Why the rest is missing.
    broken: Option<String>,
}

/// The part of a file that has been written.
pub struct FilePrefix {
    path: PathBuf,
    bytes: u64,
}

impl Journal {
    /// Begins a file.
    ///
    /// # Errors
    /// It cannot be written, or holds something.
    pub fn create(
        path: &Path,
        regions: &[RegionName],
        clock: &EmulatedClock,
    ) -> std::io::Result<Journal> {
        let mut journal = Journal::begin(path, &header(regions, VERSION), false, clock)?;
        journal.header = Some((VERSION, regions.to_vec()));
        Ok(journal)
    }

    /// Begins a part in a file of its own in a directory.
    ///
    /// # Errors
    /// It cannot be written.
    pub fn create_part(
        directory: &Path,
        header: &Header,
        clock: &EmulatedClock,
    ) -> std::io::Result<Journal> {
        std::fs::create_dir_all(directory)?;
        let path = directory.join(header.file_name());
        Journal::begin(&path, &header_line(header), true, clock)
    }

    fn begin(
        path: &Path,
        first: &str,
        is_part: bool,
        clock: &EmulatedClock,
    ) -> std::io::Result<Journal> {
        let mut options = OpenOptions::new();
        let mut file = options
            .create(true)
            .write(true)
            .truncate(false)
            .open(path)?;
        if file.metadata()?.len() > 0 {
            let why = "the history file already exists: move it, or choose another file";
            return Err(std::io::Error::new(ErrorKind::AlreadyExists, why));
        }
        file.write_all(first.as_bytes())?;
        Ok(Journal {
            file: Some(file),
            path: path.to_owned(),
            clock: clock.clone(),
            bytes: first.len() as u64,
            is_part,
            header: None,
            broken: None,
        })
    }

    /// The journal that continues this one. What is written to this one from now on is discarded.
    pub fn hand_over(&mut self) -> Journal {
        Journal {
            file: self.file.take(),
            path: self.path.clone(),
            header: self.header.take(),
            broken: self.broken.clone(),
            clock: self.clock.clone(),
            ..*self
        }
    }

    /// Is it one node's part of a history?
    pub fn is_part(&self) -> bool {
        self.is_part
    }

    /// Milliseconds since it began.
    pub fn now_ms(&self) -> i64 {
        self.clock.elapsed_ms()
    }

    /// One more thing was seen.
    pub fn write(&mut self, seen: &HistoryEvent) {
        if let Some((version, regions)) = &mut self.header
            && *version < seen.format_version()
        {
            *version = seen.format_version();
            let header = header(regions, *version);
            self.try_writing(|file| {
                file.rewind()?;
                file.write_all(header.as_bytes())?;
                file.seek(SeekFrom::End(0)).map(drop)
            });
        }
        let line = match self.is_part {
            true => note_line(
                self.clock.skipped_ms(),
                Note::Seen {
                    seen: Box::new(seen.clone()),
                },
            ),
            false => seen_line(seen),
        };
        self.append(&line);
    }

    /// What only a part has to say.
    pub fn note(&mut self, note: Note) {
        debug_assert!(self.is_part, "a history has no notes");
        self.append(&note_line(self.clock.skipped_ms(), note));
    }

    fn append(&mut self, line: &str) {
        if self.try_writing(|file| file.write_all(line.as_bytes())) {
            self.bytes += line.len() as u64;
        }
    }

    /// After a failure nothing more is written, because a gap in the history would look like a
    /// broken promise.
    fn try_writing(&mut self, write: impl FnOnce(&mut File) -> std::io::Result<()>) -> bool {
        let (Some(file), None) = (&mut self.file, &self.broken) else {
            return false;
        };
        if let Err(error) = write(file) {
            let file = self.path.display();
            tracing::error!(%file, %error, "cannot write the history: recording has stopped");
            self.broken = Some(error.to_string());
        }
        self.broken.is_none()
    }

    /// What was written so far.
    ///
    /// # Errors
    /// It is not everything that was seen.
    pub fn written(&self) -> anyhow::Result<FilePrefix> {
        if let Some(why) = &self.broken {
            anyhow::bail!("{} is incomplete: {why}", self.path.display());
        }
        Ok(FilePrefix {
            path: self.path.clone(),
            bytes: self.bytes,
        })
    }
}

impl FilePrefix {
    /// Opens it for reading.
    ///
    /// # Errors
    /// The file cannot be opened.
    pub fn open(&self) -> std::io::Result<BufReader<Take<File>>> {
        let file = File::open(&self.path).map_err(|error| {
            std::io::Error::new(error.kind(), format!("{}: {error}", self.path.display()))
        })?;
        Ok(BufReader::new(file.take(self.bytes)))
    }
}
