//! The last argument of `Effect(ref budget, ref world, Apply)`, which names an operator.
//!
//! A mapping macro takes only values, so the name becomes `Apply(world, $variable[self])`: the outcomes of the process's call.

use super::ModelBuilder;
use crate::base::diagnostic::{Code, Diagnostic};
use crate::syntax::ast::{Argument, Expr, ExprKind, Mapping, Name};

impl ModelBuilder<'_, '_> {
    /// Returns the outcomes of a call through the clause `mapping`, or `None` if an error was reported.
    pub(super) fn outcomes(&mut self, mapping: &Mapping) -> Option<Expr> {
        let [_, Argument::Ref(world, _), Argument::Value(operator)] = &mapping.arguments[..] else {
            unreachable!("the arguments match the macro's parameters");
        };
        let span = operator.span;
        let ExprKind::Name(text) = operator.kind else {
            let message = format!(
                "`Apply` of `{}` expects the name of an operator",
                mapping.via.text
            );
            self.out.push(
                Diagnostic::error(Code::StandardMapping, span, message).help(
                    "define `Charge(world, argument) == {[world |-> …, result |-> …]}`, and pass `Charge`",
                ),
            );
            return None;
        };

        let node = |kind| Expr { kind, span };
        let name = |text: &str| node(ExprKind::Name(text.into()));
        let argument = node(ExprKind::Index(
            Box::new(name("$variable")),
            vec![name("self")],
        ));
        let operands = vec![name(&world.text), argument];
        Some(node(ExprKind::Apply(Name { text, span }, operands)))
    }
}
