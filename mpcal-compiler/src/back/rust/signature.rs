//! Instantiation of the polymorphic signatures in the operator table, such as `(Seq(a), a) => Seq(a)`, at the argument
//! types of a call.

use std::collections::HashMap;

use crate::ir::types::Type;

/// A parsed type from an operator's signature, which may contain type variables (`Name`).
enum TypePattern<'s> {
    Type(Type),
    Name(&'s str),
    Set(Box<TypePattern<'s>>),
    Seq(Box<TypePattern<'s>>),
    Function(Box<TypePattern<'s>>, Box<TypePattern<'s>>),
}

/// Instantiates the polymorphic `signature` of a built-in operator for the given argument types.
///
/// Returns the parameter types and the result type. Each parameter type comes with a flag that is `true` if the
/// argument is passed by value. A type variable becomes the type that all arguments agree on, or `Value` if they
/// disagree.
pub(super) fn instantiate(signature: &str, arguments: &[Type]) -> (Vec<(Type, bool)>, Type) {
    let mut parser = SignatureParser { rest: signature };
    let mut shapes = Vec::new();
    if signature.contains("=>") {
        parser.eat("(");
        while !parser.eat(")") && !parser.rest.is_empty() {
            shapes.push(parser.shape());
            parser.eat(",");
        }
        parser.eat("=>");
    }
    let result = parser.shape();
    let mut bindings: HashMap<&str, Type> = HashMap::new();
    for (shape, t) in shapes.iter().zip(arguments) {
        bind_variables(shape, t, &mut bindings);
    }
    let by_value = |s: &TypePattern<'_>| matches!(s, TypePattern::Type(Type::Bool | Type::Int));
    (
        shapes
            .iter()
            .map(|s| (apply(s, &bindings), by_value(s)))
            .collect(),
        apply(&result, &bindings),
    )
}

/// Infers the type variables of a signature from one argument. For example, matching the parameter type `Seq(a)`
/// (`shape`) against the argument type `Seq(Int)` (`t`) adds `a = Int` to `bindings`. A variable that is matched with
/// two different types becomes `Value`.
fn bind_variables<'s>(shape: &TypePattern<'s>, t: &Type, bindings: &mut HashMap<&'s str, Type>) {
    match (shape, t) {
        (TypePattern::Name(name), t) => match bindings.get(name) {
            // An opaque value is wrapped in the optional type, because a dynamic value would copy its contents.
            Some(previous) if is_optional_opaque(previous, t) => {}
            Some(previous) if previous != t && !is_optional_opaque(t, previous) => {
                bindings.insert(name, Type::Value);
            }
            _ => {
                bindings.insert(name, t.clone());
            }
        },
        (TypePattern::Set(s), Type::Set(t)) | (TypePattern::Seq(s), Type::Seq(t)) => {
            bind_variables(s, t, bindings)
        }
        (TypePattern::Function(k, v), Type::Function(l, w)) => {
            bind_variables(k, l, bindings);
            bind_variables(v, w, bindings);
        }
        (shape, Type::Optional(_, t)) => bind_variables(shape, t, bindings),
        (shape, Type::Kinds(_, kinds)) => {
            if let Some(t) = kinds.iter().find(|t| shape.fits(t)) {
                bind_variables(shape, t, bindings);
            }
        }
        (TypePattern::Seq(s), Type::Tuple(items)) => {
            items.iter().for_each(|t| bind_variables(s, t, bindings))
        }
        (TypePattern::Seq(s), Type::Function(_, t)) => bind_variables(s, t, bindings),
        (TypePattern::Function(k, v), Type::Seq(t)) => {
            bind_variables(k, &Type::Int, bindings);
            bind_variables(v, t, bindings);
        }
        // The argument's element type is unknown.
        (TypePattern::Set(s) | TypePattern::Seq(s), _) => bind_variables(s, &Type::Value, bindings),
        (TypePattern::Function(k, v), _) => {
            bind_variables(k, &Type::Value, bindings);
            bind_variables(v, &Type::Value, bindings);
        }
        (TypePattern::Type(_), _) => {}
    }
}

/// Returns `true` if `payload` is an opaque type and `optional` holds either such a value or a placeholder.
fn is_optional_opaque(optional: &Type, payload: &Type) -> bool {
    matches!((optional, payload), (Type::Optional(_, inner), Type::Opaque(_)) if **inner == *payload)
}

impl TypePattern<'_> {
    /// Returns `true` if the outermost level of the type `t` matches this pattern from an operator's signature. For
    /// example, a set pattern matches every set type, whatever its element type.
    fn fits(&self, t: &Type) -> bool {
        match self {
            TypePattern::Type(expected) => expected == t,
            TypePattern::Name(_) => true,
            TypePattern::Set(_) => matches!(t, Type::Set(_)),
            TypePattern::Seq(_) | TypePattern::Function(..) => {
                matches!(t, Type::Seq(_) | Type::Tuple(_) | Type::Function(..))
            }
        }
    }
}

/// Converts `shape`, a type from an operator's signature, to a concrete type. Each type variable is replaced by its
/// entry in `bindings`, or by the dynamic type `Value` if it has no entry.
fn apply(shape: &TypePattern<'_>, bindings: &HashMap<&str, Type>) -> Type {
    match shape {
        TypePattern::Type(t) => t.clone(),
        TypePattern::Name(name) => bindings.get(name).cloned().unwrap_or(Type::Value),
        TypePattern::Set(s) => Type::Set(Box::new(apply(s, bindings))),
        TypePattern::Seq(s) => Type::Seq(Box::new(apply(s, bindings))),
        TypePattern::Function(k, v) => {
            Type::Function(Box::new(apply(k, bindings)), Box::new(apply(v, bindings)))
        }
    }
}

/// A recursive descent parser for the signatures in the operator table.
struct SignatureParser<'s> {
    rest: &'s str,
}

impl<'s> SignatureParser<'s> {
    fn eat(&mut self, text: &str) -> bool {
        self.rest = self.rest.trim_start();
        let found = self.rest.strip_prefix(text);
        self.rest = found.unwrap_or(self.rest);
        found.is_some()
    }

    fn shape(&mut self) -> TypePattern<'s> {
        let from = self.atom();
        if self.eat("->") {
            TypePattern::Function(Box::new(from), Box::new(self.atom()))
        } else {
            from
        }
    }

    fn inside(&mut self) -> Box<TypePattern<'s>> {
        self.eat("(");
        let inner = self.shape();
        self.eat(")");
        Box::new(inner)
    }

    fn atom(&mut self) -> TypePattern<'s> {
        self.rest = self.rest.trim_start();
        let end = self
            .rest
            .find(|c: char| !c.is_ascii_alphanumeric())
            .unwrap_or(self.rest.len());
        let (word, rest) = self.rest.split_at(end);
        self.rest = rest;
        match word {
            "Bool" => TypePattern::Type(Type::Bool),
            "Int" => TypePattern::Type(Type::Int),
            "Str" => TypePattern::Type(Type::Str),
            "Set" => TypePattern::Set(self.inside()),
            "Seq" => TypePattern::Seq(self.inside()),
            name => TypePattern::Name(name),
        }
    }
}
