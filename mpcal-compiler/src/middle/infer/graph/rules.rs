//! The rule for each [`Constraint`], and the iteration to a fixed point.

use std::collections::BTreeSet;

use super::{Form, Graph, Kind, MemberId, Part, Pin};
use crate::base::symbol::Symbol;
use crate::ir::types::Tag;
use crate::middle::infer::solve::{Constraint, TypeId};

/// The number of variants beyond which the result of `@@` on records is a map.
const MAX_MERGED_SHAPES: usize = 32;

/// The evidence that a pass may use, from the strongest to the weakest. Only unknown types take any but the first.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Phase {
    /// The values that reach a location.
    #[default]
    Values,
    /// The signature of a built-in operator: `n + 1` makes `n` an integer.
    Signatures,
    /// The locations that receive a value, and the values that it is compared with.
    Neighbours,
    /// `r.field` makes `r` a record, and `Len(s)` makes `s` a sequence.
    Accesses,
    /// `f[i]` and `DOMAIN f` make `f` a function.
    Lookups,
    /// A test for `Nil` shows that an input may be `Nil`. This phase only finds the sources of the tested values.
    NilTests(Symbol),
}

impl Graph {
    /// Applies the constraints until nothing changes. A weaker phase runs only when all stronger ones are exhausted.
    pub(super) fn infer(&mut self, constraints: &[Constraint]) {
        let phases = [
            Phase::Values,
            Phase::Signatures,
            Phase::Neighbours,
            Phase::Accesses,
            Phase::Lookups,
        ];
        while phases.iter().any(|phase| self.pass(constraints, *phase)) {}
    }

    /// Carries all values to the locations that they can reach.
    pub(super) fn propagate(&mut self, constraints: &[Constraint]) {
        while self.pass(constraints, Phase::Values) {}
    }

    /// Applies each constraint once. Returns `true` if a type has changed.
    pub(super) fn pass(&mut self, constraints: &[Constraint], phase: Phase) -> bool {
        self.phase = phase;
        self.has_changed = false;
        if phase == Phase::Values {
            constraints
                .iter()
                .for_each(|constraint| self.apply(constraint));
            self.normalize_members();
            self.normalize_nodes();
        } else {
            // This evidence travels from a use to its operands, whose constraints come first.
            constraints
                .iter()
                .rev()
                .for_each(|constraint| self.apply(constraint));
        }
        self.has_changed
    }

    /// Gives the items of a tuple that is a sequence, and the fields of a record that is a map, one type.
    fn normalize_members(&mut self) {
        for id in 0..self.members.len() {
            let member = &self.members[id];
            let Some(function) = member.map.or((member.form >= Form::Range).then_some(id)) else {
                continue;
            };

            if member.map.is_some() {
                self.generalize(function, Form::Map);
                let key = self.part(function, Part::Key);
                let strings = self.ensure(key, Kind::Str);
                self.member_mut(strings).is_open = true;
            }
            let value = self.part(function, Part::Value);
            for (part, entry) in self.member(id).parts.clone() {
                if matches!(part, Part::Item(_) | Part::Field(_)) {
                    self.unify(value, entry);
                }
            }
        }
    }

    /// Resolves the members of a node that overlap, so that each value has one representation.
    fn normalize_nodes(&mut self) {
        for id in (0..self.nodes.len()).map(TypeId) {
            if let Some(record) = self.nodes[id.0].members.get(&Kind::Record).copied() {
                self.reconcile(id, id);
                if let Some(function) = self.member(record).map {
                    self.add(id, Kind::Function, function);
                }
            }

            let holds_any_model_value = |(kind, member): &(&Kind, &MemberId)| {
                matches!(kind, Kind::Opaque(_))
                    || (**kind == Kind::Model && self.member(**member).is_open)
            };
            let members = &self.nodes[id.0].members;
            if members.len() > 1 && members.iter().filter(holds_any_model_value).count() > 1 {
                self.make_dynamic(id);
            }
        }

        for at in 0..self.patterns.len() {
            if self.node(self.patterns[at].0).is_dynamic {
                for component in std::mem::take(&mut self.patterns[at].1) {
                    self.make_dynamic(component);
                }
            }
        }
    }

    /// Makes the records of one node maps if the other node has functions on strings, which they may equal.
    fn reconcile(&mut self, records: TypeId, functions: TypeId) {
        if let Some(record) = self.get(records, Kind::Record)
            && let Some(function) = self.string_map(functions)
        {
            self.use_as_map(record, function);
        }
    }

    fn string_map(&mut self, id: TypeId) -> Option<MemberId> {
        let function = self.get(id, Kind::Function)?;
        let key = self.part(function, Part::Key);
        self.may_be_string(key).then_some(function)
    }

    fn may_be_string(&self, id: TypeId) -> bool {
        self.has(id, Kind::Str) || self.node(id).is_dynamic
    }

    fn apply(&mut self, constraint: &Constraint) {
        match *constraint {
            Constraint::Flow { place, from } => self.flow(place, from),
            Constraint::Copied { place, from } => self.copy(place, from),
            Constraint::Operand {
                parameter,
                argument,
            } => self.operand(parameter, argument),
            Constraint::Indexed { key, i } => {
                // A placeholder is an index only if the variable has it as a key.
                self.flow_except(key, i, |kind| matches!(kind, Kind::Nil(_) | Kind::Model));
                self.compare(key, i);
            }
            Constraint::Narrowed { of, ref not, out } => self.narrow(of, not, out),
            Constraint::Same(a, b) => self.unify(a, b),
            Constraint::Compared(a, b) => self.compare(a, b),
            Constraint::Field {
                r,
                field,
                out,
                written,
            } => self.field(r, field, out, written),
            Constraint::Index {
                f,
                i,
                literal,
                text,
                out,
                written,
            } => match text {
                Some(field) if self.string_map(f).is_none() => self.field(f, field, out, written),
                Some(_) | None => self.index(f, (i, literal), out, written),
            },
            Constraint::Sequence {
                ref arguments,
                result,
                text,
                out,
            } => self.sequence_operator(arguments, result, text, out),
            Constraint::Domain { f, out, text } => self.domain(f, out, text),
            Constraint::OverDomain { f, key, value, out } => self.over_domain(f, [key, value], out),
            Constraint::Merged { left, right, out } => self.merged([left, right], out),
        }
    }

    fn flow(&mut self, place: TypeId, from: TypeId) {
        self.flow_except(place, from, |_| false);
    }

    fn flow_except(&mut self, place: TypeId, from: TypeId, is_excluded: impl Fn(Kind) -> bool) {
        if matches!(self.phase, Phase::NilTests(name) if !is_excluded(Kind::Nil(name)))
            && self.tested_for_nil.contains(&self.find(place))
        {
            let source = self.find(from);
            self.has_changed |= self.tested_for_nil.insert(source);
        }
        if self.phase != Phase::Values {
            return self.adopt(from, place);
        }
        if self.node(from).is_dynamic {
            return self.make_dynamic(place);
        }

        let is_exact = self.node(place).pin == Pin::Exact;
        for (kind, member) in self.node(from).members.clone() {
            if !is_excluded(kind)
                && (!is_exact || matches!(kind, Kind::Nil(_)) || self.has(place, kind))
            {
                self.add(place, kind, member);
            }
        }
        if is_exact {
            self.reconcile(from, place);
        }
    }

    /// Applies a flow after which a set may have a wider element type than before.
    fn copy(&mut self, place: TypeId, from: TypeId) {
        if self.has(place, Kind::Set) {
            self.assume(from, Kind::Set, Phase::Neighbours);
        }
        self.flow_except(place, from, |kind| kind == Kind::Set);

        if let Some(source) = self.get(from, Kind::Set) {
            let target = self.ensure(place, Kind::Set);
            let [target, source] = [target, source].map(|set| self.part(set, Part::Element));
            self.flow(target, source);
        }
    }

    fn operand(&mut self, parameter: TypeId, argument: TypeId) {
        if self.node(argument).is_dynamic {
            return self.make_dynamic(parameter);
        }

        for (kind, expected) in self.node(parameter).members.clone() {
            if self.has(argument, kind)
                || (self.phase == Phase::Signatures && self.holds_only_placeholders(argument))
            {
                self.add(argument, kind, expected);
            } else if let (Form::Map, Some(record)) =
                (self.member(expected).form, self.get(argument, Kind::Record))
            {
                self.use_as_map(record, expected);
            }
        }
    }

    /// Unifies the members that both nodes have. Neither node gains a kind unless it is unknown.
    fn compare(&mut self, a: TypeId, b: TypeId) {
        for (one, other) in [(a, b), (b, a)] {
            self.adopt(one, other);
            self.reconcile(one, other);
        }
        for (kind, member) in self.node(a).members.clone() {
            if let Some(other) = self.get(b, kind) {
                self.merge(member, other);
            }
        }
    }

    fn narrow(&mut self, of: TypeId, not: &BTreeSet<Tag>, out: TypeId) {
        let mut excluded: Vec<_> = not.iter().map(|tag| Kind::Nil(*tag.text())).collect();
        let models = self.get(of, Kind::Model).map(|models| self.member(models));
        if models.is_some_and(|models| !models.is_open && models.names.is_subset(not)) {
            excluded.push(Kind::Model);
        }
        self.flow_except(out, of, |kind| excluded.contains(&kind));

        // If only a placeholder reaches the guard, the code behind it never runs, but it still needs types.
        if self.phase == Phase::Neighbours && self.holds_only_placeholders(of) {
            for (kind, member) in self.node(out).members.clone() {
                self.add(of, kind, member);
            }
        }
    }

    /// Relates `out`, the type of an access, to the accessed `part` of `member`.
    fn access(&mut self, member: MemberId, part: Part, out: TypeId, is_written: bool) {
        let component = self.part(member, part);
        if is_written {
            self.unify(out, component);
        } else {
            self.flow(out, component);
        }
    }

    fn field(&mut self, base: TypeId, field: Symbol, out: TypeId, is_written: bool) {
        if self.node(base).is_dynamic {
            return self.make_dynamic(out);
        }
        self.assume(base, Kind::Record, Phase::Accesses);

        if let Some(function) = self.string_map(base) {
            self.access(function, Part::Value, out, is_written);
        } else if let Some(record) = self.get(base, Kind::Record) {
            self.member_mut(record)
                .written
                .extend(is_written.then_some(field));
            self.access(record, Part::Field(field), out, is_written);
        }
    }

    fn index(
        &mut self,
        base: TypeId,
        (index, literal): (TypeId, Option<i64>),
        out: TypeId,
        is_written: bool,
    ) {
        if self.node(base).is_dynamic {
            return self.make_dynamic(out);
        }
        self.assume_map(base);

        if let Some(record) = self.get(base, Kind::Record) {
            if !self.has(base, Kind::Function)
                && self.is_unknown(index)
                && let Some(strings) = self.assume(index, Kind::Str, Phase::Accesses)
            {
                self.member_mut(strings).is_open = true;
            }
            if self.may_be_string(index) {
                self.computed_field(base, record, out, is_written);
            }
        }

        let Some(function) = self.get(base, Kind::Function) else {
            return;
        };
        if let Form::Tuple(length) = self.member(function).form {
            match literal
                .and_then(|n| usize::try_from(n).ok())
                .filter(|n| (1..=length).contains(n))
            {
                Some(n) => return self.access(function, Part::Item(n - 1), out, is_written),
                None => self.generalize(function, Form::Seq),
            }
        }

        // A lookup adds no key, so it does not widen the key type.
        let key = self.part(function, Part::Key);
        self.compare(key, index);
        self.access(function, Part::Value, out, is_written);
    }

    /// Types `base[key]` for a record. A read may yield any field, and a write makes the record a map.
    fn computed_field(&mut self, base: TypeId, record: MemberId, out: TypeId, is_written: bool) {
        if is_written || self.has(base, Kind::Function) {
            let function = self.ensure(base, Kind::Function);
            return self.use_as_map(record, function);
        }
        for field in self.member(record).parts.clone().into_values() {
            self.flow(out, field);
        }
    }

    /// Types an operator such as `\o`, whose result is `text` for strings and `result` for sequences.
    fn sequence_operator(
        &mut self,
        arguments: &[(TypeId, TypeId)],
        result: TypeId,
        text: TypeId,
        out: TypeId,
    ) {
        let has_strings = arguments
            .iter()
            .any(|(_, argument)| self.has(*argument, Kind::Str));
        for &(parameter, argument) in arguments {
            if self.has(parameter, Kind::Int) {
                self.operand(parameter, argument);
                continue;
            }

            if let Some(assumed) = self.assume(
                argument,
                if has_strings {
                    Kind::Str
                } else {
                    Kind::Function
                },
                Phase::Accesses,
            ) {
                self.member_mut(assumed).is_open = has_strings;
            }
            let is_dynamic = self.node(argument).is_dynamic;
            if is_dynamic || self.has(argument, Kind::Function) {
                self.operand(parameter, argument);
                self.flow(out, result);
            }
            if is_dynamic && text != result {
                self.make_dynamic(out);
            }
        }

        if has_strings || text == result {
            self.flow(out, text);
        }
    }

    fn domain(&mut self, base: TypeId, out: TypeId, text: TypeId) {
        let set = self.ensure(out, Kind::Set);
        let element = self.part(set, Part::Element);
        if self.node(base).is_dynamic {
            return self.make_dynamic(element);
        }
        self.assume_map(base);

        if let Some(function) = self.get(base, Kind::Function) {
            self.access(function, Part::Key, element, false);
        }
        if self.has(base, Kind::Record) {
            self.flow(element, text);
        }
    }

    /// Types `[key \in DOMAIN base |-> value]`, which is a sequence if `base` is one.
    fn over_domain(&mut self, base: TypeId, [key, value]: [TypeId; 2], out: TypeId) {
        let function = self.ensure(out, Kind::Function);
        self.access(function, Part::Key, key, true);
        self.access(function, Part::Value, value, true);

        if let Some(source) = self.get(base, Kind::Function) {
            self.generalize(function, self.member(source).form.join(Form::Empty));
        }
        if self.has(base, Kind::Record) || self.node(base).is_dynamic {
            self.generalize(function, Form::Map);
        }
    }

    /// Types `left @@ right`. Two records give a record with the fields of both, and anything else gives a map.
    fn merged(&mut self, operands: [TypeId; 2], out: TypeId) {
        let is_map = |id: &TypeId| self.has(*id, Kind::Function) || self.node(*id).is_dynamic;
        if is_map(&out) || operands.iter().any(is_map) {
            let function = self.ensure(out, Kind::Function);
            self.generalize(function, Form::Map);
            return operands
                .into_iter()
                .for_each(|operand| self.merge_into_map(operand, function));
        }

        let [Some(left), Some(right)] = operands.map(|id| self.get(id, Kind::Record)) else {
            return operands
                .into_iter()
                .for_each(|operand| self.assume_map(operand));
        };
        let record = self.ensure(out, Kind::Record);
        for left_shape in self.member(left).shapes.clone() {
            for right_shape in self.member(right).shapes.clone() {
                let fields: BTreeSet<_> = left_shape.iter().chain(&right_shape).copied().collect();
                for field in &fields {
                    let source = if left_shape.contains(field) {
                        left
                    } else {
                        right
                    };
                    let target = self.part(record, Part::Field(*field));
                    self.access(source, Part::Field(*field), target, false);
                }
                self.has_changed |= self
                    .member_mut(record)
                    .shapes
                    .insert(fields.into_iter().collect());
            }
        }

        // Each field that `@@` may add doubles the number of variants.
        if self.member(record).shapes.len() > MAX_MERGED_SHAPES {
            let function = self.ensure(out, Kind::Function);
            self.use_as_map(record, function);
        }
    }

    fn merge_into_map(&mut self, operand: TypeId, function: MemberId) {
        if self.node(operand).is_dynamic {
            for part in [Part::Key, Part::Value] {
                let component = self.part(function, part);
                self.make_dynamic(component);
            }
        }

        self.assume(operand, Kind::Function, Phase::Signatures);
        if let Some(other) = self.get(operand, Kind::Function) {
            self.merge(function, other);
        }
        if let Some(record) = self.get(operand, Kind::Record) {
            self.use_as_map(record, function);
        }
    }
}
