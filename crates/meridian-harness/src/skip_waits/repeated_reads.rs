//! Recognizes a program that does nothing but poll.

use std::collections::HashMap;

use meridian_judge::wait::{POLL_COUNT, reads_state};
use meridian_kms::Operation;
use meridian_node::ArrivingCall;

/// A program that cycles through more reads than this is working through a list.
const CYCLE_MAX: usize = 64;

/// What the repetitions of a request that changes nothing have in common.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Read {
    /// The cluster, the region, the operation and its parameters.
    name: String,
    /// It is useful work if it succeeds, such as Decrypt.
    is_work: bool,
}

impl Read {
    pub fn of_call(cluster: usize, call: &ArrivingCall) -> Option<Read> {
        Read::new(
            &call.operation,
            &format!("{cluster} {} {}", call.region, call.digest?),
        )
    }

    fn new(name: &str, target: &str) -> Option<Read> {
        let operation = Operation::from_name(name).filter(|it| !it.is_write())?;
        Some(Read {
            name: format!("{name} {target}"),
            is_work: !reads_state(operation),
        })
    }
}

/// The reads since the program last did something else.
#[derive(Default)]
pub(crate) struct RepeatedReads(HashMap<Read, Repetitions>);

#[derive(Clone, Copy, Default)]
pub(crate) struct Repetitions {
    count: u32,
    /// Whether the last one failed.
    pub has_failed: bool,
}

impl RepeatedReads {
    /// Counts a request, which need not be a read. Returns something if it is a poll.
    pub fn begin(&mut self, read: Option<&Read>) -> Option<Repetitions> {
        if read.is_none() || self.0.len() > CYCLE_MAX {
            self.0.clear();
        }
        if !self.0.contains_key(read?) {
            self.0.values_mut().for_each(|it| it.count = 1);
        }
        let seen = self.0.entry(read?.clone()).or_default();
        seen.count += 1;
        Some(*seen).filter(|it| it.count >= POLL_COUNT)
    }

    pub fn finish(&mut self, read: Option<&Read>, has_failed: bool) {
        if read.is_some_and(|it| it.is_work && !has_failed) {
            self.0.clear();
        } else if let Some(seen) = read.and_then(|it| self.0.get_mut(it)) {
            seen.has_failed = has_failed;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `W` is a write, `E` an Encrypt, `F` one that fails, and any other letter describes that key.
    fn polls(requests: &str) -> String {
        let mut reads = RepeatedReads::default();
        let mark = |letter: char| {
            let read = match letter {
                'W' => Read::new("DisableKey", "a"),
                'E' | 'F' => Read::new("Encrypt", "a"),
                key => Read::new("DescribeKey", &key.to_string()),
            };
            let poll = reads.begin(read.as_ref());
            reads.finish(read.as_ref(), letter == 'F');
            poll.map_or('.', |_| '^')
        };
        requests.chars().map(mark).collect()
    }

    #[test]
    fn only_reads_with_nothing_new_between_them_are_polls() {
        for (requests, expected) in [
            ("aaaa", "..^^"),
            ("ababab", "....^^"),
            ("abacada", "......."),
            ("aaWaaEaa", "........"),
            ("EEEE", "...."),
            ("FFFEE", "..^^."),
        ] {
            assert_eq!(polls(requests), expected, "{requests}");
        }
    }
}
