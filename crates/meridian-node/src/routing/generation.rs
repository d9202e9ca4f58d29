//! What the nodes of a process share between two resets.
//!
//! A stopped node lives on in the calls and messages that were under way, which a fault may delay
//! for any time. It keeps the network, the recorder and the states of its own generation, so it
//! cannot affect the nodes that have replaced it.

use std::sync::{Arc, PoisonError, RwLock};

use crate::peers::directory::Directory;
use crate::peers::network::Network;
use crate::recorder::Recorder;
use crate::serving::reset::ResetSignal;
use crate::state::region_states::RegionStates;

#[derive(Clone)]
pub struct Generation {
    /// Reaches the nodes of this generation only.
    pub directory: Arc<Directory>,
    pub recorder: Option<Arc<Recorder>>,
    pub states: Arc<RegionStates>,
    pub reset: ResetSignal,
}

/// The generation that runs now. Clones follow it.
#[derive(Clone)]
pub struct CurrentGeneration(Arc<RwLock<Generation>>);

impl CurrentGeneration {
    pub fn new(directory: &Directory, recorder: Option<Recorder>) -> CurrentGeneration {
        CurrentGeneration(Arc::new(RwLock::new(Generation::new(directory, recorder))))
    }

    pub fn get(&self) -> Generation {
        let current = self.0.read().unwrap_or_else(PoisonError::into_inner);
        current.clone()
    }

    pub fn states(&self) -> Arc<RegionStates> {
        let current = self.0.read().unwrap_or_else(PoisonError::into_inner);
        current.states.clone()
    }

    /// Begins the next generation, and moves the directory of the process to its network. All nodes
    /// have to be in this process, and stopped.
    pub fn advance(&self, directory: &Directory) {
        directory.replace_network(Network::in_memory());
        let recorder = self.get().recorder.map(|it| it.reset());
        let next = Generation::new(directory, recorder);
        next.states.follow_reset_of(&self.get().states);
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = next;
    }
}

impl Generation {
    fn new(directory: &Directory, recorder: Option<Recorder>) -> Generation {
        Generation {
            directory: Arc::new(directory.pinned()),
            recorder: recorder.map(Arc::new),
            states: Arc::default(),
            reset: ResetSignal::default(),
        }
    }
}
