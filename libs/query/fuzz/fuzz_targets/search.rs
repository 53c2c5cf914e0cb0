#![no_main]

libfuzzer_sys::fuzz_target!(|text: &str| query::fuzz::search(text));
