//! Plays, loads and measurements of services through the public API, against a stub city in paused time.
mod city;
mod load;
mod merit;
mod play;
