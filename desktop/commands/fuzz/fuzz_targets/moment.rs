#![no_main]

libfuzzer_sys::fuzz_target!(|text: &str| commands::fuzz::moment(text));
