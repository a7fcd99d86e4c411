//! Reads of single environment variables: `IOEnv[name]` and `name \in DOMAIN IOEnv`.
//!
//! They do not build the record of all variables, which would put the whole environment into a checkpoint, and make it
//! part of the search's identity.

use super::{Compiler, Scoped};
use crate::library;
use crate::machine::{Code, Eval, Machine};
use crate::spec::{Builtin, Term, TermKind};
use crate::value::{Kind, ValueId};

impl<'s> Compiler<'s> {
    /// Compiles `t` if it reads a single environment variable.
    pub(super) fn environment_access(&mut self, t: Scoped<'s>) -> Option<Code> {
        let TermKind::Builtin(builtin, operands) = &t.term.kind else {
            return None;
        };
        let (name, access): (_, fn(&mut Machine, ValueId) -> Eval) = match (builtin, &operands[..])
        {
            (Builtin::Apply, [record, name]) if self.is_environment(record) => (name, value),
            (Builtin::In, [name, set]) if self.is_environment_domain(set) => (name, |m, name| {
                Ok(ValueId::boolean(look_up(m, name)?.is_some()))
            }),
            (Builtin::NotIn, [name, set]) if self.is_environment_domain(set) => {
                (name, |m, name| {
                    Ok(ValueId::boolean(look_up(m, name)?.is_none()))
                })
            }
            _ => return None,
        };

        let name = self.value(t.with(name));
        Some(Code::at(t.term.location, move |m| {
            name.forced(m).and_then(|name| access(m, name))
        }))
    }

    fn is_environment(&self, term: &'s Term) -> bool {
        matches!(self.expanded(term), TermKind::Builtin(Builtin::Native(id), _) if library::native(*id).name == "IOEnv")
    }

    fn is_environment_domain(&self, term: &'s Term) -> bool {
        matches!(self.expanded(term), TermKind::Builtin(Builtin::Domain, record) if self.is_environment(&record[0]))
    }

    /// Returns the form of `term`, looking through top-level definitions without parameters.
    fn expanded(&self, term: &'s Term) -> &'s TermKind {
        match &term.kind {
            TermKind::Call(id, arguments)
                if arguments.is_empty() && !self.analysis.is_recursive(*id) =>
            {
                self.expanded(&self.spec.definitions[id.0 as usize].body)
            }
            kind => kind,
        }
    }
}

fn value(m: &mut Machine, name: ValueId) -> Eval {
    look_up(m, name)?.ok_or_else(|| {
        let name = m.excerpt(name);
        m.fail(format!(
            "{name} is not in the domain of IOEnv: set this environment variable"
        ))
    })
}

/// Returns the value of the variable `name`, or `None` if it is not set. Each thread asks the host once.
fn look_up(m: &mut Machine, name: ValueId) -> Eval<Option<ValueId>> {
    if name.kind() == Kind::Model {
        return Ok(None);
    }
    if let Some(known) = m.environment.get(&name) {
        return Ok(*known);
    }

    let text = m.as_string(name)?;
    let found = m
        .run
        .host
        .environment_variable(&text)
        .map_err(|message| m.fail(message))?;

    let value = found.map(|value| m.store.string(&value));
    m.environment.insert(name, value);
    Ok(value)
}
