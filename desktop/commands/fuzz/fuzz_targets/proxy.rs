#![no_main]

libfuzzer_sys::fuzz_target!(|text: &str| net::fuzz::proxy(text));
