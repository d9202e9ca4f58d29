//! The members of each region: following them, telling other regions, and changing them.

pub mod change;
pub mod exchange;
pub mod follow;
pub mod request;
pub mod survey;
