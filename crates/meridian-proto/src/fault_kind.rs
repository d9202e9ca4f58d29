//! Which faults there are.

/// An effect at a place where it can be. The schema has the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FaultKind {
    /// For reports, such as `link cut`.
    pub name: &'static str,
    /// The name of the place in `Fault.at`.
    pub place: &'static str,
    /// The name of the effect in `Fault.effect`.
    pub effect: &'static str,
    /// It strikes messages, calls or reads one by one.
    pub one_by_one: bool,
    /// Only a simulated cluster can do it.
    pub simulated: bool,
}

impl FaultKind {
    /// Whether it affects only streams, which the simulator's clients do not open.
    pub fn is_on_streams(&self) -> bool {
        matches!(self.effect, "break_stream" | "stall_stream")
    }
}
