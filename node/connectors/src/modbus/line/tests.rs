//! The line against servers that misbehave.
