//! Sound and faulty counters.
