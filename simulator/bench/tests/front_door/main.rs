//! Loads and measurements of services through the public API, against the stub from the tests of the simulated city.
mod load;
mod merit;
mod play;

#[path = "../../../../node/api/tests/client/certificates.rs"]
mod certificates;
mod city;
#[expect(dead_code, reason = "the client's own tests need more of it")]
#[path = "../../../../node/api/tests/client/node.rs"]
mod node;
