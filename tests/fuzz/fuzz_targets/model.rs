//! A libFuzzer target for the compiler.
//!
//! No input may panic the lexer, parser, formatter, translator or Rust back end. Formatting and translation must be
//! idempotent.

#![no_main]

use libfuzzer_sys::fuzz_target;
use mpcal_build::Config;

fuzz_target!(|text: &str| {
    let _ = mpcal_build::parse("model.tla", text);
    if let Ok(once) = mpcal_build::format("model.tla", text) {
        let twice =
            mpcal_build::format("model.tla", &once).expect("the formatter accepts its own output");
        assert_eq!(once, twice);
    }
    if let Ok(once) = Config::new().translate_text("model.tla", text, None) {
        // The second translation may fail: the first replaced the text between the markers, which may have held half
        // the module.
        if let Ok(twice) = Config::new().translate_text("model.tla", &once, None) {
            assert_eq!(once, twice);
        }
    }
    let _ = Config::new().compile_text("model.tla", text, None);
});
