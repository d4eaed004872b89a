//! What an identity provider sends, in four lines: a key set, a token, claims, and the operator's pointer to the roles.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &str| kvarter_login::fuzz_tokens(input));
