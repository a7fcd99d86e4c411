//! The `mpcal!` procedural macro, which compiles a Modular PlusCal model to Rust without a build script.

#![warn(unnameable_types, unreachable_pub)]

mod input;

use std::path::{Path, PathBuf};

use mpcal_build::{Compiled, Error};
use proc_macro::TokenStream;
use proc_macro2::TokenStream as Tokens;
use quote::quote;

use crate::input::MacroInput;

/// Compiles a Modular PlusCal model and expands to the same items that `mpcal_build::build` generates.
///
/// The first argument is a string literal, which is one of:
///
/// * the source of a whole TLA+ module or of a bare `--mpcal` or `--algorithm` block:
///   `mpcal! { r#"--mpcal Counter { … }"# }`;
/// * the path of a module, relative to the directory of the crate's `Cargo.toml`: `mpcal!("models/counter.tla")`. The
///   crate is rebuilt when that file or a module that it extends changes.
///
/// A macro can only register files that already exist as build dependencies. After you add a `.cfg` file next to the
/// model, or a module that shadows a built-in one, save the model again to trigger a rebuild. A build script detects
/// such new files automatically.
///
/// An error in the model becomes a compile error with the same diagnostic that `mpcal-build check` prints. Warnings
/// appear in cargo's output. They are not Rust lints, so `#![deny(warnings)]` does not affect them.
///
/// # Options
///
/// Options follow the string, separated by commas:
///
/// * `deny = "strict"` or `deny = ["always-fails", "untyped"]` turns warnings into errors, like
///   [`Config::deny`](mpcal_build::Config::deny);
/// * `allow_lints = false` is for a crate that forbids a lint that the generated code allows, like
///   [`Config::allow_lints`](mpcal_build::Config::allow_lints);
///
/// # Examples
///
/// ```
/// mod counter {
///     mpcal_macros::mpcal! { r#"
///         --mpcal Counter {
///           archetype Worker(ref counter, rounds)
///           {
///             add:
///               while (rounds > 0) {
///                 counter := counter + 1;
///                 rounds := rounds - 1;
///               };
///           }
///           variables counter = 0;
///           process (worker \in 1..2) == instance Worker(ref counter, 3);
///         }
///     "#, deny = "strict" }
/// }
/// use mpcal_runtime::resource::Shared;
/// let constants = std::sync::Arc::new(counter::Constants {});
/// let parameters = counter::WorkerParameters { counter: Shared::new(0), rounds: 3 };
/// let worker = counter::Worker::new(1, &constants, parameters).unwrap();
/// ```
#[proc_macro]
pub fn mpcal(input: TokenStream) -> TokenStream {
    let argument = syn::parse_macro_input!(input as MacroInput);
    argument
        .expand()
        .unwrap_or_else(|error| {
            let report = with_headline(&error.to_string());
            quote!(::core::compile_error!(#report);)
        })
        .into()
}

/// Puts the message of the first error above `report`, because editors and `--message-format short` show only one line.
fn with_headline(report: &str) -> String {
    const HEADLINE: &str = "the model does not compile";

    let first_error = report
        .lines()
        .find_map(|line| line.strip_prefix("error")?.split_once(": "));
    match first_error {
        Some((_, message)) if report.lines().count() == 1 => format!("{HEADLINE}: {message}"),
        Some((_, message)) => format!("{HEADLINE}: {message}\n{report}"),
        None => format!("{HEADLINE}\n{report}"),
    }
}

impl MacroInput {
    fn expand(&self) -> Result<Tokens, Error> {
        let text = self.model.value();
        let directory = std::env::var_os("CARGO_MANIFEST_DIR")
            .map(PathBuf::from)
            .unwrap_or_default();

        let is_inline = ["--mpcal", "--algorithm", "--fair"]
            .iter()
            .any(|keyword| text.contains(keyword));
        let (compiled, file) = if is_inline {
            // Pad the model with blank lines so that line numbers in diagnostics match those of the Rust file.
            let span = self.model.span().unwrap();
            let text = format!("{}{text}", "\n".repeat(span.line().saturating_sub(1)));
            (
                self.config
                    .compile_text(&span.file(), &text, Some(&directory))?,
                None,
            )
        } else {
            let path = directory.join(&text);
            (self.config.compile_file(&path)?, Some(path))
        };

        // Stable Rust gives a macro no way to warn, but cargo shows and replays the compiler's standard error. The usual
        // workaround, a use of a deprecated item, would fail the crates that deny warnings.
        if !compiled.warnings.is_empty() {
            eprintln!("{}\n", compiled.warnings.trim_end());
        }
        Ok(tokens(&compiled, file.as_slice()))
    }
}

/// Returns the generated items, plus an `include_bytes!` of each source file so that rustc tracks the files as
/// dependencies.
fn tokens(compiled: &Compiled, files: &[PathBuf]) -> Tokens {
    let items: Tokens = compiled
        .rust
        .parse()
        .expect("the compiler emits valid Rust tokens");
    let files = files.iter().chain(&compiled.modules).map(|f| absolute(f));
    quote! {
        #items
        #(const _: &[u8] = ::core::include_bytes!(#files);)*
    }
}

fn absolute(path: &Path) -> String {
    path.canonicalize()
        .unwrap_or_else(|_| path.to_path_buf())
        .display()
        .to_string()
}
