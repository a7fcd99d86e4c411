//! A printer that turns the types, generics and function signatures of rustdoc's JSON into Rust-like text.
//!
//! A type is printed without its module and a function without its parameter names, so that moving a type or renaming a
//! parameter does not change the text.

use std::collections::HashMap;

use serde_json::Value;

/// A printer for the signatures of one crate.
pub(super) struct Signatures<'k> {
    pub(super) krate: &'k Value,
    /// The names to print in place of items' own, by [`definition_path`].
    pub(super) renamed: &'k HashMap<String, String>,
}

/// Returns the name and the content of a serialized enum variant.
pub(super) fn variant(value: &Value) -> (&str, &Value) {
    let entry = value.as_object().and_then(|object| object.iter().next());
    entry.map_or((text(value), &Value::Null), |(name, content)| {
        (name, content)
    })
}

/// Returns the content of a JSON string, or `""` for any other value.
pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Returns the elements of a JSON array, or an empty slice for any other value.
pub(super) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Returns the path at which an item is defined. Unlike its id, the path is the same in the JSON of every crate.
pub(super) fn definition_path(krate: &Value, id: &Value) -> String {
    join(&krate["paths"][id.to_string()]["path"], "::", |segment| {
        text(segment).to_owned()
    })
}

fn join(list: &Value, separator: &str, each: impl Fn(&Value) -> String) -> String {
    items(list)
        .iter()
        .map(each)
        .collect::<Vec<_>>()
        .join(separator)
}

/// Returns `text` between `before` and `after`, or an empty string if `text` is empty.
fn around(before: &str, text: &str, after: &str) -> String {
    if text.is_empty() {
        String::new()
    } else {
        format!("{before}{text}{after}")
    }
}

impl Signatures<'_> {
    /// Prints a type.
    pub(super) fn of(&self, t: &Value) -> String {
        let mutable = |inner: &Value| {
            if inner["is_mutable"] == true {
                "mut "
            } else {
                ""
            }
        };
        match variant(t) {
            ("", _) => String::new(),
            ("resolved_path", path) => self.path(path),
            ("generic" | "primitive", name) => text(name).to_owned(),
            ("tuple", types) => format!("({})", join(types, ", ", |t| self.of(t))),
            ("slice", item) => format!("[{}]", self.of(item)),
            ("array", array) => format!("[{}; {}]", self.of(&array["type"]), text(&array["len"])),
            ("impl_trait", bounds) => format!("impl {}", self.bounds(bounds)),
            ("dyn_trait", object) => {
                let traits = join(&object["traits"], " + ", |t| self.path(&t["trait"]));
                format!(
                    "dyn {traits}{}",
                    around(" + ", text(&object["lifetime"]), "")
                )
            }
            ("borrowed_ref", r) => {
                format!(
                    "&{}{}{}",
                    around("", text(&r["lifetime"]), " "),
                    mutable(r),
                    self.of(&r["type"])
                )
            }
            ("raw_pointer", pointer) => {
                format!("*{}{}", mutable(pointer), self.of(&pointer["type"]))
            }
            ("function_pointer", pointer) => format!("fn{}", self.function(pointer)),
            ("qualified_path", path) => {
                format!(
                    "{}::{}{}",
                    self.of(&path["self_type"]),
                    text(&path["name"]),
                    self.arguments(&path["args"])
                )
            }
            _ => t.to_string(),
        }
    }

    /// Prints a type or a trait by its name, with its arguments.
    pub(super) fn path(&self, path: &Value) -> String {
        let id = path["id"].to_string();
        let defined = items(&self.krate["paths"][&id]["path"]).last().map(text);
        let written = text(&path["path"]).rsplit("::").next();
        let name = self
            .renamed
            .get(&definition_path(self.krate, &path["id"]))
            .map(String::as_str)
            .or(defined)
            .or(written)
            .unwrap_or_default();
        format!("{name}{}", self.arguments(&path["args"]))
    }

    fn arguments(&self, arguments: &Value) -> String {
        match variant(arguments) {
            ("parenthesized", call) => {
                format!(
                    "({}){}",
                    join(&call["inputs"], ", ", |t| self.of(t)),
                    around(" -> ", &self.of(&call["output"]), "")
                )
            }
            (_, list) => {
                let given = items(&list["args"])
                    .iter()
                    .map(|argument| self.term(argument));
                let constraints =
                    items(&list["constraints"])
                        .iter()
                        .map(|c| match variant(&c["binding"]) {
                            ("equality", term) => {
                                format!("{} = {}", text(&c["name"]), self.term(term))
                            }
                            (_, bounds) => format!("{}: {}", text(&c["name"]), self.bounds(bounds)),
                        });
                around(
                    "<",
                    &given.chain(constraints).collect::<Vec<_>>().join(", "),
                    ">",
                )
            }
        }
    }

    fn term(&self, term: &Value) -> String {
        match variant(term) {
            ("type", t) => self.of(t),
            ("lifetime", name) => text(name).to_owned(),
            (_, constant) => text(&constant["expr"]).to_owned(),
        }
    }

    pub(super) fn bounds(&self, bounds: &Value) -> String {
        join(bounds, " + ", |bound| match variant(bound) {
            ("trait_bound", bound) => {
                format!(
                    "{}{}",
                    if bound["modifier"] == "maybe" {
                        "?"
                    } else {
                        ""
                    },
                    self.path(&bound["trait"])
                )
            }
            ("outlives", lifetime) => text(lifetime).to_owned(),
            _ => bound.to_string(),
        })
    }

    /// Prints generic parameters, followed by the predicates of the `where` clause.
    pub(super) fn generics(&self, generics: &Value) -> String {
        let declared = items(&generics["params"])
            .iter()
            .filter(|p| p["kind"]["type"]["is_synthetic"] != true);
        let parameters = declared.map(|parameter| {
            let name = text(&parameter["name"]);
            let (_, kind) = variant(&parameter["kind"]);
            let bounds = self.bounds(&kind["bounds"]) + &self.of(&kind["type"]);
            format!(
                "{name}{}{}",
                around(": ", &bounds, ""),
                around(" = ", &self.of(&kind["default"]), "")
            )
        });
        let predicates =
            items(&generics["where_predicates"])
                .iter()
                .map(|predicate| match variant(predicate) {
                    ("bound_predicate", p) => format!(
                        "where {}: {}",
                        self.of(&p["type"]),
                        self.bounds(&p["bounds"])
                    ),
                    _ => predicate.to_string(),
                });
        around(
            "<",
            &parameters.chain(predicates).collect::<Vec<_>>().join(", "),
            ">",
        )
    }

    pub(super) fn function(&self, function: &Value) -> String {
        let signature = &function["sig"];
        let header = &function["header"];
        let inputs = join(&signature["inputs"], ", ", |input| {
            format!(
                "{}{}",
                if input[0] == "self" { "self: " } else { "" },
                self.of(&input[1])
            )
        });
        let qualifiers = [("is_async", " async"), ("is_unsafe", " unsafe")];
        let qualifiers: String = qualifiers
            .iter()
            .filter(|(flag, _)| header[flag] == true)
            .map(|q| q.1)
            .collect();
        let output = around(" -> ", &self.of(&signature["output"]), "");
        format!(
            "{}({inputs}){output}{qualifiers}",
            self.generics(&function["generics"])
        )
    }
}
