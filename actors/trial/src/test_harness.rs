//! Measures the statistics of trials on a series.
