//! Human-readable formatting of types, in the notation of Apalache's type system 1.2.

use super::Types;
use crate::ir::types::Type;

impl Types {
    /// Formats `t` in the type notation of the Apalache model checker, such as `Set(Int)`. The dynamic type is written
    /// `Value`. A generated record or enum is written as its name after a `$`, which is Apalache's syntax for a type
    /// alias.
    #[must_use]
    pub fn text(&self, t: &Type) -> String {
        match t {
            Type::Bool => "Bool".to_owned(),
            Type::Int => "Int".to_owned(),
            Type::Str => "Str".to_owned(),
            // Apalache gives model values an uninterpreted type, which has an upper-case name.
            Type::Atom => "ATOM".to_owned(),
            Type::Opaque(name) => self.opaque_type(*name).notation.to_string(),
            Type::Kinds(id, _) => format!("${}", self.kinds[*id].name),
            Type::Enum(id) => format!("${}", self.enums[*id].name),
            Type::Optional(id, _) => format!("${}", self.enums[*id].name),
            Type::Set(t) => format!("Set({})", self.text(t)),
            Type::Seq(t) => format!("Seq({})", self.text(t)),
            Type::Tuple(items) => {
                format!(
                    "<<{}>>",
                    items
                        .iter()
                        .map(|t| self.text(t))
                        .collect::<Vec<_>>()
                        .join(", ")
                )
            }
            Type::Function(k, v) => match **k {
                Type::Function(..) => format!("({}) -> {}", self.text(k), self.text(v)),
                _ => format!("{} -> {}", self.text(k), self.text(v)),
            },
            // Records are printed as aliases, which the type listing defines once.
            Type::Record(id) => format!("${}", self.records[*id].name),
            Type::Value => "Value".to_owned(),
        }
    }
}
