//! Progress on standard error: what a command is doing while it prints nothing else.
//!
//! A terminal gets one line that is redrawn, and a pipe gets a plain line now and then. A command
//! that finishes quickly shows nothing.

use std::io::{IsTerminal as _, Write as _};
use std::sync::{Arc, Mutex, MutexGuard, Once, PoisonError};
use std::time::{Duration, Instant};

use crate::span;
use crate::style::{dim, rendered};

const TICK: Duration = Duration::from_millis(200);
const TERMINAL_DELAY: Duration = Duration::from_secs(1);
const PIPE_DELAY: Duration = Duration::from_secs(2);
/// Between two lines about the same activity.
const PIPE_REPEAT: Duration = Duration::from_secs(15);

const CLEAR_LINE: &str = "\r\x1b[2K";
/// A line that wraps cannot be erased, so the terminal is told to cut it off.
const WRAP_OFF: &str = "\x1b[?7l";
const WRAP_ON: &str = "\x1b[?7h";

/// What a command is doing.
#[derive(Clone)]
pub struct Activity {
    pub what: String,
    /// A count or a countdown. Without one, the elapsed time is shown.
    pub detail: Option<String>,
}

type Source = Arc<dyn Fn() -> Option<Activity> + Send + Sync>;

struct Display {
    source: Option<Source>,
    in_pipes: bool,
    is_drawn: bool,
    last_output: Option<Instant>,
    /// The activity at the last tick, and since when.
    current: Option<(String, Instant)>,
    is_announced: bool,
}

static DISPLAY: Mutex<Display> = Mutex::new(Display::NEW);

fn display() -> MutexGuard<'static, Display> {
    DISPLAY.lock().unwrap_or_else(PoisonError::into_inner)
}

/// For commands whose standard error a program parses: it holds their error as JSON.
pub fn only_on_terminals() {
    display().in_pipes = false;
}

pub fn set(what: impl Into<String>) {
    show(what.into(), None);
}

/// Such as `simulating (3 of 100 seeds)`.
pub fn count(what: &str, done: u64, total: u64, noun: &str) {
    show(what.into(), Some(format!("{done} of {total} {noun}")));
}

fn show(what: String, detail: Option<String>) {
    let activity = Activity { what, detail };
    follow(move || Some(activity.clone()));
}

/// Polls `source` for the activity, until another one is set.
pub fn follow(source: impl Fn() -> Option<Activity> + Send + Sync + 'static) {
    static TICKER: Once = Once::new();
    let mut display = display();
    display.source = Some(Arc::new(source));
    display.last_output.get_or_insert_with(Instant::now);
    // A thread, because simulations block the runtime.
    TICKER.call_once(|| drop(std::thread::spawn(tick_forever)));
}

/// What the command is doing now.
pub fn current() -> Option<String> {
    let source = display().source.clone()?;
    source().map(|it| it.what)
}

pub fn clear() {
    let mut display = display();
    display.erase();
    (display.source, display.current) = (None, None);
}

/// Runs `print` with the progress line out of its way.
pub fn suspended(print: impl FnOnce()) {
    let mut display = display();
    display.erase();
    print();
    display.last_output = Some(Instant::now());
}

fn tick_forever() {
    let is_terminal =
        std::io::stderr().is_terminal() && std::env::var_os("TERM").is_none_or(|it| it != "dumb");
    loop {
        std::thread::sleep(TICK);
        // A source takes locks of its own, so it runs without this one.
        let source = display().source.clone();
        let activity = source.and_then(|source| source());
        let mut display = display();
        let activity = activity.filter(|_| display.source.is_some());
        let line = display.line(activity, Instant::now(), is_terminal);
        match line.as_deref().map(meridian_escape::terminal) {
            Some(line) if is_terminal => {
                let colors = anstream::AutoStream::choice(&std::io::stderr());
                let line = match colors {
                    anstream::ColorChoice::Never => line,
                    _ => rendered(&dim(&line)),
                };
                write(&format!("{CLEAR_LINE}{WRAP_OFF}{line}{WRAP_ON}\r"));
                display.is_drawn = true;
            }
            Some(line) => write(&format!("{line}\n")),
            None => display.erase(),
        }
    }
}

fn write(text: &str) {
    // Progress that nobody reads is no reason to fail.
    let _ = std::io::stderr().write_all(text.as_bytes());
}

impl Display {
    const NEW: Display = Display {
        source: None,
        in_pipes: true,
        is_drawn: false,
        last_output: None,
        current: None,
        is_announced: false,
    };

    fn erase(&mut self) {
        if std::mem::take(&mut self.is_drawn) {
            write(CLEAR_LINE);
        }
    }

    /// The line to show now, if one is due.
    fn line(&mut self, activity: Option<Activity>, now: Instant, terminal: bool) -> Option<String> {
        let Some(Activity { what, detail }) = activity else {
            // Only silence during an activity counts.
            (self.last_output, self.current) = (Some(now), None);
            return None;
        };
        let since = match &self.current {
            Some((current, since)) if *current == what => *since,
            _ => {
                (self.current, self.is_announced) = (Some((what.clone(), now)), false);
                now
            }
        };
        let delay = match (terminal, self.is_announced) {
            (true, _) => TERMINAL_DELAY,
            _ if !self.in_pipes => return None,
            (false, false) => PIPE_DELAY,
            (false, true) => PIPE_REPEAT,
        };
        if now.saturating_duration_since(self.last_output?) < delay {
            return None;
        }
        if !terminal {
            (self.last_output, self.is_announced) = (Some(now), true);
        }
        let elapsed = now.saturating_duration_since(since);
        Some(match detail {
            Some(detail) => format!("{what} ({detail})"),
            None if elapsed.as_secs() == 0 => what,
            None => format!("{what} ({})", span::in_seconds(elapsed)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The lines of an activity for each second.
    fn lines(mut display: Display, terminal: bool, seconds: &[&str]) -> Vec<String> {
        let start = Instant::now();
        display.last_output = Some(start);
        let line = |(second, what): (u64, &&str)| {
            let activity = Activity {
                what: (*what).to_owned(),
                detail: None,
            };
            display.line(
                Some(activity),
                start + Duration::from_secs(second),
                terminal,
            )
        };
        (0..).zip(seconds).filter_map(line).collect()
    }

    #[test]
    fn a_pipe_gets_a_line_for_each_slow_activity_and_a_reminder() {
        let seconds = [vec!["a"; 20], vec!["b"; 3]].concat();
        assert_eq!(
            lines(Display::NEW, false, &seconds),
            ["a (2s)", "a (17s)", "b"]
        );
        assert_eq!(lines(Display::NEW, false, &["a", "b"]), [""; 0]);
    }

    #[test]
    fn beside_json_only_a_terminal_gets_progress() {
        let json = || Display {
            in_pipes: false,
            ..Display::NEW
        };
        assert_eq!(lines(json(), false, &["a"; 3]), [""; 0]);
        assert_eq!(lines(json(), true, &["a"; 3]), ["a (1s)", "a (2s)"]);
    }
}
