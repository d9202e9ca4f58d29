//! Line breaks for the terminal.

/// It leaves room for the indentation of clap's long help.
const WIDTH: usize = 86;

/// Breaks long lines. A line that fits stays as it is, so tables keep their columns.
pub fn wrapped(text: &str) -> String {
    let mut lines = Vec::new();
    for mut line in text.lines() {
        while line.len() > WIDTH {
            let spaces = line.match_indices(' ').map(|(at, _)| at);
            let Some(at) = spaces.take_while(|at| *at <= WIDTH).last() else {
                break;
            };
            lines.push(&line[..at]);
            line = &line[at + 1..];
        }
        lines.push(line);
    }
    lines.join("\n")
}
