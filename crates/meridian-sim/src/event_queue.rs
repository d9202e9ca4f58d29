//! The events to come, in the order of virtual time. Events at the same time happen in the order in
//! which they were planned.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

/// Events that have not happened yet.
pub struct EventQueue<E> {
    /// The heap moves its entries often, so they only point to the events.
    order: BinaryHeap<Reverse<Turn>>,
    /// By slot. `None` is a free slot, or an event that was cancelled.
    events: Vec<Option<E>>,
    free_slots: Vec<u32>,
    next_sequence: u32,
}

/// An event's time, sequence number and slot, from the highest bits to the lowest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Turn(i128);

impl Turn {
    fn new(at_ms: i64, sequence: u32, slot: u32) -> Turn {
        Turn(i128::from(at_ms) << 64 | i128::from(sequence) << 32 | i128::from(slot))
    }

    fn at_ms(self) -> i64 {
        (self.0 >> 64) as i64
    }

    fn slot(self) -> u32 {
        self.0 as u32
    }
}

impl<E> Default for EventQueue<E> {
    fn default() -> Self {
        EventQueue {
            order: BinaryHeap::new(),
            events: Vec::new(),
            free_slots: Vec::new(),
            next_sequence: 0,
        }
    }
}

impl<E> EventQueue<E> {
    /// Something will happen at a time, in virtual milliseconds.
    pub fn plan(&mut self, at_ms: i64, event: E) {
        if self.next_sequence == u32::MAX {
            self.renumber();
        }
        let slot = self.free_slots.pop().unwrap_or_else(|| {
            self.events.push(None);
            u32::try_from(self.events.len() - 1).expect("memory holds fewer events")
        });
        self.events[slot as usize] = Some(event);
        let turn = Turn::new(at_ms, self.next_sequence, slot);
        self.order.push(Reverse(turn));
        self.next_sequence += 1;
    }

    /// Starts the sequence numbers at zero again, in the same order.
    fn renumber(&mut self) {
        let turns = std::mem::take(&mut self.order).into_sorted_vec();
        self.next_sequence = 0;
        for Reverse(turn) in turns.into_iter().rev() {
            let turn = Turn::new(turn.at_ms(), self.next_sequence, turn.slot());
            self.order.push(Reverse(turn));
            self.next_sequence += 1;
        }
    }

    /// Some of what was planned does not happen.
    pub fn retain(&mut self, happens: impl Fn(&E) -> bool) {
        for event in &mut self.events {
            event.take_if(|event| !happens(event));
        }
    }

    /// What happens next, and when.
    pub fn take(&mut self) -> Option<(i64, E)> {
        loop {
            let Reverse(turn) = self.order.pop()?;
            self.free_slots.push(turn.slot());
            if let Some(event) = self.events[turn.slot() as usize].take() {
                return Some((turn.at_ms(), event));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_happen_by_time_and_then_in_the_order_of_planning() {
        let mut agenda = EventQueue::default();
        agenda.plan(5, "c");
        agenda.plan(1, "a");
        agenda.plan(5, "d");
        agenda.plan(2, "b");
        agenda.plan(3, "never");
        agenda.retain(|event| *event != "never");
        let happened: Vec<_> = std::iter::from_fn(|| agenda.take()).collect();
        assert_eq!(happened, [(1, "a"), (2, "b"), (5, "c"), (5, "d")]);
    }

    #[test]
    fn the_order_holds_when_slots_are_reused_and_sequence_numbers_run_out() {
        let mut agenda = EventQueue {
            next_sequence: u32::MAX - 3,
            ..EventQueue::default()
        };
        agenda.plan(-1, "a");
        agenda.plan(i64::MAX, "e");
        agenda.plan(7, "b");
        assert_eq!(agenda.take(), Some((-1, "a")));
        agenda.plan(7, "c");
        agenda.plan(7, "d");
        let happened: Vec<_> = std::iter::from_fn(|| agenda.take()).collect();
        assert_eq!(happened, [(7, "b"), (7, "c"), (7, "d"), (i64::MAX, "e")]);
    }
}
