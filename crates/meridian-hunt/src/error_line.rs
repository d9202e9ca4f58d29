//! Finds the error in the output of a command that has no plugin to report it.

pub fn error_line(details: &str) -> Option<&str> {
    let names_error = |it: &&str| {
        let words = [
            "Error",
            "Exception",
            "error",
            "panic",
            " of RPC that terminated",
        ];
        !it.starts_with(char::is_whitespace) && words.iter().any(|word| it.contains(word))
    };
    let last = || details.lines().rfind(|it| !it.trim().is_empty());
    // Closing boilerplate often has the word "error" too, but not in the form `SomeError: why`.
    let is_error = |it: &&str| {
        names_error(it)
            && ["Error:", "Exception:"]
                .iter()
                .any(|word| it.contains(word))
    };
    details
        .lines()
        .rfind(is_error)
        .or_else(|| details.lines().rfind(names_error))
        .or_else(last)
}
