//! The solver's operations on pairs of types: subtyping (`flow_into`), unification, widening and comparison.

use super::solve::{MAX_DEPTH, RecordRow, Solver, Term, TypeId};
use super::tags::TagRow;

/// The limit on the number of type variables. Once the solver has more, `copy` returns the dynamic type instead of a
/// copy.
///
/// The limit stops exponential growth: each nesting of `<<x, x>>` doubles the size of a type. For comparison, a model
/// of 300 lines creates about 1,500 type variables.
const MAX_TERMS: usize = 100_000;

impl Solver {
    /// Returns `true` if `a` and `b` could be unified. It changes no type.
    pub(super) fn unifiable(&self, a: TypeId, b: TypeId, depth: usize) -> bool {
        let a = self.find(a);
        let b = self.find(b);
        if a == b || depth > MAX_DEPTH {
            return a == b;
        }
        let sub = |x: TypeId, y: TypeId| self.unifiable(x, y, depth + 1);
        let integer = |k: TypeId| matches!(self.get(k), Term::Int | Term::Free);
        match (&self.terms[a.0], &self.terms[b.0]) {
            (Term::Dynamic, _) | (_, Term::Dynamic) => true,
            (Term::Free, _) => !self.occurs(a, b, 0),
            (_, Term::Free) => !self.occurs(b, a, 0),
            (Term::Bool, Term::Bool) | (Term::Int, Term::Int) => true,
            (Term::Opaque(x), Term::Opaque(y)) => x == y,
            (Term::Kinds(x), Term::Kinds(y)) => x
                .iter()
                .all(|(kind, t)| y.get(kind).is_none_or(|u| sub(*t, *u))),
            (Term::Kinds(x), other) => match other.kind().and_then(|kind| x.get(&kind)) {
                Some(alike) => sub(*alike, b),
                None => {
                    matches!(other, Term::Tags(r) if self.tags[self.find_tag_row(*r)].only_models())
                }
            },
            (_, Term::Kinds(_)) => sub(b, a),
            (Term::Tags(r), Term::Tags(s)) => {
                let r = &self.tags[self.find_tag_row(*r)];
                let s = &self.tags[self.find_tag_row(*s)];
                r.can_merge(s)
                    && r.payload
                        .is_none_or(|p| s.payload.is_none_or(|q| sub(p, q)))
            }
            (Term::Tags(r), _) => {
                let row = &self.tags[self.find_tag_row(*r)];
                row.only_models() && row.payload.is_none_or(|p| sub(p, b))
            }
            (_, Term::Tags(_)) => sub(b, a),
            (Term::Set(x), Term::Set(y)) => sub(*x, *y),
            (Term::Seq(x) | Term::Range(x), Term::Seq(y) | Term::Range(y)) => sub(*x, *y),
            (Term::Range(x) | Term::Seq(x), Term::Function(k, v))
            | (Term::Function(k, v), Term::Range(x) | Term::Seq(x)) => sub(*x, *v) && integer(*k),
            (Term::Function(k, v), Term::Function(l, w)) => sub(*k, *l) && sub(*v, *w),
            (Term::Tuple(xs), Term::Tuple(ys)) if xs.len() == ys.len() => {
                xs.iter().zip(ys).all(|(x, y)| sub(*x, *y))
            }
            (Term::Tuple(xs), Term::Tuple(ys)) => {
                let all: Vec<TypeId> = xs.iter().chain(ys).copied().collect();
                all.windows(2).all(|w| sub(w[0], w[1]))
            }
            (Term::Tuple(xs), Term::Seq(y) | Term::Range(y))
            | (Term::Seq(y) | Term::Range(y), Term::Tuple(xs)) => xs.iter().all(|x| sub(*x, *y)),
            (Term::Tuple(xs), Term::Function(k, v)) | (Term::Function(k, v), Term::Tuple(xs)) => {
                xs.iter().all(|x| sub(*x, *v)) && integer(*k)
            }
            (Term::Record(r), Term::Record(s)) => {
                let r = &self.rows[self.find_row(*r)];
                let s = &self.rows[self.find_row(*s)];
                r.fields
                    .iter()
                    .all(|(name, t)| s.fields.get(name).is_none_or(|u| sub(*t, *u)))
            }
            _ => false,
        }
    }

    /// Returns a structural copy of the type `t` that can be widened independently of `t`. Record types and sets of
    /// strings and model values are shared with the original, not copied.
    pub(super) fn copy(&mut self, t: TypeId, depth: usize) -> TypeId {
        let root = self.find(t);
        if depth > MAX_DEPTH || self.terms.len() > MAX_TERMS {
            return self.term(Term::Dynamic);
        }
        let term = self.terms[root.0].clone();
        let sub = |cx: &mut Self, t: TypeId| cx.copy(t, depth + 1);
        let term = match term {
            Term::Set(a) => Term::Set(sub(self, a)),
            Term::Seq(a) => Term::Seq(sub(self, a)),
            Term::Range(a) => Term::Range(sub(self, a)),
            Term::Function(k, v) => Term::Function(sub(self, k), sub(self, v)),
            Term::Tuple(items) => Term::Tuple(items.into_iter().map(|t| sub(self, t)).collect()),
            Term::Kinds(kinds) => Term::Kinds(
                kinds
                    .into_iter()
                    .map(|(kind, t)| (kind, sub(self, t)))
                    .collect(),
            ),
            same => same,
        };
        self.term(term)
    }

    /// Makes the location `place` a supertype of `from`, widening `place` as far as necessary.
    ///
    /// If the two cannot be reconciled, `place` becomes dynamic and `from` keeps its type; the back end inserts a
    /// conversion.
    ///
    /// `from` itself changes in only two cases. Its representation may change: a tuple may become a sequence, or two
    /// record types may merge. And if `from` is still unknown in the solver's backward pass, it takes its type from
    /// `place`.
    pub(super) fn flow_into(&mut self, place: TypeId, from: TypeId) {
        let a = self.find(place);
        let b = self.find(from);
        if a == b {
            return;
        }
        match (self.terms[a.0].clone(), self.terms[b.0].clone()) {
            (Term::Dynamic, _) => {}
            (_, Term::Free) if !self.backwards => {}
            (Term::Free, Term::Free) => self.link(a, b),
            (Term::Free, _) if self.occurs(a, b, 0) => self.widen(a),
            (Term::Free, _) => {
                let copy = self.copy(b, 0);
                self.link(a, copy);
            }
            // A dynamic value needs a dynamic location: a narrowing conversion could fail where TLC continues.
            (_, Term::Dynamic) => self.widen(a),
            (_, Term::Free) if self.occurs(b, a, 0) => self.widen(b),
            (_, Term::Free) => {
                let copy = self.copy(self.strip_optional(a), 0);
                self.link(b, copy);
            }
            (Term::Bool, Term::Bool) | (Term::Int, Term::Int) => {}
            (Term::Opaque(x), Term::Opaque(y)) if x == y => {}
            (Term::Tags(_), _) | (_, Term::Tags(_)) => self.flow_tags(a, b),
            (Term::Kinds(_), _) | (_, Term::Kinds(_)) => self.flow_into_kinds(a, b),
            (Term::Set(x), Term::Set(y))
            | (Term::Seq(x), Term::Seq(y))
            | (Term::Range(x), Term::Range(y)) => {
                self.flow_into(x, y);
            }
            // When a `1..n` function meets a sequence, both become sequences.
            (Term::Seq(x), Term::Range(y)) => {
                self.set(b, Term::Seq(y));
                self.flow_into(x, y);
            }
            (Term::Range(x), Term::Seq(y)) => {
                self.set(a, Term::Seq(x));
                self.flow_into(x, y);
            }
            (Term::Function(k, v), Term::Range(y)) => {
                let int = self.term(Term::Int);
                self.set(b, Term::Function(int, y));
                self.flow_into(k, int);
                self.flow_into(v, y);
            }
            (Term::Range(x), Term::Function(l, w)) => {
                let int = self.term(Term::Int);
                self.set(a, Term::Function(int, x));
                self.flow_into(int, l);
                self.flow_into(x, w);
            }
            // The empty sequence is also the empty function, for any key type.
            (Term::Function(..), Term::Tuple(items)) if items.is_empty() => {}
            (Term::Function(..), Term::Seq(y)) if self.is_free(y) => {}
            (Term::Tuple(items), Term::Function(..)) if items.is_empty() => {
                let value = self.fresh();
                self.become_function(a, value, b);
            }
            (Term::Seq(x), Term::Function(..)) if self.is_free(x) => self.become_function(a, x, b),
            // Every sequence is a function on integers, but not conversely, so the location is a function.
            (Term::Function(k, v), Term::Seq(y))
                if matches!(self.get(k), Term::Int | Term::Free) =>
            {
                let int = self.term(Term::Int);
                self.flow_into(k, int);
                self.flow_into(v, y);
            }
            (Term::Seq(x), Term::Function(l, w))
                if matches!(self.get(l), Term::Int | Term::Free) =>
            {
                let int = self.term(Term::Int);
                self.set(a, Term::Function(int, x));
                self.flow_into(int, l);
                self.flow_into(x, w);
            }
            (Term::Function(k, v), Term::Function(l, w)) => {
                self.flow_into(k, l);
                self.flow_into(v, w);
            }
            (Term::Tuple(xs), Term::Tuple(ys)) if xs.len() == ys.len() => {
                xs.into_iter()
                    .zip(ys)
                    .for_each(|(x, y)| self.flow_into(x, y));
            }
            (
                Term::Tuple(xs),
                Term::Tuple(_) | Term::Seq(_) | Term::Range(_) | Term::Function(..),
            ) => {
                let element = self.common_supertype(&xs);
                self.set(a, Term::Seq(element));
                self.flow_into(a, b);
            }
            (Term::Seq(_) | Term::Range(_) | Term::Function(..), Term::Tuple(ys)) => {
                let element = self.common_supertype(&ys);
                self.set(b, Term::Seq(element));
                self.flow_into(a, b);
            }
            (Term::Record(r), Term::Record(s)) => self.merge_rows(r, s),
            (Term::Operator(xs, r), Term::Operator(ys, s)) if xs.len() == ys.len() => {
                xs.into_iter().zip(ys).for_each(|(x, y)| self.unify(x, y));
                self.unify(r, s);
            }
            (x, y) if x.kind() != y.kind() => self.flow_into_kinds(a, b),
            _ => self.widen(a),
        }
    }

    fn is_free(&self, t: TypeId) -> bool {
        matches!(self.get(t), Term::Free)
    }

    /// Turns the sequence type `place` into a function type that can hold values of the type `function`. `value`
    /// becomes its value type.
    ///
    /// This handles a variable that has held only `<<>>`, which is also the empty function, and is then assigned a
    /// function.
    fn become_function(&mut self, place: TypeId, value: TypeId, function: TypeId) {
        let key = self.fresh();
        self.set(place, Term::Function(key, value));
        self.flow_into(place, function);
    }

    /// Changes the type `place` to the dynamic type, which can hold any value. If `place` is a collection or a union,
    /// its component types become dynamic too. A type that the user gave in an annotation is left unchanged.
    pub(super) fn widen(&mut self, place: TypeId) {
        let root = self.find(place);
        if self.is_pinned(root) || matches!(self.terms[root.0], Term::Dynamic) {
            return;
        }
        let old = std::mem::replace(&mut self.terms[root.0], Term::Dynamic);
        self.changed = true;
        match old {
            Term::Set(_)
            | Term::Seq(_)
            | Term::Range(_)
            | Term::Function(..)
            | Term::Tuple(_)
            | Term::Kinds(_) => {
                self.children(&old)
                    .into_iter()
                    .for_each(|part| self.widen(part));
            }
            // Rows are shared with other locations, so their components are not widened.
            Term::Record(_) | Term::Tags(_) | Term::Operator(..) => {}
            Term::Free
            | Term::Link(_)
            | Term::Bool
            | Term::Int
            | Term::Opaque(_)
            | Term::Dynamic => {}
        }
    }

    /// Widens the location `a` to hold values of type `b`, where at least one of the two is a set of strings and model
    /// values.
    ///
    /// Model values and another type `T` combine into an optional type, such as "`Nil` or a `T`". Strings and another
    /// type combine into a union.
    fn flow_tags(&mut self, a: TypeId, b: TypeId) {
        let only_models = |cx: &Self, row: usize| cx.tags[cx.find_tag_row(row)].only_models();
        match (self.get(a).clone(), self.get(b).clone()) {
            (Term::Tags(r), Term::Tags(s))
                if self.tags[self.find_tag_row(r)].can_merge(&self.tags[self.find_tag_row(s)]) =>
            {
                self.merge_tags(r, s);
            }
            _ if self.is_pinned(a) => {}
            (Term::Tags(r), _) if only_models(self, r) => match *self.get(b) {
                Term::Tags(s) => self.flow_into_optional(r, s),
                _ => {
                    let payload = self.payload(self.find_tag_row(r));
                    self.flow_into(payload, b);
                }
            },
            (Term::Tags(r), other) => {
                let (models, strings) = self.tags[self.find_tag_row(r)].split();
                let is_tags = matches!(other, Term::Tags(_));
                if models.is_empty() && !is_tags {
                    return self.flow_into_kinds(a, b);
                }
                let row = self.new_row(models);
                let strings = self.new_tags(strings);
                self.set(a, Term::Tags(row));
                let payload = self.payload(row);
                self.flow_into(payload, strings);
                self.flow_into(a, b);
            }
            (old, Term::Tags(s)) if only_models(self, s) => {
                let row = self.find_tag_row(s);
                let old = self.term(old);
                self.set(a, Term::Tags(row));
                let payload = self.payload(row);
                self.flow_into(payload, old);
            }
            (old, Term::Tags(s)) => {
                let (models, _) = self.tags[self.find_tag_row(s)].split();
                if models.is_empty() {
                    return self.flow_into_kinds(a, b);
                }
                let old = self.term(old);
                let row = self.new_row(models);
                self.set(a, Term::Tags(row));
                let payload = self.payload(row);
                self.flow_into(payload, old);
                self.flow_into(a, b);
            }
            _ => {}
        }
    }

    /// Widens the optional type `r` to hold the values of `s`. Both are indices of `TagRow`s, and the two rows cannot
    /// be merged.
    ///
    /// An optional type consists of model values, such as `Nil`, and a payload type for all its other values. The model
    /// values of `s` are added to those of `r`. The strings and the payload type of `s` flow into the payload type of
    /// `r`.
    fn flow_into_optional(&mut self, r: usize, s: usize) {
        let r = self.find_tag_row(r);
        let s = self.find_tag_row(s);
        let (models, strings) = self.tags[s].split();
        let before = self.tags[r].clone();
        let payload = self.tags[s].payload;
        self.tags[r].absorb(models);
        self.changed |= !self.tags[r].same_names(&before);
        let target = self.payload(r);
        if !strings.is_empty() {
            let strings = self.new_tags(strings);
            self.flow_into(target, strings);
        }
        if let Some(payload) = payload {
            self.flow_into(target, payload);
        }
    }

    fn new_row(&mut self, row: TagRow) -> usize {
        self.tags.push(row);
        self.tags.len() - 1
    }

    fn new_tags(&mut self, row: TagRow) -> TypeId {
        let row = self.new_row(row);
        self.term(Term::Tags(row))
    }

    /// Returns the payload type of the optional type at index `row` of `tags`. In "`Nil` or an integer", the payload
    /// type is the integer. If there is no payload type yet, a fresh type variable becomes the payload type.
    fn payload(&mut self, row: usize) -> TypeId {
        match self.tags[row].payload {
            Some(payload) => payload,
            None => {
                let payload = self.fresh();
                self.tags[row].payload = Some(payload);
                self.changed = true;
                payload
            }
        }
    }

    /// Merges two types of strings and model values. `r` and `s` are their indices in `tags`, and `s` is merged into
    /// `r`. If both are optional types, the types of their other values (their payloads) are unified.
    fn merge_tags(&mut self, r: usize, s: usize) {
        let r = self.find_tag_row(r);
        let s = self.find_tag_row(s);
        if r == s {
            return;
        }
        let other = std::mem::replace(
            &mut self.tags[s],
            TagRow {
                link: Some(r),
                ..TagRow::default()
            },
        );
        self.changed |= !self.tags[r].same_names(&other);
        let payload = other.payload;
        self.tags[r].absorb(other);
        if let Some(q) = payload {
            match self.tags[r].payload {
                Some(p) => self.join(p, q),
                None => {
                    self.tags[r].payload = Some(q);
                    self.changed = true;
                }
            }
        }
    }

    /// Merges two record types into one, and unifies the types of the fields that both have. `r` and `s` are indices
    /// into `rows`, the solver's table of record types. Afterwards both indices refer to the merged type.
    fn merge_rows(&mut self, r: usize, s: usize) {
        let r = self.find_row(r);
        let s = self.find_row(s);
        if r == s {
            return;
        }
        let other = std::mem::replace(
            &mut self.rows[s],
            RecordRow {
                link: Some(r),
                ..RecordRow::default()
            },
        );
        self.changed = true;
        self.rows[r].shapes.extend(other.shapes);
        self.rows[r].written.extend(other.written);
        self.rows[r].foreign |= other.foreign;
        self.rows[r].name = self.rows[r].name.take().or(other.name);
        for (name, t) in other.fields {
            // Joining a field may have merged this row into another one.
            let row = self.find_row(r);
            match self.rows[row].fields.get(&name).copied() {
                Some(known) => self.join(known, t),
                None => {
                    self.rows[row].fields.insert(name, t);
                }
            }
        }
    }

    /// Unifies `x` and `y`, or makes both dynamic if they conflict. They are corresponding components of two types that
    /// are being merged, such as the types of the same field in two record types.
    fn join(&mut self, x: TypeId, y: TypeId) {
        let dynamic = |cx: &Self, t| matches!(cx.get(t), Term::Dynamic);
        let is_other_kind = self.get(x).kind() != self.get(y).kind();
        if dynamic(self, x) || dynamic(self, y) || !self.unifiable(x, y, 0) && !is_other_kind {
            for t in [x, y] {
                if !dynamic(self, t) {
                    self.widen(t);
                }
            }
        }
        self.unify(x, y);
    }

    /// Unifies the types `a` and `b`. If one is the dynamic type, the other becomes dynamic too, unless an annotation
    /// fixes it.
    pub(super) fn unify(&mut self, a: TypeId, b: TypeId) {
        let a = self.find(a);
        let b = self.find(b);
        if a == b {
            return;
        }
        match (&self.terms[a.0], &self.terms[b.0]) {
            // An annotated type takes precedence over the dynamic type.
            (Term::Dynamic, _) if self.is_pinned(b) => return self.link(a, b),
            (_, Term::Dynamic) if self.is_pinned(a) => return self.link(b, a),
            (Term::Dynamic, _) => {
                self.widen(b);
                return self.link(b, a);
            }
            (_, Term::Dynamic) => {
                self.widen(a);
                return self.link(a, b);
            }
            _ => {}
        }
        // Flow in both directions, so that both have the same structure before they are linked.
        self.flow_into(a, b);
        self.flow_into(b, a);
        let x = self.get(a).clone();
        let y = self.get(b).clone();
        let inner = self.children(&x);
        let outer = self.children(&y);
        let same =
            std::mem::discriminant(&x) == std::mem::discriminant(&y) && inner.len() == outer.len();
        self.link(b, a);
        if same && !matches!(x, Term::Record(_) | Term::Tags(_)) {
            inner
                .into_iter()
                .zip(outer)
                .for_each(|(x, y)| self.unify(x, y));
        }
    }

    /// Handles a comparison such as `x = y` between values of the types `a` and `b`. The types are made to agree where
    /// possible, but neither is widened. For example, if both are sets of possible strings, those sets are merged.
    pub(super) fn compare(&mut self, a: TypeId, b: TypeId) {
        let a = self.find(a);
        let b = self.find(b);
        if a == b || !self.unifiable(a, b, 0) {
            return;
        }
        match (self.terms[a.0].clone(), self.terms[b.0].clone()) {
            (Term::Dynamic, _) | (_, Term::Dynamic) => {}
            (Term::Kinds(x), Term::Kinds(y)) => {
                x.iter()
                    .filter_map(|(kind, t)| Some((*t, *y.get(kind)?)))
                    .for_each(|(t, u)| self.compare(t, u));
            }
            (Term::Kinds(x), other) => {
                if let Some(alike) = other.kind().and_then(|kind| x.get(&kind)) {
                    self.compare(*alike, b);
                }
            }
            (_, Term::Kinds(_)) => self.compare(b, a),
            (Term::Tags(r), Term::Tags(s)) => {
                if self.tags[self.find_tag_row(r)].can_merge(&self.tags[self.find_tag_row(s)]) {
                    self.merge_tags(r, s);
                }
            }
            (Term::Tags(r), _) => {
                if let Some(payload) = self.tags[self.find_tag_row(r)].payload {
                    self.compare(payload, b);
                }
            }
            (_, Term::Tags(_)) => self.compare(b, a),
            (Term::Set(x), Term::Set(y)) | (Term::Seq(x), Term::Seq(y)) => self.compare(x, y),
            (Term::Function(k, v), Term::Function(l, w)) => {
                self.compare(k, l);
                self.compare(v, w);
            }
            (Term::Tuple(xs), Term::Tuple(ys)) if xs.len() == ys.len() => {
                xs.into_iter().zip(ys).for_each(|(x, y)| self.compare(x, y));
            }
            _ => self.flow_into(a, b),
        }
    }
}
