//! The parser of the macro's arguments: a string literal, options, and an optional semicolon.

use mpcal_build::Config;
use syn::parse::{Parse, ParseStream};
use syn::punctuated::Punctuated;
use syn::{Ident, LitBool, LitStr, Token, bracketed, token};

/// The arguments of `mpcal!`.
pub(crate) struct MacroInput {
    /// The model's text or path.
    pub(crate) model: LitStr,
    pub(crate) config: Config,
}

impl Parse for MacroInput {
    fn parse(input: ParseStream<'_>) -> syn::Result<Self> {
        let model = input.parse()?;
        let mut config = Config::new();
        config.in_macro(true);

        while input.parse::<Option<Token![,]>>()?.is_some() && !input.is_empty() {
            parse_option(input, &mut config)?;
        }
        input.parse::<Option<Token![;]>>()?;

        Ok(Self { model, config })
    }
}

/// Parses one `name = value`, and applies it to `config`.
fn parse_option(input: ParseStream<'_>, config: &mut Config) -> syn::Result<()> {
    let name: Ident = input.parse()?;
    let has_value = input.parse::<Option<Token![=]>>()?.is_some();

    match name.to_string().as_str() {
        "deny" if has_value => {
            for code in parse_strings(input)? {
                config.deny(code.value());
            }
        }
        "allow_lints" if has_value => {
            config.allow_lints(input.parse::<LitBool>()?.value);
        }
        "specialize_operators" => {
            config.specialize_operators(!has_value || input.parse::<LitBool>()?.value);
        }
        _ => {
            let message =
                r#"expected `deny = "CODE"`, `deny = ["CODE", …]` or `allow_lints = false`"#;
            return Err(syn::Error::new(name.span(), message));
        }
    }
    Ok(())
}

/// Parses a string literal, or a list of them in brackets.
fn parse_strings(input: ParseStream<'_>) -> syn::Result<Vec<LitStr>> {
    if !input.peek(token::Bracket) {
        return Ok(vec![input.parse()?]);
    }

    let list;
    bracketed!(list in input);
    Ok(Punctuated::<LitStr, Token![,]>::parse_terminated(&list)?
        .into_iter()
        .collect())
}
