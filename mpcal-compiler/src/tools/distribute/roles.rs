//! The role of each global variable on a cluster: a process's own state, a link, a set of messages, or shared state.

use std::collections::HashSet;

use super::accesses::{Body, ReadKind};
use super::addresses::{Selector, removes_own};
use super::algorithm::{Algorithm, FreshNames, single_id};
use super::node::Dependence;
use super::ownership::{Access, AccessKind, Entries, accesses, remote, sole_process};
use super::receives::{self, Receive};
use super::sends::Sends;
use super::shape::Shape;
use super::updates::{Change, Collection, Effect};
use crate::base::fresh_name::capitalized;
use crate::base::source::Span;
use crate::base::symbol::Symbol;
use crate::syntax::ast::{StmtKind, Variable};

/// The names of the field with a message's receiver, in order of preference.
const ADDRESS_FIELDS: [&str; 6] = ["dest", "dst", "to", "receiver", "destination", "recipient"];

pub(super) enum Role {
    /// No process assigns the variable, so each node has a copy.
    ReadOnly,
    /// The variable belongs to one process, or each entry does if `is_indexed` is `true`.
    Private {
        is_indexed: bool,
    },
    /// Several processes assign the variable, and only properties read it.
    History,
    /// A set of messages that only grows. `seen` is the variable with the part that each process has seen.
    MessageSet {
        seen: String,
    },
    Link(Box<Link>),
    /// The processes that use the variable must share a node.
    Shared,
}

/// A variable whose messages travel on a standard link.
pub(super) struct Link {
    pub(super) variable: Symbol,
    /// The link's variable. It is `variable` itself unless that stays as the receivers' buffer.
    pub(super) name: String,
    pub(super) collection: Collection,
    pub(super) shape: Shape,
    pub(super) address: Address,
    pub(super) receive: Receive,
    /// `true` if the buffer gets the receiver's id as a further index, because the variable's own indices do not say which
    /// node has an entry.
    pub(super) is_buffer_per_process: bool,
    /// `true` if the coordinate that names the receiver is always its process id.
    pub(super) is_owner_id: bool,
    /// `true` if each inbox evidently has one sender, so that the link keeps the order of all its messages.
    pub(super) has_one_sender: bool,
    /// The length below which the senders wait for a queue to be, as text.
    pub(super) capacity: Option<String>,
    /// The positions of the declarations that receive.
    pub(super) receivers: Vec<usize>,
    /// The position of the declaration of each send.
    pub(super) senders: Vec<usize>,
    /// The name of the macro that waits for a message and puts it into the buffer.
    pub(super) peek_macro: String,
    /// The names of the parameters through which a process broadcasts, and sends several messages to one receiver.
    pub(super) broadcast: String,
    pub(super) batch: String,
}

/// The source of the index at which a message is sent.
pub(super) enum Address {
    /// The variable's own indices. The coordinate at the given position names the receiver, unless there is only one.
    Indices(Option<usize>),
    /// The id of the only receiver, as text.
    Receiver(String),
    /// A field of the message.
    Field(Selector),
}

impl Link {
    pub(super) fn depth(&self) -> usize {
        self.shape.levels.len()
    }

    pub(super) fn is_send(&self, effect: &Effect<'_>) -> bool {
        effect.place.variable == self.variable && is_send(effect, self.depth())
    }

    pub(super) fn standard_macro(&self) -> &'static str {
        if self.capacity.is_some() {
            "BoundedLink"
        } else {
            "ReliableLink"
        }
    }

    /// Returns the set of the link's indices, unless the variable has none.
    pub(super) fn domain(&self, names: &FreshNames) -> String {
        self.shape
            .domain(&names.bound(&["field"]))
            .unwrap_or_default()
    }

    pub(super) fn has_buffer(&self) -> bool {
        !matches!(self.receive, Receive::Direct { .. })
    }
}

/// The roles of the global variables, with the names that several of them share.
pub(super) struct Roles {
    /// The variables in the order of their declarations.
    pub(super) variables: Vec<(Symbol, Role)>,
    /// The budget of the message sets.
    pub(super) stale_reads: String,
    /// The constant with the first value of that budget.
    pub(super) max_stale_reads: String,
    /// The operator that lists the elements of a set, so that they can be sent.
    pub(super) set_to_sequence: String,
}

impl Roles {
    pub(super) fn of(&self, variable: Symbol) -> Option<&Role> {
        let found = self.variables.iter().find(|(name, _)| *name == variable);
        found.map(|(_, role)| role)
    }

    pub(super) fn link(&self, variable: Symbol) -> Option<&Link> {
        self.links().find(|link| link.variable == variable)
    }

    pub(super) fn message_sets(&self) -> impl Iterator<Item = Symbol> + '_ {
        let sets = self
            .variables
            .iter()
            .filter(|(_, role)| matches!(role, Role::MessageSet { .. }));
        sets.map(|(name, _)| *name)
    }

    /// Returns the constant that bounds the stale reads, if there is a message set.
    pub(super) fn budget_constant(&self) -> Option<&str> {
        self.message_sets().next().map(|_| &*self.max_stale_reads)
    }

    pub(super) fn links(&self) -> impl Iterator<Item = &Link> {
        self.variables.iter().filter_map(|(_, role)| {
            let Role::Link(link) = role else { return None };
            Some(&**link)
        })
    }
}

/// The accesses that keep a variable shared.
pub(super) struct Obstacle<'b, 'a> {
    pub(super) variable: &'a Variable,
    pub(super) cause: Cause,
    pub(super) accesses: Vec<Access<'b, 'a>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    /// An access to the state of another process.
    RemoteEntry,
    /// An access, other than a send, to the messages of another process.
    RemoteInbox,
    /// Several processes take messages from one collection.
    CompetingReceivers,
    /// A read of a variable without indices that another process assigns.
    Oracle,
    /// An access to a variable without indices that several processes assign.
    CommonVariable,
    /// The initial value does not show the indices of the link.
    UnknownShape,
    /// An assignment adds messages in a way that no standard macro offers.
    UnknownSend,
}

/// Returns the role of each global variable, and the obstacle of each that stays shared.
pub(super) fn assign<'b, 'a>(
    algorithm: &'a Algorithm,
    bodies: &'b [Body<'a>],
    names: &mut FreshNames,
) -> (Roles, Vec<Obstacle<'b, 'a>>) {
    let variables = &algorithm.block.variables;
    let all: Vec<_> = variables
        .iter()
        .map(|v| accesses(bodies, v.name.text))
        .collect();
    let mut roles: Vec<_> = all.iter().map(|it| local_role(it)).collect();
    mark_partners_state(&all, &mut roles);
    mark_history(variables, &all, &mut roles);

    let mut obstacles = Vec::new();
    let mut assigned = Vec::new();
    for ((variable, accesses), role) in variables.iter().zip(&all).zip(roles) {
        let candidate = Candidate {
            algorithm,
            bodies,
            variable,
            accesses,
        };
        let role = role
            .map_or_else(|| candidate.role(), Ok)
            .unwrap_or_else(|(cause, accesses)| {
                obstacles.push(Obstacle {
                    variable,
                    cause,
                    accesses,
                });
                Role::Shared
            });
        assigned.push((variable.name.text, role));
    }

    let mut roles = Roles {
        variables: assigned,
        stale_reads: names.declare(&["staleReads"]),
        max_stale_reads: names.declare(&["MaxStaleReads"]),
        set_to_sequence: names.declare(&["AsSequence"]),
    };
    name_resources(&mut roles, names);
    (roles, obstacles)
}

/// Returns the role of a variable through which no process tells another anything.
fn local_role(accesses: &[Access<'_, '_>]) -> Option<Role> {
    if accesses.iter().all(|access| access.effect().is_none()) {
        Some(Role::ReadOnly)
    } else if sole_process(accesses).is_some() {
        Some(Role::Private { is_indexed: false })
    } else if remote(accesses, Entries::One, Access::first_index).is_empty() {
        Some(Role::Private { is_indexed: true })
    } else {
        None
    }
}

/// Makes private each variable that is used only at indices under which the processes have other state already.
///
/// Two processes of one site share its state, as in `clock[SiteOf(self)]`. What one adds there for the other is no message.
fn mark_partners_state(all: &[Vec<Access<'_, '_>>], roles: &mut [Option<Role>]) {
    let entry = |access: &Access<'_, '_>| Some((access.process, access.first_index()?.key));
    let private = all
        .iter()
        .zip(&*roles)
        .filter(|(_, role)| matches!(role, Some(Role::Private { is_indexed: true })));
    let own: HashSet<_> = private
        .flat_map(|(accesses, _)| accesses)
        .filter_map(entry)
        .collect();

    for (accesses, role) in all.iter().zip(roles).filter(|(_, role)| role.is_none()) {
        // A process that uses two entries, such as its own and its neighbour's, communicates through them.
        let entries: Option<HashSet<_>> = accesses.iter().map(entry).collect();
        let processes: HashSet<_> = accesses.iter().map(|access| access.process).collect();
        let is_own = |entry: &(usize, String)| entry.1 == "self" || own.contains(entry);
        if entries.is_some_and(|it| it.len() == processes.len() && it.iter().all(is_own)) {
            *role = Some(Role::Private { is_indexed: true });
        }
    }
}

/// Gives the role `History` to the largest set of undecided variables that are read only to update one another.
fn mark_history(variables: &[Variable], all: &[Vec<Access<'_, '_>>], roles: &mut [Option<Role>]) {
    let undecided = (0..variables.len()).filter(|at| roles[*at].is_none());
    let mut history: Vec<usize> = undecided.collect();
    loop {
        let is_history = |name: Symbol| history.iter().any(|at| variables[*at].name.text == name);
        let is_harmless = |access: &Access<'_, '_>| {
            let only_records = access.statement.is_some_and(|statement| {
                let updates = &statement.updates;
                match &statement.syntax.kind {
                    StmtKind::Assign(targets) => {
                        let recording = updates.iter().filter(|it| is_history(it.place.variable));
                        recording.count() == targets.len()
                    }
                    kind => matches!(kind, StmtKind::Assert(_)),
                }
            });
            access.effect().is_some() || only_records
        };

        let remaining: Vec<usize> = history
            .iter()
            .copied()
            .filter(|at| all[*at].iter().all(is_harmless))
            .collect();
        if remaining.len() == history.len() {
            break;
        }
        history = remaining;
    }
    for at in history {
        roles[at] = Some(Role::History);
    }
}

fn name_resources(roles: &mut Roles, names: &mut FreshNames) {
    let is_only = roles.links().count() == 1;
    for (variable, role) in &mut roles.variables {
        if let Role::MessageSet { seen } = role {
            *seen = names.declare(&[&format!("{variable}Seen")]);
        }
        let Role::Link(link) = role else { continue };
        let mut declare = |short: &str, long: String| {
            let candidates = [short, &long];
            names.declare(&candidates[usize::from(!is_only)..])
        };

        let title = capitalized(variable);
        if link.has_buffer() {
            link.name = declare("network", format!("{variable}Link"));
        }
        link.peek_macro = declare("AwaitMessage", format!("Await{title}"));
        link.broadcast = declare("broadcast", format!("broadcast{title}"));
        link.batch = declare("batch", format!("batch{title}"));
    }
}

fn is_send(effect: &Effect<'_>, depth: usize) -> bool {
    effect.addition().is_some() && effect.place.path.len() == depth
}

type Rejection<'b, 'a> = (Cause, Vec<Access<'b, 'a>>);

/// A variable through which processes communicate.
struct Candidate<'c, 'b, 'a> {
    algorithm: &'a Algorithm,
    bodies: &'b [Body<'a>],
    variable: &'a Variable,
    accesses: &'c [Access<'b, 'a>],
}

impl<'b, 'a> Candidate<'_, 'b, 'a> {
    fn role(&self) -> Result<Role, Rejection<'b, 'a>> {
        let effects = self.accesses.iter().filter_map(Access::effect);
        let additions = effects.filter_map(|it| Some((it.place.path.len(), it.addition()?)));
        let Some((depth, collection)) = additions.min_by_key(|(depth, _)| *depth) else {
            return Err(self.shared_state());
        };

        let is_send =
            |access: &Access<'_, '_>| access.effect().is_some_and(|it| is_send(it, depth));
        let (sends, others): (Vec<_>, Vec<_>) = self.accesses.iter().copied().partition(is_send);
        let only_grows = others.iter().all(|access| access.effect().is_none());
        if depth == 0 && collection == Collection::Set && only_grows {
            return Ok(Role::MessageSet {
                seen: String::new(),
            });
        }

        let capacity = self.capacity(&sends, &others, depth);
        let is_room = |it: &Access<'_, '_>| {
            it.read()
                .is_some_and(|it| matches!(it.kind, ReadKind::Room(_)))
        };
        let mut receiving = others;
        receiving.retain(|access| capacity.is_none() || !is_room(access));

        let address = self.address(&sends, &receiving, depth, collection)?;
        let mut unsupported = sends.clone();
        unsupported.retain(|send| {
            !send
                .effect()
                .is_some_and(|it| Sends::is_supported(send.body.resolver, &address, it))
        });
        let is_mixed = |send: &&Access<'b, 'a>| {
            let constructor = send.effect().and_then(|it| it.constructor.as_ref());
            let mut local = receiving
                .iter()
                .filter_map(Access::effect)
                .filter(|it| !it.loops.is_empty());
            constructor.is_some_and(|(_, value)| local.any(|it| it.is_from(value)))
        };
        unsupported.extend(sends.iter().filter(is_mixed));
        if !unsupported.is_empty() {
            return Err((Cause::UnknownSend, unsupported));
        }
        let shape = Shape::of(self.algorithm, self.variable, depth);
        let shape = shape.ok_or_else(|| (Cause::UnknownShape, sends.clone()))?;

        let mut receivers: Vec<_> = receiving.iter().map(|access| access.process).collect();
        receivers.dedup();
        let is_buffer_per_process = match address {
            Address::Indices(Some(_)) => {
                let is_parameter =
                    |it: &Access<'b, 'a>| it.has_parameter_index() && it.own_parameter().is_none();
                receiving.iter().any(is_parameter)
                    || !remote(&receiving, Entries::Inboxes, Access::first_index).is_empty()
            }
            Address::Indices(None) | Address::Receiver(_) => false,
            Address::Field(_) => true,
        };

        // With a first message in every buffer, only the receiver's id tells which one counts.
        let is_id = |position: usize| {
            let owner =
                |access: &Access<'b, 'a>| access.coordinates(depth)?.into_iter().nth(position);
            receiving
                .iter()
                .all(|access| owner(access).is_some_and(|it| it.key == "self"))
        };
        let is_owner_id = matches!(address, Address::Indices(Some(position)) if is_id(position));
        if is_buffer_per_process && !shape.is_empty && !is_owner_id && depth > 0 {
            return Err((Cause::UnknownShape, sends));
        }

        let mut link = Link {
            variable: self.variable.name.text,
            name: self.variable.name.text.to_string(),
            collection,
            shape,
            address,
            receive: Receive::Deliver,
            is_buffer_per_process,
            is_owner_id,
            has_one_sender: has_one_sender(&sends, depth),
            capacity,
            receivers,
            senders: sends.iter().map(|send| send.process).collect(),
            peek_macro: String::new(),
            broadcast: String::new(),
            batch: String::new(),
        };
        link.receive = receives::strategy(&link, self.bodies);
        link.is_buffer_per_process &= link.has_buffer();
        Ok(Role::Link(Box::new(link)))
    }

    /// Explains why a variable without sends is shared.
    fn shared_state(&self) -> Rejection<'b, 'a> {
        let remote = remote(self.accesses, Entries::One, Access::first_index);
        let is_indexed =
            |access: &Access<'_, '_>| access.effect().is_some() && !access.place().path.is_empty();
        if remote.len() < self.accesses.len() || self.accesses.iter().any(is_indexed) {
            return (Cause::RemoteEntry, remote);
        }

        let mut writes = self.accesses.to_vec();
        writes.retain(|access| access.effect().is_some());
        match sole_process(&writes) {
            Some(owner) => (Cause::Oracle, without_process(self.accesses, owner)),
            None => (Cause::CommonVariable, remote),
        }
    }

    /// Returns the bound `K` if each send is guarded by `await Len(queue) < K`.
    fn capacity(
        &self,
        sends: &[Access<'b, 'a>],
        others: &[Access<'b, 'a>],
        depth: usize,
    ) -> Option<String> {
        let guards: Vec<_> = others
            .iter()
            .filter_map(|access| match &access.read()?.kind {
                ReadKind::Room(capacity) => Some((access, capacity)),
                _ => None,
            })
            .collect();
        let (first, capacity) = guards.first()?;

        let resolver = first.body.resolver;
        let is_uniform = guards.iter().all(|(guard, other)| {
            guard.place().path.len() == depth && resolver.key(other) == resolver.key(capacity)
        });
        let is_guarded = |send: &Access<'b, 'a>| {
            let is_single = send
                .effect()
                .is_some_and(|it| it.loops.is_empty() && matches!(it.change, Change::Add(..)));
            is_single
                && guards.iter().any(|(guard, _)| {
                    guard.process == send.process
                        && send
                            .body
                            .resolver
                            .is_same_place(guard.place(), send.place())
                })
        };
        let is_constant = resolver.dependence(capacity) == Dependence::Constants;
        (is_uniform && is_constant && sends.iter().all(is_guarded))
            .then(|| super::inline::spelled(self.algorithm, capacity))
    }

    fn address(
        &self,
        sends: &[Access<'b, 'a>],
        receiving: &[Access<'b, 'a>],
        depth: usize,
        collection: Collection,
    ) -> Result<Address, Rejection<'b, 'a>> {
        let sole = sole_process(receiving).map(|at| &self.algorithm.block.processes[at]);
        match (sole, depth) {
            (Some(receiver), 0) => {
                let id = single_id(receiver).map(|id| self.algorithm.one_line(id.span));
                return Ok(Address::Receiver(id.unwrap_or_default()));
            }
            (None, 0) => return self.address_field(sends, receiving, collection),
            (Some(_), _) => {
                // A bound variable may be the only index, but an inbox cannot be told from a whole variable.
                let is_whole = |access: &&Access<'_, '_>| access.place().path.len() < depth;
                let whole: Vec<_> = receiving.iter().filter(is_whole).copied().collect();
                if whole.is_empty() {
                    return Ok(Address::Indices(None));
                }
                return Err((Cause::RemoteInbox, whole));
            }
            (None, _) => {}
        }

        let coordinates = receiving
            .iter()
            .filter_map(|access| access.coordinates(depth));
        let width = coordinates.map(|it| it.len()).max().unwrap_or(1);
        let candidates = (0..width).map(|position| {
            let owner =
                |access: &Access<'b, 'a>| access.coordinates(depth)?.into_iter().nth(position);
            let others = receiving
                .iter()
                .filter(|it| owner(it).is_none_or(|it| it.key != "self"));
            (
                remote(receiving, Entries::Inboxes, owner),
                others.count(),
                position,
            )
        });
        match candidates.min_by_key(|(remote, others, _)| (remote.len(), *others)) {
            Some((remote, _, position)) if remote.is_empty() => {
                Ok(Address::Indices(Some(position)))
            }
            best => Err((
                Cause::RemoteInbox,
                best.map(|(remote, ..)| remote).unwrap_or_default(),
            )),
        }
    }

    /// Finds the field that every read of a common collection compares with the reader's id.
    fn address_field(
        &self,
        sends: &[Access<'b, 'a>],
        receiving: &[Access<'b, 'a>],
        collection: Collection,
    ) -> Result<Address, Rejection<'b, 'a>> {
        let reads = receiving.iter().filter_map(Access::read);
        let mut fields: Vec<_> = reads
            .flat_map(|read| read.addresses.iter().copied())
            .collect();
        let has_field = |send: &Access<'b, 'a>, field| {
            Sends::has_field(send.body.resolver, send.effect()?, field)
        };
        fields.retain(|field| {
            sends
                .iter()
                .any(|send| has_field(send, *field) == Some(true))
        });
        let unaddressed = |field: &Selector| -> Vec<_> {
            let is_addressed = |access: &&Access<'b, 'a>| match access.kind {
                AccessKind::Read(read) => read.addresses.contains(field),
                AccessKind::Write(_, effect) => {
                    removes_own(access.body.resolver, &effect.change, *field)
                }
            };
            receiving
                .iter()
                .filter(|access| !is_addressed(access))
                .copied()
                .collect()
        };
        let best = fields.iter().min_by_key(|field| {
            let is_named = |name: &&str| **field == Selector::Field(Symbol::from(*name));
            (
                unaddressed(field).len(),
                ADDRESS_FIELDS
                    .iter()
                    .position(is_named)
                    .unwrap_or(usize::MAX),
            )
        });
        if let Some(field) = best.filter(|_| collection != Collection::Queue) {
            let others = unaddressed(field);
            return if others.is_empty() {
                Ok(Address::Field(*field))
            } else {
                Err((Cause::RemoteInbox, others))
            };
        }

        let mut removals = receiving.to_vec();
        removals.retain(|access| access.effect().is_some());
        let mut writes = removals.clone();
        writes.extend(sends);
        if removals.is_empty() || sole_process(&writes).is_some() {
            return Err(self.shared_state());
        }

        // Beside the one process that takes messages in the usual way, any other loses or corrupts them.
        let mut takes = removals.clone();
        takes.retain(|it| {
            it.effect()
                .is_some_and(|it| !matches!(it.change, Change::Replace(_)))
        });
        Err(
            match sole_process(&removals).or_else(|| sole_process(&takes)) {
                Some(owner) => (Cause::RemoteInbox, without_process(receiving, owner)),
                None => (Cause::CompetingReceivers, removals),
            },
        )
    }
}

fn without_process<'b, 'a>(accesses: &[Access<'b, 'a>], process: usize) -> Vec<Access<'b, 'a>> {
    let others = accesses.iter().filter(|access| access.process != process);
    others.copied().collect()
}

fn has_one_sender(sends: &[Access<'_, '_>], depth: usize) -> bool {
    // Pairs name their sender in one position, which is then the same in all sends of a declaration.
    let names_sender = |position: usize| {
        let key = |send: &Access<'_, '_>| {
            let coordinates = send.coordinates(depth).filter(|it| it.len() > 1)?;
            let coordinate = coordinates.into_iter().nth(position)?;
            let is_constant =
                send.body.is_single() && coordinate.dependence == Dependence::Constants;
            (coordinate.key == "self" || is_constant).then_some(coordinate.key)
        };
        let keys: Option<Vec<_>> = sends
            .iter()
            .map(|send| Some((send.process, key(send)?)))
            .collect();
        keys.is_some_and(|keys| {
            let is_shared = |(process, key): &(usize, String)| {
                key != "self"
                    && keys
                        .iter()
                        .any(|(other, same)| same == key && other != process)
            };
            !keys.iter().any(is_shared)
        })
    };
    sole_process(sends).is_some() || (0..2).any(names_sender)
}

/// Returns the conditions and other expressions that read `link`'s buffer without waiting for a message.
pub(super) fn tests_of_buffer(bodies: &[Body<'_>], link: &Link) -> Vec<Span> {
    let span = |access: Access<'_, '_>| {
        let read = access
            .read()
            .filter(|read| matches!(read.kind, ReadKind::Value))?;
        Some(match &access.statement?.syntax.kind {
            StmtKind::If(condition, ..)
            | StmtKind::While(condition, _)
            | StmtKind::Await(condition) => condition.span,
            StmtKind::Assign(_) => access.statement?.syntax.span,
            _ => read.span,
        })
    };
    let mut spans: Vec<_> = accesses(bodies, link.variable)
        .into_iter()
        .filter_map(span)
        .collect();
    spans.sort();
    spans.dedup();
    spans
}
