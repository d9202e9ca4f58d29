//! Reads Meridian's own environment.

/// The value of the first of these variables that our own environment has.
pub fn env_var(names: &[&str]) -> Option<String> {
    let value = |name: &&str| std::env::var(name).ok().filter(|it| !it.is_empty());
    names.iter().find_map(value)
}
