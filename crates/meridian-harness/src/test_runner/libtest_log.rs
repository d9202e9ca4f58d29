//! Turns the output of Rust test binaries into events. They run one test at a time, and print
//! `test NAME ... ` before it and its result after it.

use super::event::{Outcome, SUITE_BEGINS, SUITE_ENDS, TestEvent};
use super::tail::push_line;

#[derive(Default)]
pub(super) struct LibtestLog {
    /// The name of the binary.
    suite: String,
    running: Option<String>,
    output: String,
}

impl LibtestLog {
    pub fn read_line(&mut self, line: &str, events: &mut Vec<TestEvent>) {
        if let Some(suite) = line.strip_prefix(SUITE_BEGINS) {
            return suite.clone_into(&mut self.suite);
        }
        let rest = self.read_start(line, events).unwrap_or(line);
        match rest {
            "ok" => self.end(Outcome::Passed, events),
            // A test that is still running at the end has crashed its process.
            "FAILED" | SUITE_ENDS => self.end(Outcome::Failed, events),
            _ if rest == "ignored" || rest.starts_with("ignored, ") => {
                self.end(Outcome::Skipped, events);
            }
            _ if rest.starts_with("test result: ") => self.end_by_output(events),
            _ if self.running.is_some() => push_line(&mut self.output, rest),
            _ => {}
        }
    }

    /// The line of a test is not complete while the test runs.
    pub fn read_partial_line(&mut self, line: &str, events: &mut Vec<TestEvent>) {
        self.read_start(line, events);
    }

    /// Returns the rest of the line if a test starts on it.
    fn read_start<'a>(&mut self, line: &'a str, events: &mut Vec<TestEvent>) -> Option<&'a str> {
        let (name, rest) = line.strip_prefix("test ")?.split_once(" ... ")?;
        let name = name.trim_end_matches(" - should panic");
        let test = format!("{}::{name}", self.suite);
        if self.running.as_ref() != Some(&test) {
            self.end_by_output(events);
            events.push(TestEvent::enter(&test));
            self.running = Some(test);
        }
        Some(rest)
    }

    /// Ends a test whose own output had no final line break, so its result is not on its own line.
    fn end_by_output(&mut self, events: &mut Vec<TestEvent>) {
        match self.output.lines().any(|it| it.ends_with("FAILED")) {
            true => self.end(Outcome::Failed, events),
            false => self.end(Outcome::Passed, events),
        }
    }

    fn end(&mut self, outcome: Outcome, events: &mut Vec<TestEvent>) {
        let output = std::mem::take(&mut self.output);
        if let Some(test) = self.running.take() {
            let mut panic = output
                .lines()
                .skip_while(|it| !it.contains(" panicked at "));
            let message = panic.nth(1).or(output.lines().rfind(|it| !it.is_empty()));
            events.push(TestEvent::end(&test, outcome, &output, message));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_runner::summary;

    #[test]
    fn a_test_begins_before_its_line_is_complete() {
        let (mut log, mut events) = (LibtestLog::default(), Vec::new());
        log.read_line("meridian-suite: keys", &mut events);
        log.read_partial_line("test a::opens ... ", &mut events);
        assert_eq!(summary(&events[0]), "enter keys::a::opens");
        let rest = "test a::opens ... ok\ntest b ... \nthread 'b' panicked at src/lib.rs:3:5:\n\
            no such key\nFAILED\ntest c ... no line breakok\ntest d ... ignored, slow\n\
            test result: FAILED. 2 passed\nmeridian-suite-end";
        rest.lines().for_each(|it| log.read_line(it, &mut events));
        let ends = events
            .iter()
            .map(summary)
            .filter(|it| !it.starts_with("enter"));
        let expected = [
            "Passed keys::a::opens",
            "Failed keys::b: no such key",
            "Passed keys::c",
            "Skipped keys::d",
        ];
        assert_eq!(ends.collect::<Vec<_>>(), expected);
    }
}
