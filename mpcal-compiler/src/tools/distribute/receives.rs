//! The way in which the receivers of a link take their messages.
//!
//! A read of a link waits for a message and removes it. Code that does exactly that within one step becomes such a read.
//! All other code stays as it is, and works on a buffer of the messages that have arrived.

use std::collections::HashSet;

use super::accesses::{Body, Read, ReadKind, Statement};
use super::algorithm::{Algorithm, all_statements};
use super::node::{Place, Resolver};
use super::roles::{Address, Link};
use super::updates::{Change, Collection, Effect};
use crate::base::symbol::Symbol;
use crate::syntax::ast::{ExprKind, Initial, StmtKind};
use crate::syntax::label::bodies;

pub(super) enum Receive {
    /// Each receiving step reads the link. `discards` are the statements that remove a message which nothing has read.
    Direct { discards: HashSet<usize> },
    /// A guard waits for the head of a queue and puts it into the buffer. So does each statement in `unguarded`.
    Peek { unguarded: HashSet<usize> },
    /// Each step that reads the buffer may instead move a message into it.
    Deliver,
}

/// Returns the simplest strategy that fits all receivers of `link`.
pub(super) fn strategy(link: &Link, bodies: &[Body<'_>]) -> Receive {
    let is_addressed_by_field = matches!(link.address, Address::Field(_));
    if is_addressed_by_field || link.collection == Collection::Bag {
        return Receive::Deliver;
    }

    let direct = || {
        let mut discards = HashSet::new();
        for body in bodies {
            let mut flow = DirectFlow {
                link,
                resolver: body.resolver,
                discards: &mut discards,
                has_taken_element: false,
            };
            flow.closed(&body.statements)?;
        }
        link.shape.is_empty.then_some(Receive::Direct { discards })
    };
    let peek = || {
        let mut unguarded = HashSet::new();
        for body in bodies {
            let mut flow = PeekFlow {
                link,
                resolver: body.resolver,
                jump_targets: jump_targets(body.resolver.algorithm),
                unguarded: &mut unguarded,
            };
            flow.list(&body.statements, Vec::new())?;
        }
        (link.collection == Collection::Queue).then_some(Receive::Peek { unguarded })
    };
    direct().or_else(peek).unwrap_or(Receive::Deliver)
}

/// Returns `true` if `read` is `Head(queue)` or `queue[1]`.
pub(super) fn is_head<'a>(resolver: Resolver<'a>, link: &Link, read: &Read<'a>) -> bool {
    match read.place.path.get(link.depth()..) {
        _ if link.collection != Collection::Queue => false,
        Some([]) => matches!(read.kind, ReadKind::Head),
        Some([first, ..]) => resolver.path_key(std::slice::from_ref(first)) == "[1]",
        None => false,
    }
}

/// Returns `true` if `read` waits until an inbox has a message.
pub(super) fn is_guard(link: &Link, read: &Read<'_>) -> bool {
    let waits = matches!(read.kind, ReadKind::Guard | ReadKind::Choice(_));
    waits && read.place.path.len() == link.depth()
}

/// Returns the reads of `statement` that a receiver of `link` makes.
pub(super) fn reads<'s, 'a>(link: &Link, statement: &'s Statement<'a>) -> Vec<&'s Read<'a>> {
    let is_senders =
        |read: &Read<'_>| link.capacity.is_some() && matches!(read.kind, ReadKind::Room(_));
    let reads = statement.reads.iter();
    reads
        .filter(|read| read.place.variable == link.variable && !is_senders(read))
        .collect()
}

/// Returns the effects of `statement` on `link`'s variable that are no sends.
pub(super) fn removals<'s, 'a>(link: &Link, statement: &'s Statement<'a>) -> Vec<&'s Effect<'a>> {
    let effects = statement.updates.iter().flat_map(|update| &update.effects);
    effects
        .filter(|it| it.place.variable == link.variable && !link.is_send(it))
        .collect()
}

fn inbox<'a>(resolver: Resolver<'a>, link: &Link, place: &Place<'a>) -> String {
    resolver.path_key(&place.truncated(link.depth()).path)
}

/// Returns `true` if `statement` may assign a variable that the index `inbox` mentions.
fn changes_index(statement: &Statement<'_>, inbox: &str) -> bool {
    let mut words = inbox.split(|it: char| !it.is_alphanumeric() && it != '_');
    words.any(|word| statement.assigned.iter().any(|name| *name == word))
}

fn is_plain_take(link: &Link, effect: &Effect<'_>) -> bool {
    let is_whole_inbox = effect.place.path.len() == link.depth();
    is_whole_inbox && effect.loops.is_empty() && effect.conditions.is_empty()
}

fn jump_targets(algorithm: &Algorithm) -> HashSet<Symbol> {
    let statements = all_statements(bodies(&algorithm.block).into_iter().flatten());
    let targets = statements
        .into_iter()
        .filter_map(|statement| match &statement.kind {
            StmtKind::Goto(label) => Some(label.text),
            _ => None,
        });
    targets.collect()
}

/// The progress of a step through "wait for a message, read it, remove it". The strings identify the inbox.
#[derive(Clone, PartialEq)]
enum Phase {
    Idle,
    Awaited(String),
    /// The message has been read, under the given name if it is an element of a set.
    Read(String, Option<Symbol>),
}

/// The check that every path reads each message at most once, and removes it in the step that waits for it.
struct DirectFlow<'f, 'a> {
    link: &'f Link,
    resolver: Resolver<'a>,
    discards: &'f mut HashSet<usize>,
    /// `true` if the step may have received an element of a set. A link offers only the oldest message of each sender, so
    /// a step that then blocks would never get to the others.
    has_taken_element: bool,
}

impl<'a> DirectFlow<'_, 'a> {
    fn closed(&mut self, list: &[Statement<'a>]) -> Option<()> {
        (self.list(list, Phase::Idle)? == Phase::Idle).then_some(())
    }

    fn list(&mut self, list: &[Statement<'a>], phase: Phase) -> Option<Phase> {
        list.iter()
            .try_fold(phase, |phase, statement| self.statement(statement, phase))
    }

    fn statement(&mut self, statement: &Statement<'a>, mut phase: Phase) -> Option<Phase> {
        if statement.syntax.label.is_some() && phase != Phase::Idle {
            return None;
        }
        self.has_taken_element &= statement.syntax.label.is_none();
        if self.has_taken_element && may_block(statement) {
            return None;
        }
        for read in reads(self.link, statement) {
            phase = self.read(read, phase)?;
        }
        for effect in removals(self.link, statement) {
            phase = self.removal(statement, effect, phase)?;
        }
        if matches!(&phase, Phase::Awaited(inbox) | Phase::Read(inbox, _) if changes_index(statement, inbox))
        {
            return None;
        }

        let children = &statement.children;
        match &statement.syntax.kind {
            StmtKind::If(..) | StmtKind::Either(_) => {
                let before = self.has_taken_element;
                let mut outcomes = Vec::new();
                for branch in children {
                    let in_earlier_branch = std::mem::replace(&mut self.has_taken_element, before);
                    outcomes.push(self.statement(branch, phase.clone())?);
                    self.has_taken_element |= in_earlier_branch;
                }
                outcomes.resize(outcomes.len().max(2), phase);
                outcomes.dedup();
                outcomes.pop().filter(|_| outcomes.is_empty())
            }
            StmtKind::While(..) | StmtKind::Call(..) | StmtKind::Goto(_) | StmtKind::Return => {
                self.closed(children)?;
                self.has_taken_element = false;
                (phase == Phase::Idle).then_some(phase)
            }
            _ => self.list(children, phase),
        }
    }

    fn read(&mut self, read: &Read<'a>, phase: Phase) -> Option<Phase> {
        let inbox = inbox(self.resolver, self.link, &read.place);
        if read.call.is_some() || phase != Phase::Idle && phase != Phase::Awaited(inbox.clone()) {
            return None;
        }

        match read.kind {
            _ if is_guard(self.link, read) => Some(Phase::Awaited(inbox)),
            _ if is_head(self.resolver, self.link, read) => Some(Phase::Read(inbox, None)),
            ReadKind::Element(binding) if read.place.path.len() == self.link.depth() => {
                self.has_taken_element = true;
                Some(Phase::Read(inbox, Some(binding.name.text)))
            }
            _ => None,
        }
    }

    fn removal(
        &mut self,
        statement: &Statement<'a>,
        effect: &Effect<'a>,
        phase: Phase,
    ) -> Option<Phase> {
        let inbox = inbox(self.resolver, self.link, &effect.place);
        let removed = match &effect.change {
            Change::Take => None,
            Change::Remove(_, set) => {
                let set = set.argument();
                let ExprKind::Set(items) = &set.expr.kind else {
                    return None;
                };
                let [item] = &items[..] else { return None };
                Some(Symbol::from(self.resolver.key(&set.child(item))))
            }
            Change::Add(..) | Change::AddAll(..) | Change::Replace(_) => return None,
        };

        let is_unread =
            removed.is_none() && (phase == Phase::Idle || phase == Phase::Awaited(inbox.clone()));
        if is_unread {
            self.discards.insert(statement.id);
        }
        let fits = is_unread || phase == Phase::Read(inbox, removed);
        (fits && is_plain_take(self.link, effect)).then_some(Phase::Idle)
    }
}

fn may_block(statement: &Statement<'_>) -> bool {
    match &statement.syntax.kind {
        StmtKind::Await(_) => true,
        StmtKind::With(bindings, _) => bindings
            .iter()
            .any(|it| matches!(it.initial, Initial::Element(_))),
        _ => false,
    }
}

/// The check that the receivers only wait for the head of a queue, read it and remove it, in any steps.
struct PeekFlow<'f, 'a> {
    link: &'f Link,
    resolver: Resolver<'a>,
    jump_targets: HashSet<Symbol>,
    unguarded: &'f mut HashSet<usize>,
}

impl<'a> PeekFlow<'_, 'a> {
    /// `filled` are the inboxes whose buffers certainly have a message. Only their process removes one, so that lasts
    /// across labels.
    fn list(&mut self, list: &[Statement<'a>], filled: Vec<String>) -> Option<Vec<String>> {
        list.iter().try_fold(filled, |filled, statement| {
            self.statement(statement, filled)
        })
    }

    fn statement(
        &mut self,
        statement: &Statement<'a>,
        mut filled: Vec<String>,
    ) -> Option<Vec<String>> {
        let kind = &statement.syntax.kind;
        let label = statement.syntax.label.as_ref();
        let is_loop = matches!(kind, StmtKind::While(..));
        if is_loop || label.is_some_and(|label| self.jump_targets.contains(&label.name.text)) {
            filled.clear();
        }

        let reads = reads(self.link, statement);
        let has_choice = reads
            .iter()
            .any(|read| matches!(read.kind, ReadKind::Choice(_)));
        for read in &reads {
            let inbox = inbox(self.resolver, self.link, &read.place);
            let is_head = is_head(self.resolver, self.link, read);

            // Waiting for a message is right only where the original would fail without one.
            let is_conditional =
                is_loop || has_choice || !matches!(kind, StmtKind::Assign(_) | StmtKind::With(..));
            if is_head && !filled.contains(&inbox) {
                if is_conditional || read.is_conditional {
                    return None;
                }
                self.unguarded.insert(statement.id);
            } else if !is_head && !is_guard(self.link, read) || is_head && has_choice {
                return None;
            }
            filled.push(inbox);
        }

        for effect in removals(self.link, statement) {
            let is_filled = filled.contains(&inbox(self.resolver, self.link, &effect.place));
            if !matches!(effect.change, Change::Take)
                || !(is_filled || is_plain_take(self.link, effect))
            {
                return None;
            }
            if !is_filled {
                self.unguarded.insert(statement.id);
            }
            filled.clear();
        }
        filled.retain(|inbox| !changes_index(statement, inbox));

        let children = &statement.children;
        match kind {
            StmtKind::If(..) | StmtKind::Either(_) => {
                let mut common = filled.clone();
                for child in children {
                    let after = self.statement(child, filled.clone())?;
                    common.retain(|inbox| after.contains(inbox));
                }
                Some(common)
            }
            StmtKind::While(..) | StmtKind::Call(..) => {
                self.list(children, Vec::new()).map(|_| Vec::new())
            }
            _ => self.list(children, filled),
        }
    }
}
