//! Turns the verbose output of Go test binaries into events. Subtests count as their top-level test.

use std::collections::BTreeMap;

use super::event::{Outcome, SUITE_BEGINS, SUITE_ENDS, TestEvent};
use super::tail::push_line;

#[derive(Default)]
pub(super) struct GoLog {
    /// The directory of the package.
    suite: String,
    running: Option<String>,
    /// The test that printed `--- FAIL`. A panic prints its message after that line.
    failed: Option<String>,
    /// The output of the tests that have not ended.
    output: BTreeMap<String, String>,
}

impl GoLog {
    pub fn read_line(&mut self, line: &str, events: &mut Vec<TestEvent>) {
        let (output, status) = line.split_at(self.start_of_status(line).unwrap_or(0));
        self.read_part(output, events);
        self.read_part(status, events);
    }

    /// Go prints a test's status right after output that has no final line break.
    fn start_of_status(&self, line: &str) -> Option<usize> {
        let start = line.rfind("--- ").max(line.rfind("=== "))?;
        let words: Vec<&str> = line[start..].split_whitespace().collect();
        let is_status = match words[..] {
            ["===", "RUN", _] => self.running.is_none(),
            ["===", "CONT", _] => true,
            ["---", "PASS:" | "SKIP:" | "FAIL:", name, _] => self.running == Some(self.id(name)),
            _ => false,
        };
        is_status.then_some(start)
    }

    fn read_part(&mut self, line: &str, events: &mut Vec<TestEvent>) {
        // With `go test -json`, the binary marks its own lines.
        let line = line.trim_matches('\x16');
        let words: Vec<&str> = line.split_whitespace().take(3).collect();
        match words[..] {
            _ if line.starts_with(SUITE_BEGINS) => self.suite = line[SUITE_BEGINS.len()..].into(),
            [SUITE_ENDS] => {
                self.end_failed(events);
                // A test that is still running has crashed its process.
                self.failed = self.running.take();
                self.end_failed(events);
                self.output.clear();
            }
            ["===", "RUN" | "CONT", name] => {
                self.end_failed(events);
                let test = self.id(name);
                if self.running.as_ref() != Some(&test) {
                    let paused = self.running.replace(test.clone());
                    events.extend(paused.map(|test| TestEvent::Pause { test }));
                    events.push(TestEvent::enter(&test));
                }
            }
            ["---", result @ ("PASS:" | "SKIP:" | "FAIL:"), name] if !name.contains('/') => {
                self.end_failed(events);
                let test = self.id(name);
                self.running.take_if(|it| *it == test);
                let outcome = match result {
                    "PASS:" => Outcome::Passed,
                    "SKIP:" => Outcome::Skipped,
                    _ => return self.failed = Some(test),
                };
                self.output.remove(&test);
                events.push(TestEvent::end(&test, outcome, "", None));
            }
            ["===" | "---", ..] | ["PASS" | "FAIL"] | [] => {}
            _ => {
                if let Some(test) = self.failed.clone().or(self.running.clone()) {
                    push_line(self.output.entry(test).or_default(), line);
                }
            }
        }
    }

    fn id(&self, name: &str) -> String {
        format!("{}::{}", self.suite, name.split('/').next().unwrap_or(name))
    }

    fn end_failed(&mut self, events: &mut Vec<TestEvent>) {
        let Some(test) = self.failed.take() else {
            return;
        };
        let output = self.output.remove(&test).unwrap_or_default();
        let panic = output.lines().find(|it| it.starts_with("panic: "));
        let logged = || output.lines().rfind(|it| it.contains("_test.go:"));
        // testify prints the error on the lines below the position.
        let testify = || {
            let (_, error) = output.split_once("\tError:")?;
            let error = error.split("\tTest:").next()?;
            Some(error.split_whitespace().collect::<Vec<_>>().join(" "))
        };
        // Ginkgo prints it between a label and the position, after the spec's timeline.
        let ginkgo = || {
            let (report, _) = output.split_once("\n  In [")?;
            let (_, error) = report.rsplit_once("\n  [")?;
            let (_, error) = error.split_once("] ")?;
            Some(error.split_whitespace().collect::<Vec<_>>().join(" "))
        };
        let assertion = testify().or_else(ginkgo);
        let message = panic.or(assertion.as_deref()).or_else(logged);
        events.push(TestEvent::end(&test, Outcome::Failed, &output, message));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_runner::summary;

    fn events(log: &str) -> Vec<String> {
        let (mut parser, mut events) = (GoLog::default(), Vec::new());
        log.lines().for_each(|it| parser.read_line(it, &mut events));
        events.iter().map(summary).collect()
    }

    #[test]
    fn subtests_and_parallel_tests_belong_to_their_top_level_test() {
        let log = "meridian-suite: keys\n=== RUN   TestA\n=== PAUSE TestA\n=== RUN   TestB\n\
            === RUN   TestB/one\n    b_test.go:7: no such key\n--- FAIL: TestB (0.00s)\n    \
            --- FAIL: TestB/one (0.00s)\n\x16=== CONT  TestA\n--- PASS: TestA (0.01s)\nFAIL\n\
            meridian-suite-end";
        let expected = [
            "enter keys::TestA",
            "pause keys::TestA",
            "enter keys::TestB",
            "Failed keys::TestB: b_test.go:7: no such key",
            "enter keys::TestA",
            "Passed keys::TestA",
        ];
        assert_eq!(events(log), expected);
    }

    #[test]
    fn a_panic_or_an_exit_fails_the_running_test() {
        let panic = "=== RUN   TestA\n--- FAIL: TestA (0.00s)\npanic: nil map\nmeridian-suite-end";
        assert_eq!(events(panic)[1], "Failed ::TestA: panic: nil map");
        let exit = "=== RUN   TestA\nmeridian-suite-end";
        assert_eq!(events(exit)[1], "Failed ::TestA: the test failed");
    }
}
