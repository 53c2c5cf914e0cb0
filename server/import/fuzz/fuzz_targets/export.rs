#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| import::fuzz::export(bytes));
