/// `SharedCounter`, generated from shcounter.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0xd478_c303_7a91_c8dd);

    /// `Nothing == 0`, shcounter.tla:26
    pub const NOTHING: i64 = 0;

    /// `Nobody == 0`, shcounter.tla:25
    pub const NOBODY: i64 = 0;

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `NumNodes`, shcounter.tla:18
        pub num_nodes: i64,
        /// `Counts`, shcounter.tla:20
        pub counts: i64,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked() -> Self {
            Self { num_nodes: 3, counts: 3 }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            rt::assume(self.num_nodes > 1, "ASSUME NumNodes > 1 (shcounter.tla:22:8)")
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_nodes: i64) -> Self {
            Self { num_nodes, counts: 3 }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            rt::assume(self.num_nodes > 1, "ASSUME NumNodes > 1 (shcounter.tla:22:8)")
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(MODEL_HASH, &(&self.num_nodes,))
        }

        /// `Nodes == 1..NumNodes`, shcounter.tla:24
        pub fn nodes(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_nodes)
        }

        /// `Smallest(nodes) == CHOOSE node \in nodes : \A other \in nodes : node <= other`, shcounter.tla:35
        pub fn smallest(&self, nodes: &rt::Set<i64>) -> rt::Eval<i64> {
            rt::choose(nodes, |node| rt::for_all(nodes, |other| Ok(*node <= *other)))
        }
    }
    rt::identity!(Constants);

    /// A record `[from, kind]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Message {
        #[serde(deserialize_with = "rt::field_of::<Message, _, _>")]
        pub from: i64,
        pub kind: MessageKind,
    }
    rt::record!(Message { from = "from", kind = "kind" });

    /// A record `[number, ticket]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct ToldRecord {
        #[serde(deserialize_with = "rt::field_of::<ToldRecord, _, _>")]
        pub number: i64,
        pub ticket: i64,
    }
    rt::record!(ToldRecord { number = "number", ticket = "ticket" });

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum MessageKind {
        /// `"abort"`
        Abort,
        /// `"commit"`
        Commit,
        /// `"no"`
        No,
        /// `"prepare"`
        Prepare,
        /// `"yes"`
        Yes,
    }
    rt::tags!(
        MessageKind { Abort = "abort", Commit = "commit", No = "no", Prepare = "prepare",
        Yes = "yes" }
    );

    /// Mapping macro `Link`, shcounter.tla:40. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Link`",
        label = "the parameter is mapped via `Link`",
        note = "if the resource behaves like the macro, declare that with `impl Link for …`"
    )]
    pub trait Link: rt::MappingMacro {}

    /// Mapping macro `Links`, shcounter.tla:55. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Links`",
        label = "the parameter is mapped via `Links`",
        note = "if the resource behaves like the macro, declare that with `impl Links for …`"
    )]
    pub trait Links: rt::MappingMacro {}

    /// Mapping macro `Wish`, shcounter.tla:66. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Wish`",
        label = "the parameter is mapped via `Wish`",
        note = "if the resource behaves like the macro, declare that with `impl Wish for …`"
    )]
    pub trait Wish: rt::MappingMacro {}

    /// Mapping macro `Told`, shcounter.tla:78. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Told`",
        label = "the parameter is mapped via `Told`",
        note = "if the resource behaves like the macro, declare that with `impl Told for …`"
    )]
    pub trait Told: rt::MappingMacro {}

    pub mod member {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `serve`, shcounter.tla:115
            Serve,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `ticket = Nothing`, shcounter.tla:106
            pub ticket: i64,
            /// `promised = Nobody`, shcounter.tla:108
            pub promised: i64,
            /// `waiting = {}`, shcounter.tla:110
            pub waiting: rt::Set<i64>,
            /// `open = 0`, shcounter.tla:112
            pub open: i64,
            /// `agreed = TRUE`, shcounter.tla:113
            pub agreed: bool,
        }

        /// Archetype `Member`, shcounter.tla:103
        pub struct Member {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            network: rt::Resource<i64, Message>,
            others: rt::Resource<(), rt::Function<i64, Message>>,
            wish: rt::Resource<(), i64>,
            told: rt::Resource<(), ToldRecord>,
            count: rt::Resource<i64, i64>,
        }

        /// The resources and values that `Member::new` takes.
        pub struct MemberParameters<Network, Others, WishResource, ToldResource, Count> {
            pub network: Network,
            pub others: Others,
            pub wish: WishResource,
            pub told: ToldResource,
            pub count: Count,
        }

        impl Member {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: MemberParameters<
                    impl rt::Bound<i64, Message> + Link,
                    impl rt::Bound<(), rt::Function<i64, Message>> + Links,
                    impl rt::Bound<(), i64> + Wish,
                    impl rt::Bound<(), ToldRecord> + Told,
                    impl rt::Bound<i64, i64> + rt::PlainVariable,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Serve,
                        ticket: NOTHING,
                        promised: NOBODY,
                        waiting: rt::Set::<i64>::new(),
                        open: 0,
                        agreed: true,
                    },
                    network: rt::Resource::of("network", parameters.network),
                    others: rt::Resource::of("others", parameters.others),
                    wish: rt::Resource::of("wish", parameters.wish),
                    told: rt::Resource::of("told", parameters.told),
                    count: rt::Resource::of("count", parameters.count),
                })
            }

            /// `serve`, shcounter.tla:115
            //   while (TRUE) {
            //     either {
            //       await promised = Nobody;
            //       if (ticket = Nothing) {
            //         ticket := wish;
            //       };
            //       promised := self;
            //       open := NumNodes - 1;
            //       agreed := TRUE;
            //       Tell(Prepare);
            //     } or {
            //       with (message = network[self]) {
            //         if (message.kind = Prepare) {
            //           if (promised = Nobody) {
            //             promised := message.from;
            //             network[message.from] := [kind |-> Yes, from |-> self];
            //           } else if (promised < message.from) {
            //             waiting := waiting \cup {message.from};
            //           } else {
            //             network[message.from] := [kind |-> No, from |-> self];
            //           };
            //         } else if (message.kind \in {Yes, No}) {
            //           open := open - 1;
            //           agreed := agreed /\ message.kind = Yes;
            //           if (open = 0) {
            //             if (agreed) {
            //               count[self] := count[self] + 1;
            //               told := [ticket |-> ticket, number |-> count[self]];
            //               ticket := Nothing;
            //             };
            //             Tell(IF agreed THEN Commit ELSE Abort);
            //             Release();
            //           };
            //         } else if (promised = message.from) {
            //           if (message.kind = Commit) {
            //             count[self] := count[self] + 1;
            fn serve(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                match section.either(2) {
                    0 => {
                        section.wait_for(self.state.promised == NOBODY)?;
                        if self.state.ticket == NOTHING {
                            let wish_read = self.wish.read(section, &())?;
                            self.state.ticket = wish_read;
                        }
                        self.state.promised = self.id;
                        self.state.open = rt::subtract(self.constants.num_nodes, 1)?;
                        self.state.agreed = true;
                        let value = rt::function(
                            &rt::difference(
                                &self.constants.nodes()?,
                                &rt::Set::<i64>::from([self.id]),
                            ),
                            |other| Ok(Message {
                                kind: MessageKind::Prepare,
                                from: self.id,
                            }),
                        )?;
                        self.others.write(section, &(), value)?;
                    }
                    _ => {
                        let network_read = self.network.read(section, &self.id)?;
                        let message = network_read;
                        if message.kind == MessageKind::Prepare {
                            if self.state.promised == NOBODY {
                                self.state.promised = message.from;
                                let value = Message {
                                    kind: MessageKind::Yes,
                                    from: self.id,
                                };
                                self.network.write(section, &message.from, value)?;
                            } else if self.state.promised < message.from {
                                self.state.waiting.insert(message.from);
                            } else {
                                let value = Message {
                                    kind: MessageKind::No,
                                    from: self.id,
                                };
                                self.network.write(section, &message.from, value)?;
                            }
                        } else if message.kind == MessageKind::Yes
                            || message.kind == MessageKind::No
                        {
                            self.state.open = rt::subtract(self.state.open, 1)?;
                            self.state.agreed = self.state.agreed
                                && message.kind == MessageKind::Yes;
                            if self.state.open == 0 {
                                if self.state.agreed {
                                    let value = rt::add(
                                        self.count.read(section, &self.id)?,
                                        1,
                                    )?;
                                    self.count.write(section, &self.id, value)?;
                                    let count_read = self.count.read(section, &self.id)?;
                                    let value = ToldRecord {
                                        ticket: self.state.ticket,
                                        number: count_read,
                                    };
                                    self.told.write(section, &(), value)?;
                                    self.state.ticket = NOTHING;
                                }
                                let value = rt::function(
                                    &rt::difference(
                                        &self.constants.nodes()?,
                                        &rt::Set::<i64>::from([self.id]),
                                    ),
                                    |other| Ok(Message {
                                        kind: if self.state.agreed {
                                            MessageKind::Commit
                                        } else {
                                            MessageKind::Abort
                                        },
                                        from: self.id,
                                    }),
                                )?;
                                self.others.write(section, &(), value)?;
                                if self.state.waiting.is_empty() {
                                    self.state.promised = NOBODY;
                                } else {
                                    self.state.promised = self
                                        .constants
                                        .smallest(&self.state.waiting)?;
                                    self.state.waiting = rt::difference(
                                        &self.state.waiting,
                                        &rt::Set::<i64>::from([self.state.promised]),
                                    );
                                    let value = Message {
                                        kind: MessageKind::Yes,
                                        from: self.id,
                                    };
                                    self.network.write(section, &self.state.promised, value)?;
                                }
                            }
                        } else if self.state.promised == message.from {
                            if message.kind == MessageKind::Commit {
                                let value = rt::add(
                                    self.count.read(section, &self.id)?,
                                    1,
                                )?;
                                self.count.write(section, &self.id, value)?;
                            }
                            if self.state.waiting.is_empty() {
                                self.state.promised = NOBODY;
                            } else {
                                self.state.promised = self
                                    .constants
                                    .smallest(&self.state.waiting)?;
                                self.state.waiting = rt::difference(
                                    &self.state.waiting,
                                    &rt::Set::<i64>::from([self.state.promised]),
                                );
                                let value = Message {
                                    kind: MessageKind::Yes,
                                    from: self.id,
                                };
                                self.network.write(section, &self.state.promised, value)?;
                            }
                        }
                    }
                }
                Ok(Label::Serve)
            }
        }
        rt::archetype!(
            Member(ticket, promised, waiting, open, agreed) { Serve => serve };
            refs(network, others, wish, told, count)
        );
        rt::builder!(Member(i64), MemberParameters<Network, Others, WishResource, ToldResource, Count> { network: Network, others: Others, wish: WishResource, told: ToldResource, count: Count } where Network: rt::Bound<i64, Message> + Link, Others: rt::Bound<(), rt::Function<i64, Message>> + Links, WishResource: rt::Bound<(), i64> + Wish, ToldResource: rt::Bound<(), ToldRecord> + Told, Count: rt::Bound<i64, i64> + rt::PlainVariable);
    }
    pub use member::{Member, MemberParameters};

    /// An in-memory resource that runs the mapping macro `Link` over the variable `network`.
    pub struct LinkOverNetwork {
        variable: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for LinkOverNetwork {
        type Index = i64;
        type Read = Message;
        type Write = Message;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<Message> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            let from = section
                .pick(
                    &rt::filter(
                        &self.constants.nodes()?,
                        |node| Ok(!variable.at(node)?.is_empty()),
                    )?,
                )?;
            let message = rt::head(variable.at(&from)?)?;
            let new = rt::tail(variable.at(&from)?)?;
            *variable.at_mut(&from)? = new;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(message)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: Message,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = {
                let mut changed = variable.clone();
                *changed.at_mut(&value.from)? = rt::append(
                    changed.at(&value.from)?,
                    &value,
                );
                changed
            };
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(LinkOverNetwork: Link, rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>);

    /// An in-memory resource that runs the mapping macro `Links` over the variable `network`.
    pub struct LinksOverNetwork {
        variable: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for LinksOverNetwork {
        type Index = ();
        type Read = rt::Function<i64, Message>;
        type Write = rt::Function<i64, Message>;
        fn read(
            &mut self,
            section: &mut rt::Section,
            (): &(),
        ) -> rt::Step<rt::Function<i64, Message>> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let variable = self.variable.view(section)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "shcounter.tla:57:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: rt::Function<i64, Message>,
        ) -> rt::Step<()> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            variable = rt::function(
                &self.constants.nodes()?,
                |to| -> rt::Eval<rt::Function<i64, rt::Seq<Message>>> {
                    Ok(
                        if value.get(to).is_some() {
                            let mut changed = variable.at(to)?.clone();
                            *changed.at_mut(&process)? = rt::append(
                                changed.at(&process)?,
                                value.at(to)?,
                            );
                            changed
                        } else {
                            variable.at(to)?.clone()
                        },
                    )
                },
            )?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(LinksOverNetwork: Links, rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>);

    /// An in-memory resource that runs the mapping macro `Wish` over the variable `wishes`.
    pub struct WishOverWishes {
        variable: rt::Shared<i64>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for WishOverWishes {
        type Index = ();
        type Read = i64;
        type Write = i64;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<i64> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            section.wait_for(variable > 0)?;
            variable = rt::subtract(variable, 1)?;
            let result = process;
            *self.variable.get_mut(section) = variable;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: i64,
        ) -> rt::Step<()> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            section.assert(false, "FALSE", "shcounter.tla:73:14")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(WishOverWishes: Wish, i64);

    /// An in-memory resource that runs the mapping macro `Told` over the variable `told`.
    pub struct ToldOverTold {
        variable: rt::Shared<rt::Seq<ToldRecord>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for ToldOverTold {
        type Index = ();
        type Read = ToldRecord;
        type Write = ToldRecord;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<ToldRecord> {
            let variable = self.variable.view(section)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "shcounter.tla:80:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: ToldRecord,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            variable = rt::append(&variable, &value);
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(ToldOverTold: Told, rt::Seq<ToldRecord>);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `network = [to \in Nodes |-> [from \in Nodes |-> <<>>]]`, shcounter.tla:161
        pub network: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>>,
        /// `wishes = Counts`, shcounter.tla:162
        pub wishes: rt::Shared<i64>,
        /// `told = <<>>`, shcounter.tla:163
        pub told: rt::Shared<rt::Seq<ToldRecord>>,
        /// `count = [node \in Nodes |-> 0]`, shcounter.tla:164
        pub count: rt::Shared<rt::Function<i64, i64>>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let network = rt::function(
                &constants.nodes()?,
                |to| -> rt::Eval<rt::Function<i64, rt::Seq<Message>>> {
                    rt::function(
                        &constants.nodes()?,
                        |from| Ok(rt::Seq::<Message>::new()),
                    )
                },
            )?;
            let wishes = constants.counts;
            let told = rt::Seq::<ToldRecord>::new();
            let count = rt::function(&constants.nodes()?, |node| Ok(0))?;
            Ok(Self {
                network: rt::Shared::new(network),
                wishes: rt::Shared::new(wishes),
                told: rt::Shared::new(told),
                count: rt::Shared::new(count),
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
                let parameters = MemberParameters {
                    network: LinkOverNetwork::new(&self.network, constants),
                    others: LinksOverNetwork::new(&self.network, constants),
                    wish: WishOverWishes::new(&self.wishes, constants),
                    told: ToldOverTold::new(&self.told, constants),
                    count: rt::Indexed::new(&self.count),
                };
                node.spawn_fair(Member::new(id, constants, parameters)?);
            }
            Ok(())
        }
    }

    /// A snapshot of the values of all fields of `Variables`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct VariablesSnapshot {
        pub network: rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>,
        pub wishes: i64,
        pub told: rt::Seq<ToldRecord>,
        pub count: rt::Function<i64, i64>,
    }
    rt::variables!(Variables, VariablesSnapshot { network, wishes, told, count });
}

#[allow(unused_imports)]
pub use model::*;
