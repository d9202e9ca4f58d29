//! How regions agree: the facts that they tell each other, what is due to whom, and the merge
//! of what was heard.

pub mod about;
mod divergence;
pub mod fact;
pub mod feeding;
pub mod hand_over;
pub mod merge;
pub mod outgoing;
pub mod put_back;
