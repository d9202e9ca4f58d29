//! The integration tests, in one program because each is compiled and linked on its own.

mod causes;
mod every_order;
mod every_sequence;
mod kept;
mod planted;
mod replays;
mod scenarios;
mod seeds;
mod stories;
