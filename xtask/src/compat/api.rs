//! A listing of a crate's public API, as lines of text.
//!
//! The input is rustdoc's JSON. The output has a line for each item that another crate can name, under each of the
//! item's paths. The format is designed so that a compatible change only adds lines. For that reason, the line of an
//! exhaustive struct or enum names all its fields or variants, and the line of a trait names its required items.

use std::collections::{BTreeSet, HashMap};

use serde_json::Value;

use super::signature::{Signatures, definition_path, items, text, variant};

/// The auto traits whose implementations appear in the API listing.
const AUTO_TRAITS: [&str; 3] = ["Send", "Sync", "Unpin"];

/// Modules that moved to another crate: the released path, which re-exports the module, and the current path.
pub(super) const MOVED: [(&str, &str); 2] = [
    ("mpcal_check::linearizability", "mpcal_sim::linearizability"),
    ("mpcal_check::simulation", "mpcal_sim::simulation"),
];

/// Renamed types that occurred in public signatures but that no other crate could name: the definition, and the old name.
const UNNAMEABLE: [(&str, &str); 2] = [
    ("mpcal_compiler::ir::trees::CheckableModel", "Asked"),
    ("mpcal_compiler::middle::infer::TypedModel", "Typed"),
];

/// The modules that generated code imports as `rt`. Users may commit that code, so their hidden items must stay too.
const GENERATED_CODE_SUPPORT: [&str; 3] = [
    "mpcal_runtime::generated",
    "mpcal_values::generated",
    "mpcal_values::operators::plan",
];

/// The items that a listing includes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    /// Every item that another crate can name.
    All,
    /// The documented items, and the hidden ones that generated code can use.
    Promised,
}

/// Returns the lines of the given crates. A type that was renamed keeps the name under which `frozen` lists it, provided
/// that a re-export or an alias of that name is left.
pub(super) fn list(crates: &[Value], frozen: &BTreeSet<String>, scope: Scope) -> BTreeSet<String> {
    let is_frozen = |path: &str, kind: &str| {
        let start = format!("{path} {kind}");
        frozen
            .range(start.clone()..)
            .next()
            .is_some_and(|line| line.starts_with(&start))
    };
    let mut renamed = HashMap::new();
    let mut exported = Vec::new();
    let no_renames = HashMap::new();
    for krate in crates {
        let api = Api::new(krate, &no_renames, scope);
        let root = api.item(&krate["root"]);
        let mut found = Vec::new();
        api.walk(text(&root["name"]), root, &mut found);
        let moved = found.iter().filter_map(|(path, item)| {
            let (old, new) = MOVED.iter().find(|(_, new)| path.starts_with(new))?;
            Some((path.replacen(new, old, 1), *item))
        });
        found.extend(moved.collect::<Vec<_>>());
        for (path, item) in &mut found {
            let aliased = api.item(&item["inner"]["type_alias"]["type"]["resolved_path"]["id"]);
            let is_compat_alias = !item["deprecation"].is_null() && !aliased.is_null();
            if is_compat_alias && is_frozen(path, variant(&aliased["inner"]).0) {
                *item = aliased;
            }
            if is_frozen(path, variant(&item["inner"]).0) {
                let name = path.rsplit("::").next().unwrap_or_default();
                renamed.insert(definition_path(krate, &item["id"]), name.to_owned());
            }
        }
        exported.push(found);
    }
    renamed.extend(UNNAMEABLE.map(|(path, old)| (path.to_owned(), old.to_owned())));
    let mut lines = BTreeSet::new();
    for (krate, found) in crates.iter().zip(exported) {
        let mut api = Api::new(krate, &renamed, scope);
        found
            .iter()
            .for_each(|(path, item)| api.describe(path, item));
        lines.append(&mut api.lines);
    }
    // A moved module counts only while its old path re-exports it.
    for (old, new) in MOVED {
        if lines.contains(&format!("{new} module")) && !lines.contains(&format!("{old} use")) {
            lines.retain(|line| !line.starts_with(old));
        }
    }
    lines
}

struct Api<'k> {
    krate: &'k Value,
    scope: Scope,
    signatures: Signatures<'k>,
    lines: BTreeSet<String>,
}

impl<'k> Api<'k> {
    fn new(krate: &'k Value, renamed: &'k HashMap<String, String>, scope: Scope) -> Self {
        Self {
            krate,
            scope,
            signatures: Signatures { krate, renamed },
            lines: BTreeSet::new(),
        }
    }

    /// Returns the item with the given id, or JSON `null` if the item belongs to another crate.
    fn item(&self, id: &Value) -> &'k Value {
        let item = &self.krate["index"][id.to_string()];
        if item["crate_id"] == 0 {
            item
        } else {
            &Value::Null
        }
    }

    fn all(&self, ids: &Value) -> Vec<&'k Value> {
        items(ids).iter().map(|id| self.item(id)).collect()
    }

    /// Returns `true` if the scope leaves out `item`, and so everything in it.
    fn omits(&self, path: &str, item: &Value) -> bool {
        self.scope == Scope::Promised && is_hidden(item) && !supports_generated_code(path)
    }

    /// Collects the public items of a module and its submodules, following re-exports.
    fn walk(&self, path: &str, module: &Value, found: &mut Vec<(String, &'k Value)>) {
        for item in self
            .all(&module["inner"]["module"]["items"])
            .into_iter()
            .filter(|item| is_public(item))
        {
            let (name, target) = match variant(&item["inner"]) {
                ("use", import) => match self.item(&import["id"]) {
                    Value::Null => (&import["name"], item),
                    target if import["is_glob"] == true => {
                        if !self.omits(path, item) {
                            self.walk(path, target, found);
                        }
                        continue;
                    }
                    target => (&import["name"], target),
                },
                _ => (&item["name"], item),
            };
            let path = format!("{path}::{}", text(name));
            if self.omits(&path, item) || self.omits(&path, target) {
                continue;
            }
            self.walk(&path, target, found);
            found.push((path, target));
        }
    }

    fn describe(&mut self, path: &str, item: &Value) {
        if self.omits(path, item) {
            return;
        }

        let (kind, inner) = variant(&item["inner"]);
        let signatures = &self.signatures;
        let generics = signatures.generics(&inner["generics"]);
        let rest = match kind {
            "function" => signatures.function(inner),
            "constant" | "static" | "assoc_const" => format!(": {}", signatures.of(&inner["type"])),
            "struct_field" => format!(": {}", signatures.of(inner)),
            "type_alias" => format!("{generics} = {}", signatures.of(&inner["type"])),
            "assoc_type" => format!("{generics}: {}", signatures.bounds(&inner["bounds"])),
            "use" if inner["is_glob"] == true => "::*".to_owned(),
            "struct" | "variant" => {
                let (shape, fields) = variant(&inner["kind"]);
                let fields = self.all(if fields.is_array() {
                    fields
                } else {
                    &fields["fields"]
                });
                let is_visible = |field: &Value| kind == "variant" || is_public(field);
                let is_closed = fields.iter().all(|field| is_visible(field));
                let visible: Vec<_> = fields
                    .into_iter()
                    .filter(|field| is_visible(field))
                    .collect();
                let names = self.members(path, item, &visible, is_closed);
                format!(
                    "{generics}{}",
                    names.map_or_else(String::new, |names| format!(" {shape} {names}"))
                )
            }
            "enum" => {
                let names = self.members(path, item, &self.all(&inner["variants"]), true);
                format!("{generics} {}", names.unwrap_or_default())
            }
            "trait" => {
                let supertraits = signatures.bounds(&inner["bounds"]);
                let all = self.all(&inner["items"]);
                all.iter().for_each(|member| {
                    self.describe(&format!("{path}::{}", text(&member["name"])), member)
                });
                if inner["is_dyn_compatible"] == true {
                    self.lines.insert(format!("{path} is dyn compatible"));
                }
                self.implementations(path, &inner["implementations"], true);
                format!(
                    "{generics}: {supertraits} requires {}",
                    names(all.into_iter().filter(|m| is_required(m)))
                )
            }
            _ => String::new(),
        };
        self.implementations(path, &inner["impls"], false);
        if inner["header"]["is_const"] == true {
            self.lines.insert(format!("{path} is const"));
        }
        self.lines
            .insert(format!("{path} {kind}{rest}").trim_end().to_owned());
    }

    /// Adds a line for each field or variant in `members`. Returns their names if the type is exhaustive, so that a
    /// caller can rely on there being no other members.
    fn members(
        &mut self,
        path: &str,
        owner: &Value,
        members: &[&Value],
        is_closed: bool,
    ) -> Option<String> {
        members.iter().for_each(|member| {
            self.describe(&format!("{path}::{}", text(&member["name"])), member)
        });
        let is_exhaustive = is_closed
            && !items(&owner["attrs"])
                .iter()
                .any(|attribute| attribute == "non_exhaustive");
        is_exhaustive.then(|| names(members.iter().copied()))
    }

    /// Adds the lines for the `impl` blocks of a type or a trait.
    fn implementations(&mut self, path: &str, ids: &Value, is_trait: bool) {
        for item in self.all(ids) {
            if self.omits(path, item) {
                continue;
            }

            let block = &item["inner"]["impl"];
            let signatures = &self.signatures;
            let generics = signatures.generics(&block["generics"]);
            let target = signatures.of(&block["for"]);
            let members = self.all(&block["items"]);
            if block["trait"].is_null() {
                // The bounds of the block are part of each method's signature.
                let owner = if target.contains('<') {
                    format!("{path} (impl{generics} {target})")
                } else {
                    path.to_owned()
                };
                for member in members.into_iter().filter(|member| is_public(member)) {
                    self.describe(&format!("{owner}::{}", text(&member["name"])), member);
                }
                continue;
            }
            let name = signatures.path(&block["trait"]);
            let is_private = |id: &Value| !self.item(id).is_null() && !is_public(self.item(id));
            // An implementation for a type of this crate is listed under that type.
            let is_listed_elsewhere =
                is_trait && !self.item(&block["for"]["resolved_path"]["id"]).is_null();
            let is_internal = is_private(&block["trait"]["id"])
                || ["StructuralPartialEq", "TrivialClone", "Drop"].contains(&&*name);
            if !block["blanket_impl"].is_null()
                || block["is_negative"] == true
                || is_internal
                || is_listed_elsewhere
            {
                continue;
            }
            if block["is_synthetic"] == true {
                self.lines.extend(
                    AUTO_TRAITS
                        .contains(&&*name)
                        .then(|| format!("{path} is {name}")),
                );
                continue;
            }
            let types = members.iter().filter_map(|member| {
                let value = member["inner"].get("assoc_type")?;
                Some(format!(
                    "; {} = {}",
                    text(&member["name"]),
                    signatures.of(&value["type"])
                ))
            });
            let types: BTreeSet<String> = types.collect();
            self.lines.insert(format!(
                "{path} impl{generics} {name} for {target}{}",
                String::from_iter(types)
            ));
        }
    }
}

fn is_public(item: &Value) -> bool {
    item["visibility"] == "public"
}

fn is_hidden(item: &Value) -> bool {
    items(&item["attrs"])
        .iter()
        .any(|attribute| attribute["other"] == "#[doc(hidden)]")
}

fn supports_generated_code(path: &str) -> bool {
    // Of the hidden items of `deploy`, generated code uses only `wiring`, which is also `rt::wiring`.
    GENERATED_CODE_SUPPORT
        .iter()
        .any(|module| path.starts_with(module))
        && !path.starts_with("mpcal_runtime::generated::deploy::")
}

/// Returns `true` if an item of a trait has no default.
fn is_required(item: &Value) -> bool {
    match variant(&item["inner"]) {
        ("function", function) => function["has_body"] == false,
        ("assoc_const", constant) => constant["value"].is_null(),
        (_, associated) => associated["type"].is_null(),
    }
}

fn names<'i>(items: impl Iterator<Item = &'i Value>) -> String {
    let names: BTreeSet<_> = items.map(|item| text(&item["name"])).collect();
    format!("{{{}}}", Vec::from_iter(names).join(", "))
}
