//! Facts about terms that do not depend on their scope: level, effects, size, free names, recursion and use counts.

use std::collections::VecDeque;
use std::rc::Rc;

use foldhash::{HashMap, HashSet};

use crate::library::{self, Effect};
use crate::spec::{Builtin, DefinitionId, LocalId, Spec, Term, TermKind};

/// The level of a term, as TLA+ defines it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Level {
    #[default]
    Constant,
    State,
    Action,
    Temporal,
}

/// The properties of a term that are the union of those of its parts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Summary {
    pub(super) level: Level,
    /// `true` if every evaluation must happen, because of a side effect or a result that varies.
    pub(super) is_impure: bool,
    /// `true` if an evaluation may print, write a file, run a command or set a register.
    pub(super) has_output: bool,
    /// `true` if a part is evaluated in the next state, even inside `ENABLED`.
    pub(super) has_prime: bool,
    pub(super) has_enabled: bool,
    /// `true` if the term mentions a bound name or a parameter.
    pub(super) has_names: bool,
    /// `true` if a part that is evaluated in the next state does.
    pub(super) primes_names: bool,
    /// `true` if the term contains a loop or a recursion.
    pub(super) has_loop: bool,
    /// `true` if the term reads a local that is assigned at run time. Only a scope can set this.
    pub(super) has_locals: bool,
    /// The number of nodes with all calls inlined, up to [`MAX_SIZE`].
    pub(super) size: u32,
}

const MAX_SIZE: u32 = 1 << 20;

/// The size that stands for that of a recursive operator, which is never inlined.
const RECURSIVE_SIZE: u32 = 1000;

/// The number of calls and `LET` definitions that the strictness analysis follows.
const MAX_STRICTNESS_DEPTH: u32 = 4;

impl Summary {
    pub(super) fn is_constant(self) -> bool {
        self.level == Level::Constant && !self.is_impure && !self.has_locals
    }

    pub(super) fn join(self, other: Self) -> Self {
        Self {
            level: self.level.max(other.level),
            is_impure: self.is_impure || other.is_impure,
            has_output: self.has_output || other.has_output,
            has_prime: self.has_prime || other.has_prime,
            has_enabled: self.has_enabled || other.has_enabled,
            has_names: self.has_names || other.has_names,
            primes_names: self.primes_names || other.primes_names,
            has_loop: self.has_loop || other.has_loop,
            has_locals: self.has_locals || other.has_locals,
            size: (self.size + other.size).min(MAX_SIZE),
        }
    }
}

/// The summary of a term without its free names, and those names.
pub(super) struct TermFacts {
    pub(super) summary: Summary,
    pub(super) free: Vec<LocalId>,
}

/// The facts about all definitions of a specification, and a cache of those about its terms.
pub(super) struct Analysis {
    definitions: Vec<Summary>,
    is_recursive: Vec<bool>,
    /// The definitions that replace the variables of an instance around an `ENABLED`. Each has an auxiliary variable.
    pub(super) substitutions: Vec<DefinitionId>,
    /// The names that may be evaluated more than once each time that they are bound.
    reused: HashSet<LocalId>,
    /// The facts about terms, by their addresses.
    terms: HashMap<usize, Rc<TermFacts>>,
}

pub(super) fn address(term: &Term) -> usize {
    std::ptr::from_ref(term).addr()
}

/// Calls `visit` on each name that the term itself binds.
pub(super) fn each_bound(term: &Term, mut visit: impl FnMut(LocalId)) {
    match &term.kind {
        TermKind::Lambda(names, _) => names.iter().copied().for_each(visit),
        TermKind::Let(definitions, _) => {
            for (id, definition) in definitions {
                visit(*id);
                definition
                    .parameters
                    .iter()
                    .for_each(|parameter| visit(parameter.id));
            }
        }
        TermKind::Except(_, updates) => updates.iter().for_each(|update| visit(update.old)),
        TermKind::ForAll(binders, _)
        | TermKind::Exists(binders, _)
        | TermKind::Map(binders, _)
        | TermKind::Function(binders, _) => binders
            .iter()
            .flat_map(|b| &b.names)
            .copied()
            .for_each(visit),
        TermKind::Choose(binder, ..) | TermKind::Filter(binder, _) => {
            binder.names.iter().copied().for_each(visit)
        }
        _ => {}
    }
}

/// Returns `true` for a quantifier or another form that evaluates its body for each element of a set.
pub(super) fn is_loop(term: &Term) -> bool {
    use TermKind::{Choose, Exists, Filter, ForAll, Function, Map};
    matches!(
        term.kind,
        ForAll(..) | Exists(..) | Map(..) | Function(..) | Choose(..) | Filter(..)
    )
}

fn callees(term: &Term, found: &mut Vec<usize>) {
    if let TermKind::Call(id, _) = term.kind {
        found.push(id.0 as usize);
    }
    term.each_child(|child| callees(child, found));
}

/// Returns the operands of `term` that name the substituted variables of an `ENABLED`, `WF` or `SF`.
pub(super) fn substitutions_of(term: &Term) -> impl Iterator<Item = DefinitionId> + '_ {
    let operands = match &term.kind {
        TermKind::Builtin(Builtin::Enabled, operands) => &operands[1..],
        TermKind::Builtin(Builtin::WeakFairness | Builtin::StrongFairness, operands) => {
            &operands[2..]
        }
        _ => &[],
    };
    operands.iter().filter_map(|operand| {
        if let TermKind::Call(id, _) = operand.kind {
            Some(id)
        } else {
            None
        }
    })
}

fn substitutions(spec: &Spec) -> Vec<DefinitionId> {
    let mut found = Vec::new();
    let mut stack = spec.definitions.iter().map(|d| &d.body).collect::<Vec<_>>();
    while let Some(term) = stack.pop() {
        found.extend(substitutions_of(term));
        term.each_child(|child| stack.push(child));
    }
    found.sort_unstable();
    found.dedup();
    found
}

impl Analysis {
    pub(super) fn new(spec: &Spec) -> Self {
        let count = spec.definitions.len();
        let definitions = vec![Summary::default(); count];
        let is_recursive = vec![false; count];
        let mut analysis = Self {
            definitions,
            is_recursive,
            substitutions: substitutions(spec),
            reused: HashSet::default(),
            terms: HashMap::default(),
        };
        let mut edges = vec![Vec::new(); count];
        let mut callers = vec![Vec::new(); count];
        for (at, definition) in spec.definitions.iter().enumerate() {
            callees(&definition.body, &mut edges[at]);
            edges[at].sort_unstable();
            edges[at].dedup();
            edges[at]
                .iter()
                .for_each(|callee| callers[*callee].push(at));
            let mut depths = definition
                .parameters
                .iter()
                .map(|parameter| (parameter.id, (0, false)))
                .collect();
            analysis.count_uses(&definition.body, 0, &mut depths);
        }
        // Callees come before their callers. The definitions that remain are recursive, or call one that is.
        let mut waiting: Vec<_> = edges.iter().map(Vec::len).collect();
        let mut ready: Vec<_> = (0..count).filter(|at| waiting[*at] == 0).collect();
        while let Some(at) = ready.pop() {
            analysis.definitions[at] = analysis.summarize(spec, &spec.definitions[at].body);
            for caller in &callers[at] {
                waiting[*caller] -= 1;
                ready.extend((waiting[*caller] == 0).then_some(*caller));
            }
        }
        let mut changed: VecDeque<_> = (0..count).filter(|at| waiting[*at] > 0).collect();
        for at in &changed {
            let mut seen = HashSet::default();
            let mut stack = edges[*at].clone();
            while let Some(next) = stack.pop() {
                if waiting[next] > 0 && seen.insert(next) {
                    stack.extend(&edges[next]);
                }
            }
            analysis.is_recursive[*at] = seen.contains(at);
        }
        // A stack would update a definition once for each path from it to a recursion.
        while let Some(at) = changed.pop_front() {
            let summary = Summary {
                has_loop: true,
                size: RECURSIVE_SIZE,
                ..analysis.summarize(spec, &spec.definitions[at].body)
            };
            let summary = if analysis.is_recursive[at] {
                summary
            } else {
                analysis.summarize(spec, &spec.definitions[at].body)
            };
            let summary = Summary {
                size: summary.size,
                ..summary.join(analysis.definitions[at])
            };
            if std::mem::replace(&mut analysis.definitions[at], summary) != summary {
                changed.extend(&callers[at]);
            }
        }
        analysis
    }

    /// Records the names that a term outside any definition may evaluate repeatedly.
    pub(super) fn count_root(&mut self, term: &Term) {
        self.count_uses(term, 0, &mut HashMap::default());
    }

    /// Records the names that `term` may evaluate repeatedly. `depth` is the number of enclosing loops and operator
    /// bodies, and `bound` maps each name to the depth of its binder and to `true` once it has been used.
    fn count_uses(&mut self, term: &Term, depth: u32, bound: &mut HashMap<LocalId, (u32, bool)>) {
        match &term.kind {
            TermKind::Local(id, _) => {
                let (binding_depth, was_used) = bound.entry(*id).or_default();
                if std::mem::replace(was_used, true) || depth > *binding_depth {
                    self.reused.insert(*id);
                }
            }
            TermKind::Let(definitions, body) => {
                bound.extend(definitions.iter().map(|(id, _)| (*id, (depth, false))));
                for (_, definition) in definitions {
                    let inner = depth + u32::from(!definition.parameters.is_empty());
                    bound.extend(
                        definition
                            .parameters
                            .iter()
                            .map(|parameter| (parameter.id, (inner, false))),
                    );
                    self.count_uses(&definition.body, inner, bound);
                }
                return self.count_uses(body, depth, bound);
            }
            TermKind::Lambda(names, body) => {
                bound.extend(names.iter().map(|id| (*id, (depth + 1, false))));
                return self.count_uses(body, depth + 1, bound);
            }
            _ => {}
        }
        term.each_child(|child| self.count_uses(child, depth + u32::from(is_loop(term)), bound));
    }

    fn summarize(&self, spec: &Spec, term: &Term) -> Summary {
        let mut parts = Summary::default();
        term.each_child(|child| parts = parts.join(self.summarize(spec, child)));
        self.complete(spec, term, parts)
    }

    /// Returns the summary of a term, given that of its direct subterms.
    fn complete(&self, spec: &Spec, term: &Term, parts: Summary) -> Summary {
        let node = Summary {
            size: 1,
            has_loop: is_loop(term),
            has_names: matches!(term.kind, TermKind::Local(..)),
            ..Summary::default()
        };
        let primed = |level| Summary {
            level,
            has_prime: true,
            primes_names: parts.has_names,
            ..node
        };
        parts.join(match &term.kind {
            TermKind::Variable(_) => Summary {
                level: Level::State,
                ..node
            },
            TermKind::Call(id, _) if self.substitutions.binary_search(id).is_ok() => {
                self.definition(*id).join(Summary {
                    level: Level::State,
                    ..node
                })
            }
            TermKind::Call(id, _) => match self.definition(*id) {
                // TLC evaluates a constant definition once, even if its value is random.
                callee
                    if callee.level == Level::Constant
                        && spec.definitions[id.0 as usize].parameters.is_empty() =>
                {
                    node
                }
                callee => callee.join(node),
            },
            TermKind::Builtin(Builtin::Enabled, _) => {
                return Summary {
                    level: Level::State,
                    has_loop: true,
                    has_enabled: true,
                    ..parts.join(primed(Level::State))
                };
            }
            TermKind::Builtin(
                Builtin::Prime
                | Builtin::Unchanged
                | Builtin::Compose
                | Builtin::ActionOrStutter
                | Builtin::ActionAndChange,
                _,
            ) => primed(Level::Action),
            TermKind::Builtin(
                Builtin::Always
                | Builtin::Eventually
                | Builtin::LeadsTo
                | Builtin::WeakFairness
                | Builtin::StrongFairness,
                _,
            ) => primed(Level::Temporal),
            TermKind::Builtin(Builtin::WithCounter(_), _) => Summary {
                is_impure: true,
                level: Level::State,
                ..node
            },
            TermKind::Builtin(Builtin::Native(id), _) => match library::native(*id).effect {
                Effect::Cheap => node,
                Effect::Pure => Summary {
                    has_loop: true,
                    ..node
                },
                Effect::Impure => Summary {
                    is_impure: true,
                    has_output: library::native(*id).has_output(),
                    ..node
                },
                Effect::Stateful => Summary {
                    is_impure: true,
                    has_output: library::native(*id).has_output(),
                    level: Level::State,
                    ..node
                },
            },
            _ => node,
        })
    }

    pub(super) fn definition(&self, id: DefinitionId) -> Summary {
        self.definitions[id.0 as usize]
    }

    pub(super) fn is_recursive(&self, id: DefinitionId) -> bool {
        self.is_recursive[id.0 as usize]
    }

    pub(super) fn is_reused(&self, id: LocalId) -> bool {
        self.reused.contains(&id)
    }

    /// Returns `true` if `term` itself has the name `id` inside a prime or an `UNCHANGED`.
    pub(super) fn is_primed(&mut self, spec: &Spec, term: &Term, id: LocalId) -> bool {
        if self.term(spec, term).free.binary_search(&id).is_err() {
            return false;
        }
        let mut is_found = matches!(
            term.kind,
            TermKind::Builtin(Builtin::Prime | Builtin::Unchanged, _)
        );
        term.each_child(|child| is_found = is_found || self.is_primed(spec, child, id));
        is_found
    }

    /// Returns `true` if every evaluation of `term` evaluates the name `id`. `depth` is the number of calls that the
    /// analysis has followed.
    pub(super) fn is_strict(&mut self, spec: &Spec, term: &Term, id: LocalId, depth: u32) -> bool {
        if depth > MAX_STRICTNESS_DEPTH || self.term(spec, term).free.binary_search(&id).is_err() {
            return false;
        }
        let mut strict = |term: &Term| self.is_strict(spec, term, id, depth);
        match &term.kind {
            TermKind::Local(used, _) => *used == id,
            TermKind::Builtin(Builtin::If, parts) => {
                strict(&parts[0]) || strict(&parts[1]) && strict(&parts[2])
            }
            TermKind::Builtin(
                Builtin::And | Builtin::Or | Builtin::Implies | Builtin::Assert,
                parts,
            ) => parts.first().is_some_and(strict),
            TermKind::Builtin(_, parts) => parts.iter().any(strict),
            TermKind::Record(fields) | TermKind::RecordSet(fields) => {
                fields.iter().any(|(_, value)| strict(value))
            }
            TermKind::Case(arms, _) => strict(&arms[0].0),
            TermKind::Except(base, _) => strict(base),
            TermKind::ForAll(binders, _)
            | TermKind::Exists(binders, _)
            | TermKind::Map(binders, _)
            | TermKind::Function(binders, _) => strict(&binders[0].set),
            TermKind::Choose(binder, ..) | TermKind::Filter(binder, _) => strict(&binder.set),
            TermKind::Let(definitions, body) => {
                strict(body)
                    || definitions.iter().any(|(name, definition)| {
                        self.is_strict(spec, &definition.body, id, depth)
                            && self.is_strict(spec, body, *name, depth + 1)
                    })
            }
            TermKind::Call(callee, arguments) => {
                let callee = &spec.definitions[callee.0 as usize];
                arguments
                    .iter()
                    .zip(&callee.parameters)
                    .any(|(argument, parameter)| {
                        self.is_strict(spec, argument, id, depth)
                            && self.is_strict(spec, &callee.body, parameter.id, depth + 1)
                    })
            }
            TermKind::Literal(_)
            | TermKind::Variable(_)
            | TermKind::Lambda(..)
            | TermKind::Unsupported(_) => false,
        }
    }

    pub(super) fn term(&mut self, spec: &Spec, term: &Term) -> Rc<TermFacts> {
        if let Some(facts) = self.terms.get(&address(term)) {
            return facts.clone();
        }
        let mut parts = Summary::default();
        let mut free = Vec::new();
        term.each_child(|child| {
            let facts = self.term(spec, child);
            parts = parts.join(facts.summary);
            free.extend(&facts.free);
        });
        if let TermKind::Local(id, _) = term.kind {
            free.push(id);
        }
        free.sort_unstable();
        free.dedup();
        each_bound(term, |id| free.retain(|name| *name != id));
        let facts = Rc::new(TermFacts {
            summary: self.complete(spec, term, parts),
            free,
        });
        self.terms.insert(address(term), facts.clone());
        facts
    }
}
