//! Name resolution for a module instance inside a `LET`: `LET I == INSTANCE M WITH c <- e IN I!Op(x)`.
//!
//! The substitution `e` may use names that are bound only locally, but the definitions of `M` become top-level
//! operators of the model. The substituted constants therefore become parameters of these operators, and the `LET`
//! defines the arguments: `LET I_c == e  I(c_) == INSTANCE M WITH c <- c_ IN I(I_c)!Op(x)`.

use super::modules::ModuleItem;
use super::{Resolver, ScopeEntry};
use crate::base::fresh_name::fresh_name;
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::ir::resolved::{BoundId, Expr, ExprKind, LetDefinition};
use crate::syntax::ast::{self, ExprKind as A, Module, ModuleInstance, Name, Unit};

/// A module instance defined in a `LET`.
#[derive(Clone)]
pub(super) struct LetInstance<'a> {
    /// The name of the instance, made unique within the model.
    pub(super) name: Symbol,
    /// The module that is instantiated. The value holds the id of the module's symbol table, or just the name if it is
    /// a standard module.
    pub(super) module: ModuleItem<'a>,
    /// The names of the parameters that the instance declares, such as `a` in `I(a) == INSTANCE M`.
    parameters: Vec<Symbol>,
    /// The values that this instance gives to the constants of the instantiated module. Calls of the module's operators
    /// pass them as implicit arguments, in this order.
    values: Vec<ConstantArgument>,
}

/// The value that `LET I == INSTANCE M WITH c <- e` gives to one constant `c` of `M`. Each call `I!Op` passes the value
/// as an implicit argument.
#[derive(Clone)]
enum ConstantArgument {
    /// The value of a constant that takes no parameters. The id refers to a generated `LET` definition that computes
    /// the value. For `I(a) == INSTANCE M WITH c <- e`, that definition is `I_c(a) == e`.
    Value(BoundId),
    /// The operator that is substituted for a constant with parameters, such as `CONSTANT Op(_)`.
    Operator(ast::Expr),
}

impl<'a> Resolver<'a, '_> {
    /// Resolves a definition `I == INSTANCE M` inside a `LET`, and brings `I` into scope.
    ///
    /// Appends to `definitions` a definition for `I` itself, preceded by helper definitions for the values of `M`'s
    /// constants.
    pub(super) fn let_instance(
        &mut self,
        instance: &ModuleInstance,
        definitions: &mut Vec<LetDefinition>,
    ) {
        let Some(name) = &instance.name else { return };
        let text = self.unused_instance(&name.text);
        let mut values = Vec::new();
        let mut header = Vec::new();
        let mut constants = Vec::new();
        let module = match self.module(self.env, &instance.module.text) {
            None => ModuleItem::Standard(instance.module.text),
            // The error has been reported, so the instance stays opaque.
            Some((module, _)) if !self.check_new_env(module, instance.module.span) => {
                ModuleItem::Foreign
            }
            Some((module, enclosing)) => {
                for (constant, arity) in self.declared(module) {
                    // The same constant may be inherited along several paths.
                    let known = constants
                        .iter()
                        .any(|(c, _): &(&Name, usize)| c.text == constant.text);
                    if !known && self.is_substituted_locally(instance, constant) {
                        constants.push((constant, arity));
                    }
                }
                for (name, _) in instance
                    .with
                    .iter()
                    .filter(|(name, _)| constants.iter().all(|(c, _)| c.text != name.text))
                {
                    self.undeclared(instance, name);
                }
                for (constant, arity) in &constants {
                    let e = substitution_for(instance, constant);
                    values.push(match arity {
                        0 => ConstantArgument::Value(self.let_value(
                            instance,
                            &format!("{text}_{}", constant.text),
                            &e,
                            definitions,
                        )),
                        _ => ConstantArgument::Operator(e),
                    });
                    header.push(self.model.new_bound(
                        format!("{}_", constant.text),
                        constant.span,
                        *arity,
                    ));
                }
                ModuleItem::Instance(self.build_let_env(
                    module,
                    enclosing,
                    &text,
                    constants.clone(),
                ))
            }
        };
        let body = self.header(instance, &constants);
        let bound = self.model.new_bound(text, name.span, header.len());
        definitions.push(LetDefinition {
            bound,
            parameters: header,
            body,
        });
        let parameters = instance.parameters.iter().map(|(n, _)| n.text).collect();
        let made = LetInstance {
            name: text,
            module,
            parameters,
            values,
        };
        self.let_instances.push(made);
        self.scope.push((
            name.text,
            ScopeEntry::LetInstance(self.let_instances.len() - 1),
        ));
    }

    /// Returns `true` if a module instance inside a `LET` gets the value of `constant` from a local source. The local
    /// sources are the instance's `WITH` clause, its parameters, and the names that are in scope at the `LET`.
    ///
    /// Otherwise the constant refers to the module-level name with the same spelling.
    fn is_substituted_locally(&self, instance: &ModuleInstance, constant: &Name) -> bool {
        instance.with.iter().any(|(n, _)| n.text == constant.text)
            || instance
                .parameters
                .iter()
                .any(|(n, _)| n.text == constant.text)
            || self.lookup(&constant.text).is_some()
    }

    /// Returns the constants and variables that `module` declares or inherits, with their arities.
    fn declared(&self, module: &'a Module) -> Vec<(&'a Name, usize)> {
        let mut found = Vec::new();
        for extended in &module.extends {
            if let Some((extended, _)) = self.module(self.env, &extended.text) {
                found.extend(self.declared(extended));
            }
        }
        for unit in module.units.iter().chain(&module.translation) {
            match unit {
                Unit::Constants(list) => found.extend(list.iter().map(|(n, arity)| (n, *arity))),
                Unit::Variables(list) => found.extend(list.iter().map(|n| (n, 0))),
                Unit::Recursive(_) | Unit::Definition(_) | Unit::Instance(_) => {}
                Unit::Module(_) | Unit::Assume(_) | Unit::Statement(_) | Unit::Opaque => {}
            }
        }
        found
    }

    /// Generates the `LET` definition that computes the value of one constant of an instantiated module. For
    /// `I(a) == INSTANCE M WITH c <- e`, the definition is `I_c(a) == e`. Appends it to `definitions`, and returns its
    /// id.
    fn let_value(
        &mut self,
        instance: &ModuleInstance,
        name: &str,
        e: &ast::Expr,
        definitions: &mut Vec<LetDefinition>,
    ) -> BoundId {
        let (parameters, body) = self.scoped(|cx| {
            let parameters: Vec<_> = instance
                .parameters
                .iter()
                .map(|(n, arity)| cx.bind(n, *arity))
                .collect();
            (parameters, cx.expr(e))
        });
        let bound = self.model.new_bound(name, e.span, parameters.len());
        definitions.push(LetDefinition {
            bound,
            parameters,
            body,
        });
        bound
    }

    /// Builds the text with which the TLA+ translation declares a module instance inside a `LET`, as an opaque
    /// expression. The text is `INSTANCE M WITH c <- c_`, where `c_` is a generated parameter for each `c` in
    /// `constants`.
    fn header(&mut self, instance: &ModuleInstance, constants: &[(&Name, usize)]) -> Expr {
        let with: Vec<_> = constants
            .iter()
            .map(|(c, _)| format!("{0} <- {0}_", c.text))
            .collect();
        let with = if with.is_empty() {
            String::new()
        } else {
            format!(" WITH {}", with.join(", "))
        };
        let text = Symbol::from(format!("INSTANCE {}{with}", instance.module.text));
        self.node(
            ExprKind::Opaque(text, LetDefinition::INSTANCE),
            instance.module.span,
        )
    }

    /// Reserves and returns a unique name for a module instance that is declared in a `LET`. The result is `name`
    /// itself if possible. If another such instance or a module-level declaration has that name, a new name is derived
    /// from it.
    fn unused_instance(&mut self, name: &str) -> Symbol {
        let is_free = |n: &str| !self.let_names.contains(n) && self.find(self.env, n).is_none();
        let found = Symbol::from(fresh_name(name, is_free));
        self.let_names.insert(found);
        found
    }

    /// Returns the implicit arguments for a call `I(args)!Op`, where a `LET` defines `I` as an instance of a module
    /// `M`. `Op` takes them before its own arguments.
    ///
    /// The list starts with the parameters of any module instances that enclose the `LET`. It continues with the values
    /// that `I` gives to the constants of `M`.
    pub(super) fn let_instance_arguments(
        &mut self,
        instance: &LetInstance<'a>,
        args: &[Expr],
        name: &Name,
        span: Span,
    ) -> Vec<Expr> {
        self.check_arity(&name.text, instance.parameters.len(), args.len(), span);
        if instance.parameters.len() != args.len() {
            return Vec::new();
        }
        let ModuleItem::Instance(view) = instance.module else {
            return Vec::new();
        };
        let inherited = self.envs[view.0].parameters.len() - instance.values.len();
        let mut list = self.instance_arguments(inherited, span);
        for value in instance.values.clone() {
            list.push(match value {
                ConstantArgument::Operator(e) => match parameter(instance, &e) {
                    Some(at) => args[at].clone(),
                    None => self.expr(&e),
                },
                ConstantArgument::Value(bound) if args.is_empty() => {
                    self.node(ExprKind::Bound(bound), span)
                }
                ConstantArgument::Value(bound) => {
                    self.node(ExprKind::CallBound(bound, args.to_vec()), span)
                }
            });
        }
        list
    }
}

/// Returns the index of `e` in the parameter list of a module instance, such as 1 for `b` in `I(a, b) == INSTANCE M`.
/// Returns `None` unless `e` is just the name of a parameter.
fn parameter(instance: &LetInstance<'_>, e: &ast::Expr) -> Option<usize> {
    let A::Name(name) = &e.kind else { return None };
    instance.parameters.iter().position(|p| p == name)
}

/// Returns the expression that `WITH` substitutes for `constant`, which defaults to the constant's own name.
fn substitution_for(instance: &ModuleInstance, constant: &Name) -> ast::Expr {
    let explicit = instance
        .with
        .iter()
        .find(|(n, _)| n.text == constant.text)
        .map(|(_, e)| e.clone());
    explicit.unwrap_or(ast::Expr {
        kind: A::Name(constant.text),
        span: instance.module.span,
    })
}
