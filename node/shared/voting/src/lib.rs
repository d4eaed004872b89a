//! Votes on citizens' ideas, without I/O: the count by Equal Shares, Pabulib's files, voters' codes, encrypted ballots,
//! and the escrow of their keys.
//!
//! Start at [`Election::count`]. The portal's module `voting` stores the ballots.

mod envelopes;
mod equal_shares;
mod escrow;
pub mod pabulib;
mod voter;

pub use envelopes::{BallotKey, Envelopes};
pub use equal_shares::{Outcome, Tally, Verdict};
pub use escrow::{Escrow, EscrowError, EscrowSecret};
pub use voter::{BOX_KIND, CodeKey, Roll, VOTERS_MAX, Voter};

/// The indexes of the projects that a voter approves, ascending.
pub type Ballot = Vec<usize>;

/// Amounts are finite and not negative.
#[derive(Clone, Debug, PartialEq)]
pub struct Election {
    pub budget: f64,
    pub projects: Vec<Project>,
    pub ballots: Vec<Ballot>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Project {
    pub id: String,
    pub name: String,
    pub cost: f64,
}

impl Election {
    /// For each project.
    fn votes(&self) -> Vec<usize> {
        let mut votes = vec![0; self.projects.len()];
        for project in self.ballots.iter().flatten() {
            votes[*project] += 1;
        }
        votes
    }
}
