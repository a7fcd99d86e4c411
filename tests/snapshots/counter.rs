/// `Counter`, generated from counter.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0x0967_4ac2_6b65_df06);

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `NumNodes`, counter.tla:15
        pub num_nodes: i64,
        /// `Changes`, counter.tla:17
        pub changes: i64,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked() -> Self {
            Self { num_nodes: 2, changes: 2 }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            rt::assume(self.num_nodes > 0, "ASSUME NumNodes > 0 (counter.tla:19:8)")
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_nodes: i64) -> Self {
            Self { num_nodes, changes: 2 }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            rt::assume(self.num_nodes > 0, "ASSUME NumNodes > 0 (counter.tla:19:8)")
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(MODEL_HASH, &(&self.num_nodes,))
        }

        /// `Nodes == 1..NumNodes`, counter.tla:21
        pub fn nodes(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_nodes)
        }

        /// `Zero == [node \in Nodes |-> 0]`, counter.tla:32
        pub fn zero(&self) -> rt::Eval<rt::Function<i64, i64>> {
            rt::function(&self.nodes()?, |node| Ok(0))
        }

        /// `NoEntries == [key \in {} |-> [time |-> 0, by |-> 0, text |-> ""]]`, counter.tla:56
        pub fn no_entries(&self) -> rt::Eval<rt::Function<rt::Str, One>> {
            rt::function(
                &rt::Set::<rt::Str>::new(),
                |key| Ok(One {
                    time: 0,
                    by: 0,
                    text: rt::Str::literal(""),
                }),
            )
        }

        /// `SumUpTo(counts, node) == IF node = 0 THEN 0 ELSE counts[node] + SumUpTo(counts, node - 1)`, counter.tla:35
        pub fn sum_up_to(
            &self,
            counts: &rt::Function<i64, i64>,
            node: i64,
        ) -> rt::Eval<i64> {
            let _descent = rt::descend("SumUpTo")?;
            Ok(
                if node == 0 {
                    0
                } else {
                    rt::add(
                        *counts.at(&node)?,
                        self.sum_up_to(counts, rt::subtract(node, 1)?)?,
                    )?
                },
            )
        }

        /// `Voted`, counter.tla:45
        pub fn voted(
            &self,
            counts: Counts,
            node: i64,
            balance: i64,
        ) -> rt::Eval<Counts> {
            let by = rt::subtract(balance, self.balance(&counts)?)?;
            Ok(
                if by > 0 {
                    let mut changed = counts;
                    *changed.up.at_mut(&node)? = rt::add(*changed.up.at(&node)?, by)?;
                    changed
                } else {
                    let mut changed = counts;
                    *changed.down.at_mut(&node)? = rt::subtract(
                        *changed.down.at(&node)?,
                        by,
                    )?;
                    changed
                },
            )
        }

        /// `Texts(entries) == [key \in DOMAIN entries |-> entries[key].text]`, counter.tla:58
        pub fn texts(
            &self,
            entries: &rt::Function<rt::Str, One>,
        ) -> rt::Eval<rt::Function<rt::Str, rt::Str>> {
            rt::function(
                &rt::domain(entries),
                |key| -> rt::Eval<rt::Str> { Ok(entries.at(key)?.text.clone()) },
            )
        }

        /// `Written`, counter.tla:60
        pub fn written(
            &self,
            entries: &rt::Function<rt::Str, One>,
            node: i64,
            texts: &rt::Function<rt::Str, rt::Str>,
        ) -> rt::Eval<rt::Function<rt::Str, One>> {
            let times = rt::lazy(|| -> rt::Eval<rt::Set<i64>> {
                Ok(
                    rt::union(
                        &rt::Set::<i64>::from([0]),
                        &rt::map(
                            &rt::domain(entries),
                            |key| -> rt::Eval<i64> { Ok(entries.at(key)?.time) },
                        )?,
                    ),
                )
            });
            let now = rt::lazy(|| -> rt::Eval<i64> {
                rt::add(
                    1,
                    rt::choose(
                        rt::needed(&times)?,
                        |last| rt::for_all(
                            rt::needed(&times)?,
                            |time| Ok(*time <= *last),
                        ),
                    )?,
                )
            });
            rt::function(
                &rt::domain(texts),
                |key| -> rt::Eval<One> {
                    Ok(
                        if entries.get(key).is_some()
                            && entries.at(key)?.text == *texts.at(key)?
                        {
                            entries.at(key)?.clone()
                        } else {
                            One {
                                time: now.clone()?,
                                by: node,
                                text: texts.at(key)?.clone(),
                            }
                        },
                    )
                },
            )
        }

        /// `Max(a, b) == IF a > b THEN a ELSE b`, counter.tla:27
        pub fn max(&self, a: i64, b: i64) -> i64 {
            if a > b { a } else { b }
        }

        /// `MergedVotes`, counter.tla:49
        pub fn merged_votes(&self, ours: &Counts, theirs: &Counts) -> rt::Eval<Counts> {
            Ok(Counts {
                up: self.merged_counts(&ours.up, &theirs.up)?,
                down: self.merged_counts(&ours.down, &theirs.down)?,
            })
        }

        /// `MergedEntries`, counter.tla:69
        pub fn merged_entries(
            &self,
            ours: &rt::Function<rt::Str, One>,
            theirs: &rt::Function<rt::Str, One>,
        ) -> rt::Eval<rt::Function<rt::Str, One>> {
            rt::function(
                &rt::union(&rt::domain(ours), &rt::domain(theirs)),
                |key| -> rt::Eval<One> {
                    Ok(
                        if !ours.get(key).is_some() {
                            theirs.at(key)?.clone()
                        } else if theirs.get(key).is_some()
                            && self.is_later(theirs.at(key)?, ours.at(key)?)
                        {
                            theirs.at(key)?.clone()
                        } else {
                            ours.at(key)?.clone()
                        },
                    )
                },
            )
        }

        /// `IsLater(one, other) == one.time > other.time \/ (one.time = other.time /\ one.by > other.by)`, counter.tla:67
        pub fn is_later(&self, one: &One, other: &One) -> bool {
            one.time > other.time || (one.time == other.time && one.by > other.by)
        }

        /// `Balance(counts) == Sum(counts.up) - Sum(counts.down)`, counter.tla:43
        pub fn balance(&self, counts: &Counts) -> rt::Eval<i64> {
            rt::subtract(self.sum(&counts.up)?, self.sum(&counts.down)?)
        }

        /// `Sum(counts) == SumUpTo(counts, NumNodes)`, counter.tla:36
        pub fn sum(&self, counts: &rt::Function<i64, i64>) -> rt::Eval<i64> {
            self.sum_up_to(counts, self.num_nodes)
        }

        /// `MergedCounts(ours, theirs) == [node \in Nodes |-> Max(ours[node], theirs[node])]`, counter.tla:38
        pub fn merged_counts(
            &self,
            ours: &rt::Function<i64, i64>,
            theirs: &rt::Function<i64, i64>,
        ) -> rt::Eval<rt::Function<i64, i64>> {
            rt::function(
                &self.nodes()?,
                |node| -> rt::Eval<i64> {
                    Ok(self.max(*ours.at(node)?, *theirs.at(node)?))
                },
            )
        }

        /// `Now(states) == states[Len(states)]`, counter.tla:76
        pub fn now(
            &self,
            states: &rt::Seq<rt::Function<i64, i64>>,
        ) -> rt::Eval<rt::Function<i64, i64>> {
            Ok(states.at(rt::len(states))?.clone())
        }

        /// `Now2(states) == states[Len(states)]`, counter.tla:76
        pub fn now2(&self, states: &rt::Seq<Counts>) -> rt::Eval<Counts> {
            Ok(states.at(rt::len(states))?.clone())
        }

        /// `Now3(states) == states[Len(states)]`, counter.tla:76
        pub fn now3(
            &self,
            states: &rt::Seq<rt::Function<rt::Str, One>>,
        ) -> rt::Eval<rt::Function<rt::Str, One>> {
            Ok(states.at(rt::len(states))?.clone())
        }

        /// `Then(states, state) == IF state = Now(states) THEN states ELSE Append(states, state)`, counter.tla:77
        pub fn then(
            &self,
            states: rt::Seq<rt::Function<i64, i64>>,
            state: &rt::Function<i64, i64>,
        ) -> rt::Eval<rt::Seq<rt::Function<i64, i64>>> {
            Ok(
                if *state == self.now(&states)? {
                    states
                } else {
                    rt::append(states, state)
                },
            )
        }

        /// `Then2(states, state) == IF state = Now(states) THEN states ELSE Append(states, state)`, counter.tla:77
        pub fn then2(
            &self,
            states: rt::Seq<Counts>,
            state: &Counts,
        ) -> rt::Eval<rt::Seq<Counts>> {
            Ok(
                if *state == self.now2(&states)? {
                    states
                } else {
                    rt::append(states, state)
                },
            )
        }

        /// `Then3(states, state) == IF state = Now(states) THEN states ELSE Append(states, state)`, counter.tla:77
        pub fn then3(
            &self,
            states: rt::Seq<rt::Function<rt::Str, One>>,
            state: &rt::Function<rt::Str, One>,
        ) -> rt::Eval<rt::Seq<rt::Function<rt::Str, One>>> {
            Ok(
                if *state == self.now3(&states)? {
                    states
                } else {
                    rt::append(states, state)
                },
            )
        }
    }
    rt::identity!(Constants);

    /// A record `[down, up]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Counts {
        #[serde(deserialize_with = "rt::field_of::<Counts, _, _>")]
        pub down: rt::Function<i64, i64>,
        pub up: rt::Function<i64, i64>,
    }
    rt::record!(Counts { down = "down", up = "up" });

    /// A record `[by, text, time]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct One {
        #[serde(deserialize_with = "rt::field_of::<One, _, _>")]
        pub by: i64,
        pub text: rt::Str,
        pub time: i64,
    }
    rt::record!(One { by = "by", text = "text", time = "time" });

    /// A record `[left, looks, votes]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Wishes {
        #[serde(deserialize_with = "rt::field_of::<Wishes, _, _>")]
        pub left: i64,
        pub looks: i64,
        pub votes: i64,
    }
    rt::record!(Wishes { left = "left", looks = "looks", votes = "votes" });

    /// A record `[done, labels, looks, votes]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Seen {
        #[serde(deserialize_with = "rt::field_of::<Seen, _, _>")]
        pub done: i64,
        pub labels: rt::Function<rt::Str, rt::Str>,
        pub looks: i64,
        pub votes: i64,
    }
    rt::record!(
        Seen { done = "done", labels = "labels", looks = "looks", votes = "votes" }
    );

    /// A record `[by, key, kind, text]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Change {
        #[serde(deserialize_with = "rt::field_of::<Change, _, _>")]
        pub by: i64,
        pub key: rt::Str,
        pub kind: ChangeKind,
        pub text: rt::Str,
    }
    rt::record!(Change { by = "by", key = "key", kind = "kind", text = "text" });

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum ChangeKind {
        /// `"label"`
        Label,
        /// `"look"`
        Look,
        /// `"vote"`
        Vote,
    }
    rt::tags!(ChangeKind { Label = "label", Look = "look", Vote = "vote" });

    /// Mapping macro `GrowOnly`, counter.tla:82. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `GrowOnly`",
        label = "the parameter is mapped via `GrowOnly`",
        note = "if the resource behaves like the macro, declare that with `impl GrowOnly for …`"
    )]
    pub trait GrowOnly: rt::MappingMacro {}

    /// Mapping macro `UpAndDown`, counter.tla:92. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `UpAndDown`",
        label = "the parameter is mapped via `UpAndDown`",
        note = "if the resource behaves like the macro, declare that with `impl UpAndDown for …`"
    )]
    pub trait UpAndDown: rt::MappingMacro {}

    /// Mapping macro `LastWriterWins`, counter.tla:101. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `LastWriterWins`",
        label = "the parameter is mapped via `LastWriterWins`",
        note = "if the resource behaves like the macro, declare that with `impl LastWriterWins for …`"
    )]
    pub trait LastWriterWins: rt::MappingMacro {}

    /// Mapping macro `Wish`, counter.tla:111. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Wish`",
        label = "the parameter is mapped via `Wish`",
        note = "if the resource behaves like the macro, declare that with `impl Wish for …`"
    )]
    pub trait Wish: rt::MappingMacro {}

    /// Mapping macro `Screen`, counter.tla:127. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Screen`",
        label = "the parameter is mapped via `Screen`",
        note = "if the resource behaves like the macro, declare that with `impl Screen for …`"
    )]
    pub trait Screen: rt::MappingMacro {}

    pub mod server {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `serve`, counter.tla:142
            Serve,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `done = 0`, counter.tla:139
            pub done: i64,
            /// `seen = [done |-> 0, looks |-> 0, votes |-> 0, labels |-> [key \in {} |-> ""]]`, counter.tla:140
            pub seen: Seen,
        }

        /// Archetype `Server`, counter.tla:136
        pub struct Server {
            id: i64,
            state: State,
            looks: rt::Resource<i64, i64>,
            votes: rt::Resource<i64, i64>,
            labels: rt::Resource<i64, rt::Function<rt::Str, rt::Str>>,
            wish: rt::Resource<(), Change>,
            screen: rt::Resource<i64, Seen>,
        }

        /// The resources and values that `Server::new` takes.
        pub struct ServerParameters<Looks, Votes, Labels, WishResource, ScreenResource> {
            pub looks: Looks,
            pub votes: Votes,
            pub labels: Labels,
            pub wish: WishResource,
            pub screen: ScreenResource,
        }

        impl Server {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: ServerParameters<
                    impl rt::Bound<i64, i64> + GrowOnly,
                    impl rt::Bound<i64, i64> + UpAndDown,
                    impl rt::Bound<i64, rt::Function<rt::Str, rt::Str>> + LastWriterWins,
                    impl rt::Bound<(), Change> + Wish,
                    impl rt::Bound<i64, Seen> + Screen,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    state: State {
                        label: Label::Serve,
                        done: 0,
                        seen: Seen {
                            done: 0,
                            looks: 0,
                            votes: 0,
                            labels: rt::function(
                                &rt::Set::<rt::Str>::new(),
                                |key| Ok(rt::Str::literal("")),
                            )?,
                        },
                    },
                    looks: rt::Resource::of("looks", parameters.looks),
                    votes: rt::Resource::of("votes", parameters.votes),
                    labels: rt::Resource::of("labels", parameters.labels),
                    wish: rt::Resource::of("wish", parameters.wish),
                    screen: rt::Resource::of("screen", parameters.screen),
                })
            }

            /// `serve`, counter.tla:142
            //   while (TRUE) {
            //     either {
            //       with (change = wish) {
            //         if (change.kind = Look) {
            //           looks[self] := looks[self] + 1;
            //         } else if (change.kind = Vote) {
            //           votes[self] := votes[self] + change.by;
            //         } else {
            //           labels[self] := (change.key :> change.text) @@ labels[self];
            //         };
            //         done := done + 1;
            //       };
            //     } or {
            //       with (now = [done |-> done, looks |-> looks[self], votes |-> votes[self], labels |-> labels[self]]) {
            //         await now # seen;
            //         seen := now;
            //         screen[self] := now;
            fn serve(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                match section.either(2) {
                    0 => {
                        let wish_read = self.wish.read(section, &())?;
                        let change = wish_read;
                        if change.kind == ChangeKind::Look {
                            let value = rt::add(self.looks.read(section, &self.id)?, 1)?;
                            self.looks.write(section, &self.id, value)?;
                        } else if change.kind == ChangeKind::Vote {
                            let value = rt::add(
                                self.votes.read(section, &self.id)?,
                                change.by,
                            )?;
                            self.votes.write(section, &self.id, value)?;
                        } else {
                            let labels_read = self.labels.read(section, &self.id)?;
                            self.labels
                                .write(
                                    section,
                                    &self.id,
                                    rt::with_entry(
                                        change.key.clone(),
                                        change.text.clone(),
                                        labels_read.clone(),
                                    ),
                                )?;
                        }
                        self.state.done = rt::add(self.state.done, 1)?;
                    }
                    _ => {
                        let looks_read = self.looks.read(section, &self.id)?;
                        let votes_read = self.votes.read(section, &self.id)?;
                        let labels_read = self.labels.read(section, &self.id)?;
                        let now = Seen {
                            done: self.state.done,
                            looks: looks_read,
                            votes: votes_read,
                            labels: labels_read,
                        };
                        section.wait_for(now != self.state.seen)?;
                        self.state.seen = now.clone();
                        self.screen.write(section, &self.id, now.clone())?;
                    }
                }
                Ok(Label::Serve)
            }
        }
        rt::archetype!(Server(done, seen) { Serve => serve }; refs(looks, votes, labels, wish, screen));
        rt::builder!(Server(i64), ServerParameters<Looks, Votes, Labels, WishResource, ScreenResource> { looks: Looks, votes: Votes, labels: Labels, wish: WishResource, screen: ScreenResource } where Looks: rt::Bound<i64, i64> + GrowOnly, Votes: rt::Bound<i64, i64> + UpAndDown, Labels: rt::Bound<i64, rt::Function<rt::Str, rt::Str>> + LastWriterWins, WishResource: rt::Bound<(), Change> + Wish, ScreenResource: rt::Bound<i64, Seen> + Screen);
    }
    pub use server::{Server, ServerParameters};

    pub mod hearing {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `hear`, counter.tla:189
            Hear,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
        }

        /// Archetype `hearing`, counter.tla:187
        pub struct Hearing {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            looks: rt::Resource<(), rt::Function<i64, rt::Seq<rt::Function<i64, i64>>>>,
            votes: rt::Resource<(), rt::Function<i64, rt::Seq<Counts>>>,
            labels: rt::Resource<
                (),
                rt::Function<i64, rt::Seq<rt::Function<rt::Str, One>>>,
            >,
        }

        /// The resources and values that `Hearing::new` takes.
        pub struct HearingParameters<Looks, Votes, Labels> {
            pub looks: Looks,
            pub votes: Votes,
            pub labels: Labels,
        }

        impl Hearing {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: HearingParameters<
                    impl rt::Bound<
                        (),
                        rt::Function<i64, rt::Seq<rt::Function<i64, i64>>>,
                    > + rt::PlainVariable,
                    impl rt::Bound<
                        (),
                        rt::Function<i64, rt::Seq<Counts>>,
                    > + rt::PlainVariable,
                    impl rt::Bound<
                        (),
                        rt::Function<i64, rt::Seq<rt::Function<rt::Str, One>>>,
                    > + rt::PlainVariable,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State { label: Label::Hear },
                    looks: rt::Resource::of("looks", parameters.looks),
                    votes: rt::Resource::of("votes", parameters.votes),
                    labels: rt::Resource::of("labels", parameters.labels),
                })
            }

            /// `hear`, counter.tla:189
            //   while (TRUE) {
            //     with (me = -self; other \in Nodes \ {me}) {
            //       either {
            //         with (at \in 1..Len(looks[other]);
            //               after = MergedCounts(Now(looks[me]), looks[other][at])) {
            //           await after # Now(looks[me]);
            //           looks[me] := Append(looks[me], after);
            //         };
            //       } or {
            //         with (at \in 1..Len(votes[other]);
            //               after = MergedVotes(Now(votes[me]), votes[other][at])) {
            //           await after # Now(votes[me]);
            //           votes[me] := Append(votes[me], after);
            //         };
            //       } or {
            //         with (at \in 1..Len(labels[other]);
            //               after = MergedEntries(Now(labels[me]), labels[other][at])) {
            //           await after # Now(labels[me]);
            //           labels[me] := Append(labels[me], after);
            fn hear(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let me = rt::negate(self.id)?;
                let other = section
                    .pick(
                        &rt::difference(
                            &self.constants.nodes()?,
                            &rt::Set::<i64>::from([me]),
                        ),
                    )?;
                match section.either(3) {
                    0 => {
                        let looks_read = self.looks.read(section, &())?;
                        let at = section
                            .pick(&rt::range(1, rt::len(looks_read.at(&other)?))?)?;
                        let after = self
                            .constants
                            .merged_counts(
                                &self.constants.now(looks_read.at(&me)?)?,
                                looks_read.at(&other)?.at(at)?,
                            )?;
                        section
                            .wait_for(
                                after != self.constants.now(looks_read.at(&me)?)?,
                            )?;
                        let value = {
                            let mut changed = looks_read.clone();
                            *changed.at_mut(&me)? = rt::append(
                                looks_read.at(&me)?,
                                &after,
                            );
                            changed
                        };
                        self.looks.write(section, &(), value)?;
                    }
                    1 => {
                        let votes_read = self.votes.read(section, &())?;
                        let at = section
                            .pick(&rt::range(1, rt::len(votes_read.at(&other)?))?)?;
                        let after = self
                            .constants
                            .merged_votes(
                                &self.constants.now2(votes_read.at(&me)?)?,
                                votes_read.at(&other)?.at(at)?,
                            )?;
                        let condition = after
                            != self.constants.now2(votes_read.at(&me)?)?;
                        section.wait_for(condition)?;
                        let value = {
                            let mut changed = votes_read.clone();
                            *changed.at_mut(&me)? = rt::append(
                                votes_read.at(&me)?,
                                &after,
                            );
                            changed
                        };
                        self.votes.write(section, &(), value)?;
                    }
                    _ => {
                        let labels_read = self.labels.read(section, &())?;
                        let at = section
                            .pick(&rt::range(1, rt::len(labels_read.at(&other)?))?)?;
                        let after = self
                            .constants
                            .merged_entries(
                                &self.constants.now3(labels_read.at(&me)?)?,
                                labels_read.at(&other)?.at(at)?,
                            )?;
                        let condition = after
                            != self.constants.now3(labels_read.at(&me)?)?;
                        section.wait_for(condition)?;
                        let value = {
                            let mut changed = labels_read.clone();
                            *changed.at_mut(&me)? = rt::append(
                                labels_read.at(&me)?,
                                &after,
                            );
                            changed
                        };
                        self.labels.write(section, &(), value)?;
                    }
                }
                Ok(Label::Hear)
            }
        }
        rt::archetype!(Hearing = "hearing" { Hear => hear }; refs(looks, votes, labels));
        rt::builder!(Hearing(i64), HearingParameters<Looks, Votes, Labels> { looks: Looks, votes: Votes, labels: Labels } where Looks: rt::Bound<(), rt::Function<i64, rt::Seq<rt::Function<i64, i64>>>> + rt::PlainVariable, Votes: rt::Bound<(), rt::Function<i64, rt::Seq<Counts>>> + rt::PlainVariable, Labels: rt::Bound<(), rt::Function<i64, rt::Seq<rt::Function<rt::Str, One>>>> + rt::PlainVariable);
    }
    pub use hearing::{Hearing, HearingParameters};

    /// An in-memory resource that runs the mapping macro `GrowOnly` over the variable `looks`.
    pub struct GrowOnlyOverLooks {
        variable: rt::Shared<rt::Function<i64, rt::Seq<rt::Function<i64, i64>>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for GrowOnlyOverLooks {
        type Index = i64;
        type Read = i64;
        type Write = i64;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<i64> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let variable = self.variable.view(section)?.at(index)?.clone();
            let result = self.constants.sum(&self.constants.now(&variable)?)?;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: i64,
        ) -> rt::Step<()> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            section
                .assert(
                    value >= self.constants.sum(&self.constants.now(&variable)?)?,
                    "$value >= Sum(Now($variable))",
                    "counter.tla:87:14",
                )?;
            variable = self
                .constants
                .then(
                    variable.clone(),
                    &{
                        let mut changed = self.constants.now(&variable)?;
                        *changed.at_mut(&process)? = rt::add(
                            *changed.at(&process)?,
                            rt::subtract(
                                value,
                                self.constants.sum(&self.constants.now(&variable)?)?,
                            )?,
                        )?;
                        changed
                    },
                )?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(GrowOnlyOverLooks: GrowOnly, rt::Function<i64, rt::Seq<rt::Function<i64, i64>>>);

    /// An in-memory resource that runs the mapping macro `UpAndDown` over the variable `votes`.
    pub struct UpAndDownOverVotes {
        variable: rt::Shared<rt::Function<i64, rt::Seq<Counts>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for UpAndDownOverVotes {
        type Index = i64;
        type Read = i64;
        type Write = i64;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<i64> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let variable = self.variable.view(section)?.at(index)?.clone();
            let result = self.constants.balance(&self.constants.now2(&variable)?)?;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: i64,
        ) -> rt::Step<()> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = self
                .constants
                .then2(
                    variable.clone(),
                    &self
                        .constants
                        .voted(self.constants.now2(&variable)?, process, value)?,
                )?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(UpAndDownOverVotes: UpAndDown, rt::Function<i64, rt::Seq<Counts>>);

    /// An in-memory resource that runs the mapping macro `LastWriterWins` over the variable `labels`.
    pub struct LastWriterWinsOverLabels {
        variable: rt::Shared<rt::Function<i64, rt::Seq<rt::Function<rt::Str, One>>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for LastWriterWinsOverLabels {
        type Index = i64;
        type Read = rt::Function<rt::Str, rt::Str>;
        type Write = rt::Function<rt::Str, rt::Str>;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
        ) -> rt::Step<rt::Function<rt::Str, rt::Str>> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let variable = self.variable.view(section)?.at(index)?.clone();
            let result = self.constants.texts(&self.constants.now3(&variable)?)?;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: rt::Function<rt::Str, rt::Str>,
        ) -> rt::Step<()> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = self
                .constants
                .then3(
                    variable.clone(),
                    &self
                        .constants
                        .written(&self.constants.now3(&variable)?, process, &value)?,
                )?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(LastWriterWinsOverLabels: LastWriterWins, rt::Function<i64, rt::Seq<rt::Function<rt::Str, One>>>);

    /// An in-memory resource that runs the mapping macro `Wish` over the variable `wishes`.
    pub struct WishOverWishes {
        variable: rt::Shared<Wishes>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for WishOverWishes {
        type Index = ();
        type Read = Change;
        type Write = Change;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<Change> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            section.wait_for(variable.left > 0)?;
            let kind = section
                .pick(
                    &rt::Set::<
                        ChangeKind,
                    >::from([ChangeKind::Look, ChangeKind::Vote, ChangeKind::Label]),
                )?;
            let by = section
                .pick(
                    &if kind == ChangeKind::Vote {
                        rt::Set::<i64>::from([rt::negate(1)?, 1])
                    } else {
                        rt::Set::<i64>::from([0])
                    },
                )?;
            variable = Wishes {
                left: rt::subtract(variable.left, 1)?,
                looks: rt::add(
                    variable.looks,
                    if kind == ChangeKind::Look { 1 } else { 0 },
                )?,
                votes: rt::add(variable.votes, by)?,
            };
            let result = Change {
                kind,
                by,
                key: rt::Str::literal("about"),
                text: if process == 1 {
                    rt::Str::literal("one")
                } else {
                    rt::Str::literal("other")
                },
            };
            *self.variable.get_mut(section) = variable;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: Change,
        ) -> rt::Step<()> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            section.assert(false, "FALSE", "counter.tla:122:14")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(WishOverWishes: Wish, Wishes);

    /// An in-memory resource that runs the mapping macro `Screen` over the variable `screens`.
    pub struct ScreenOverScreens {
        variable: rt::Shared<rt::Function<i64, Seen>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for ScreenOverScreens {
        type Index = i64;
        type Read = Seen;
        type Write = Seen;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<Seen> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "counter.tla:129:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: Seen,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = value.clone();
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(ScreenOverScreens: Screen, rt::Function<i64, Seen>);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `looks = [node \in Nodes |-> <<Zero>>]`, counter.tla:166
        pub looks: rt::Shared<rt::Function<i64, rt::Seq<rt::Function<i64, i64>>>>,
        /// `votes = [node \in Nodes |-> <<[up |-> Zero, down |-> Zero]>>]`, counter.tla:167
        pub votes: rt::Shared<rt::Function<i64, rt::Seq<Counts>>>,
        /// `labels = [node \in Nodes |-> <<NoEntries>>]`, counter.tla:168
        pub labels: rt::Shared<rt::Function<i64, rt::Seq<rt::Function<rt::Str, One>>>>,
        /// `wishes = [left |-> Changes, looks |-> 0, votes |-> 0]`, counter.tla:169
        pub wishes: rt::Shared<Wishes>,
        /// `screens`, counter.tla:170
        pub screens: rt::Shared<rt::Function<i64, Seen>>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let looks = rt::function(
                &constants.nodes()?,
                |node| -> rt::Eval<rt::Seq<rt::Function<i64, i64>>> {
                    Ok(rt::Seq::<rt::Function<i64, i64>>::from([constants.zero()?]))
                },
            )?;
            let votes = rt::function(
                &constants.nodes()?,
                |node| -> rt::Eval<rt::Seq<Counts>> {
                    Ok(
                        rt::Seq::<
                            Counts,
                        >::from([
                            Counts {
                                up: constants.zero()?,
                                down: constants.zero()?,
                            },
                        ]),
                    )
                },
            )?;
            let labels = rt::function(
                &constants.nodes()?,
                |node| -> rt::Eval<rt::Seq<rt::Function<rt::Str, One>>> {
                    Ok(
                        rt::Seq::<
                            rt::Function<rt::Str, One>,
                        >::from([constants.no_entries()?]),
                    )
                },
            )?;
            let wishes = Wishes {
                left: constants.changes,
                looks: 0,
                votes: 0,
            };
            let screens = rt::function(
                &constants.nodes()?,
                |node| -> rt::Eval<Seen> {
                    Ok(Seen {
                        done: 0,
                        looks: 0,
                        votes: 0,
                        labels: rt::function(
                            &rt::Set::<rt::Str>::new(),
                            |key| Ok(rt::Str::literal("")),
                        )?,
                    })
                },
            )?;
            Ok(Self {
                looks: rt::Shared::new(looks),
                votes: rt::Shared::new(votes),
                labels: rt::Shared::new(labels),
                wishes: rt::Shared::new(wishes),
                screens: rt::Shared::new(screens),
            })
        }

        /// Starts all processes that TLC checks. Fails if `Constants::check` or a process's `new` fails.
        pub fn spawn(
            &self,
            node: &mut impl rt::Spawn,
            constants: &::std::sync::Arc<Constants>,
        ) -> rt::Eval<()> {
            constants.check()?;
            for id in (&constants.nodes()?).iter().cloned() {
                let parameters = ServerParameters {
                    looks: GrowOnlyOverLooks::new(&self.looks, constants),
                    votes: UpAndDownOverVotes::new(&self.votes, constants),
                    labels: LastWriterWinsOverLabels::new(&self.labels, constants),
                    wish: WishOverWishes::new(&self.wishes, constants),
                    screen: ScreenOverScreens::new(&self.screens, constants),
                };
                node.spawn_fair(Server::new(id, constants, parameters)?);
            }
            for id in (&rt::map(
                &constants.nodes()?,
                |node| -> rt::Eval<i64> { rt::negate(*node) },
            )?)
                .iter()
                .cloned()
            {
                let parameters = HearingParameters {
                    looks: self.looks.clone(),
                    votes: self.votes.clone(),
                    labels: self.labels.clone(),
                };
                node.spawn_fair(Hearing::new(id, constants, parameters)?);
            }
            Ok(())
        }
    }

    /// A snapshot of the values of all fields of `Variables`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct VariablesSnapshot {
        pub looks: rt::Function<i64, rt::Seq<rt::Function<i64, i64>>>,
        pub votes: rt::Function<i64, rt::Seq<Counts>>,
        pub labels: rt::Function<i64, rt::Seq<rt::Function<rt::Str, One>>>,
        pub wishes: Wishes,
        pub screens: rt::Function<i64, Seen>,
    }
    rt::variables!(
        Variables, VariablesSnapshot { looks, votes, labels, wishes, screens }
    );
}

#[allow(unused_imports)]
pub use model::*;
