//! An error whose advice helps only on the command line, so that a node can leave it out.

use std::fmt;

#[derive(Debug)]
pub(crate) struct Mistake {
    pub(crate) cause: String,
    pub(crate) advice: Option<&'static str>,
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.advice {
            Some(advice) => write!(f, "{}: {advice}", self.cause),
            None => f.write_str(&self.cause),
        }
    }
}
