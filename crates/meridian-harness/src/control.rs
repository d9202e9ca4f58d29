//! The caller's handle to a run.

use crate::event::OnEvent;
use crate::interrupt::Interrupt;
use crate::timeline::state::RunState;

/// How a caller follows and stops one run.
#[derive(Clone)]
pub struct Control {
    pub interrupt: Interrupt,
    pub on_event: OnEvent,
    /// What the scenario's names stand for so far.
    pub state: RunState,
}

impl Control {
    pub fn new(interrupt: &Interrupt, on_event: OnEvent) -> Control {
        Control {
            interrupt: interrupt.clone(),
            on_event,
            state: RunState::default(),
        }
    }
}
