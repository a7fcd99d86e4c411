//! The attributes that a build script adds to the generated types, as with prost's `type_attribute`.
//!
//! In: the syntax tree of the module, and pairs of a path and an attribute. Out: the same tree with those attributes.

use proc_macro2::{TokenStream, TokenTree};
use quote::ToTokens;
use syn::parse::Parser;
use syn::{Attribute, Fields, Item};

/// The options of serde that change only names. Any other could change the encoding of messages and stored data, which
/// follows the model's types alone.
const SERDE_OPTIONS: [&str; 6] = [
    "alias",
    "default",
    "deny_unknown_fields",
    "rename",
    "rename_all",
    "rename_all_fields",
];

/// The changes that a build script makes to the attributes of the generated module.
#[derive(Clone, Debug, Default)]
pub struct RustAttributes {
    /// Pairs of a path that selects types, and the attributes for them.
    pub types: Vec<(String, String)>,
    /// Pairs of the path of a field or variant, and the attributes for it.
    pub fields: Vec<(String, String)>,
    /// `true` if the module must allow no lint by name.
    pub names_no_lints: bool,
}

/// A type, field or variant that can receive attributes.
struct Target<'t> {
    path: Vec<String>,
    is_type: bool,
    attributes: &'t mut Vec<Attribute>,
}

impl RustAttributes {
    /// Adds the attributes to `file`. Returns a rendered error for each pair that is invalid or selects nothing.
    pub(super) fn apply(&self, file: &mut syn::File) -> Vec<String> {
        if self.types.is_empty() && self.fields.is_empty() {
            return Vec::new();
        }

        // The module `model` is private, and its items are re-exported.
        let mut targets = Vec::new();
        for item in &mut file.items {
            if let Item::Mod(module) = item {
                let items = module.content.iter_mut().flat_map(|(_, items)| items);
                items.for_each(|item| collect(item, &[], &mut targets));
            }
        }

        let mut errors = Vec::new();
        for (method, is_type, pairs) in [
            ("type_attribute", true, &self.types),
            ("field_attribute", false, &self.fields),
        ] {
            for (path, text) in pairs {
                let added = parse(text).and_then(|new| add(&new, path, is_type, &mut targets));
                errors.extend(
                    added
                        .err()
                        .map(|reason| format!("error: `{method}({path:?}, {text:?})`: {reason}\n")),
                );
            }
        }
        errors
    }
}

/// Adds the types in `item` that hold a model's values to `targets`, with their fields and variants.
fn collect<'t>(item: &'t mut Item, module: &[String], targets: &mut Vec<Target<'t>>) {
    match item {
        Item::Mod(inner) => {
            let path = child(module, &inner.ident);
            let items = inner.content.iter_mut().flat_map(|(_, items)| items);
            items.for_each(|item| collect(item, &path, targets));
        }
        Item::Struct(record) if holds_values(&record.attrs) => {
            let path = child(module, &record.ident);
            collect_fields(&mut record.fields, &path, targets);
            targets.push(Target {
                path,
                is_type: true,
                attributes: &mut record.attrs,
            });
        }
        Item::Enum(variants) if holds_values(&variants.attrs) => {
            let path = child(module, &variants.ident);
            for variant in &mut variants.variants {
                let path = child(&path, &variant.ident);
                collect_fields(&mut variant.fields, &path, targets);
                targets.push(Target {
                    path,
                    is_type: false,
                    attributes: &mut variant.attrs,
                });
            }
            targets.push(Target {
                path,
                is_type: true,
                attributes: &mut variants.attrs,
            });
        }
        _ => {}
    }
}

fn collect_fields<'t>(fields: &'t mut Fields, owner: &[String], targets: &mut Vec<Target<'t>>) {
    for field in fields {
        if let Some(name) = &field.ident {
            targets.push(Target {
                path: child(owner, name),
                is_type: false,
                attributes: &mut field.attrs,
            });
        }
    }
}

fn child(parent: &[String], name: &syn::Ident) -> Vec<String> {
    let name = name.to_string().trim_start_matches("r#").to_owned();
    [parent, &[name]].concat()
}

/// Returns `true` if a type with these attributes is plain data, unlike an archetype, a resource or a handle.
fn holds_values(attributes: &[Attribute]) -> bool {
    attributes
        .iter()
        .filter(|attribute| attribute.path().is_ident("derive"))
        .map(|derive| derive.to_token_stream().to_string())
        .any(|derive| derive.contains("Hash") || derive.contains("Serialize"))
}

/// Parses one or more attributes, or returns the reason why `text` is refused.
fn parse(text: &str) -> Result<Vec<Attribute>, String> {
    let attributes = Attribute::parse_outer
        .parse_str(text)
        .ok()
        .filter(|attributes| !attributes.is_empty())
        .ok_or(
            "the text is not an attribute\n  = help: write it in full, as in `#[derive(Default)]`",
        )?;

    for attribute in &attributes {
        check_serde_options(attribute.meta.to_token_stream(), false)?;
    }
    Ok(attributes)
}

/// Fails if a `serde(…)` in `tokens` has an option that is not allowed, also inside a `cfg_attr`.
fn check_serde_options(tokens: TokenStream, is_in_serde: bool) -> Result<(), String> {
    let mut follows_serde = false;
    for token in tokens {
        match &token {
            TokenTree::Group(group) if !is_in_serde => {
                check_serde_options(group.stream(), follows_serde)?;
            }
            TokenTree::Ident(option)
                if is_in_serde && !SERDE_OPTIONS.iter().any(|known| option == known) =>
            {
                return Err(format!(
                    "serde's `{option}` could change the encoding of messages and stored data\n  \
                     = help: use only {}, or convert the value to a type of your own",
                    SERDE_OPTIONS.map(|known| format!("`{known}`")).join(", ")
                ));
            }
            TokenTree::Group(_)
            | TokenTree::Ident(_)
            | TokenTree::Punct(_)
            | TokenTree::Literal(_) => {}
        }
        follows_serde = matches!(&token, TokenTree::Ident(name) if name == "serde");
    }
    Ok(())
}

/// Adds `new` to the types at or below `path`, or to the field or variant at `path`.
fn add(
    new: &[Attribute],
    path: &str,
    is_type: bool,
    targets: &mut [Target<'_>],
) -> Result<(), String> {
    let wanted: Vec<_> = path
        .split([':', '.'])
        .filter(|name| !name.is_empty())
        .map(|name| name.trim_start_matches("r#").to_owned())
        .collect();
    let is_selected = |target: &&mut Target<'_>| match is_type {
        true => target.is_type && target.path.starts_with(&wanted),
        false => !target.is_type && target.path == wanted,
    };

    let mut is_found = false;
    for target in targets.iter_mut().filter(is_selected) {
        target.attributes.extend_from_slice(new);
        is_found = true;
    }
    if is_found {
        return Ok(());
    }

    // The paths of all fields would be too many, so list them only if the type exists.
    let paths = |is_listed: &dyn Fn(&Target<'_>) -> bool| {
        let listed = targets.iter().filter(|target| is_listed(target));
        let quoted: Vec<_> = listed
            .map(|target| format!("`{}`", target.path.join("::")))
            .collect();
        quoted.join(", ")
    };
    let owner = &wanted[..wanted.len().saturating_sub(1)];
    let members = paths(&|target| !target.is_type && target.path.starts_with(owner));
    let types = paths(&|target| target.is_type);

    Err(if is_type {
        format!("no generated type has this path\n  = help: the types are {types}")
    } else if owner.is_empty() || members.is_empty() {
        format!("no field or variant has this path\n  = help: start it with one of {types}")
    } else {
        format!("no field or variant has this path\n  = help: write one of {members}")
    })
}

#[cfg(test)]
mod tests {
    use super::RustAttributes;
    use crate::{Compilation, Options, Source};

    const MODEL: &str = r#"--mpcal M {
      archetype Painter()
      variables job = [id |-> 1, colour |-> "red"];
      { paint: job.id := 2; }
      process (p = 1) == instance Painter();
    }"#;

    /// Returns the module without white space, and the errors.
    fn generate(types: &[(&str, &str)], fields: &[(&str, &str)]) -> (String, String) {
        let owned = |pairs: &[(&str, &str)]| {
            let own = |&(path, text): &(&str, &str)| (path.to_owned(), text.to_owned());
            pairs.iter().map(own).collect()
        };
        let attributes = RustAttributes {
            types: owned(types),
            fields: owned(fields),
            names_no_lints: false,
        };

        let compilation =
            Compilation::new(Source::new("m.tla", MODEL), &|_| None, Options::default())
                .with_rust_attributes(attributes);
        let rust = compilation.rust().unwrap().split_whitespace().collect();
        (rust, compilation.attribute_errors().concat())
    }

    #[test]
    fn a_path_selects_a_type_a_module_or_everything() {
        let (rust, errors) = generate(
            &[
                (".", "#[all]"),
                ("painter", "#[module]"),
                ("Job", "#[a] #[b]"),
            ],
            &[
                ("Job.id", "#[field]"),
                ("painter::Label::Paint", "#[variant]"),
            ],
        );
        assert_eq!(errors, "");

        for expected in [
            "#[all]#[a]#[b]pubstructJob{",
            "#[all]#[module]pubstructState{",
            "#[all]#[module]pubenumLabel{",
            "#[field]pubid:",
            "#[variant]Paint,",
        ] {
            assert!(rust.contains(expected), "{expected}: {rust}");
        }
        assert!(!rust.contains("#[module]pubstructPainter"));
    }

    #[test]
    fn a_wrong_path_or_attribute_is_an_error() {
        let derive = "#[derive(Default)]";
        let (_, errors) = generate(
            &[
                ("Jobs", derive),
                ("Job", "derive(Default)"),
                ("Job", "#[cfg_attr(unix, serde(transparent))]"),
                ("Job", r#"#[serde(rename_all = "camelCase", tag = "kind")]"#),
            ],
            &[("Job::name", derive)],
        );

        for expected in [
            "error: `type_attribute(\"Jobs\", \"#[derive(Default)]\")`: no generated type has this path",
            "`painter::State`",
            "the text is not an attribute",
            "serde's `transparent`",
            "serde's `tag` could change the encoding",
            "write one of `Job::colour`, `Job::id`",
        ] {
            assert!(errors.contains(expected), "{expected}: {errors}");
        }
    }
}
