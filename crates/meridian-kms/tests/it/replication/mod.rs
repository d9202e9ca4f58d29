//! What several regions make of one key set when batches of facts are lost,
//! repeated and reordered: a small world in which the test chooses what arrives,
//! and the judge looks at everything after every step.

mod deliveries;
mod planted;
mod put_back;
mod random;
mod world;
