/// `ReplicatedStore`, generated from replicatedkv.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0x4dec_502c_1885_d13c);

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `NumReplicas`, replicatedkv.tla:15
        pub num_replicas: i64,
        /// `Commands`, replicatedkv.tla:17
        pub commands: i64,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked() -> Self {
            Self {
                num_replicas: 2,
                commands: 3,
            }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_replicas > 0,
                "ASSUME NumReplicas > 0 (replicatedkv.tla:19:8)",
            )
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_replicas: i64) -> Self {
            Self { num_replicas, commands: 3 }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_replicas > 0,
                "ASSUME NumReplicas > 0 (replicatedkv.tla:19:8)",
            )
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(MODEL_HASH, &(&self.num_replicas,))
        }

        /// `Replicas == 1..NumReplicas`, replicatedkv.tla:21
        pub fn replicas(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_replicas)
        }

        /// `NoEntries == [key \in {} |-> ""]`, replicatedkv.tla:48
        pub fn no_entries(&self) -> rt::Eval<rt::Function<rt::Str, rt::Str>> {
            rt::function(&rt::Set::<rt::Str>::new(), |key| Ok(rt::Str::literal("")))
        }

        /// `Max(a, b) == IF a > b THEN a ELSE b`, replicatedkv.tla:30
        pub fn max(&self, a: i64, b: i64) -> i64 {
            if a > b { a } else { b }
        }

        /// `Turn`, replicatedkv.tla:41
        pub fn turn(
            &self,
            waiting: &rt::Function<i64, rt::Seq<First>>,
            clocks: &rt::Function<i64, i64>,
        ) -> rt::Eval<rt::Set<i64>> {
            let earliest = |replica: &i64| -> rt::Eval<i64> {
                Ok(
                    if waiting.at(replica)?.is_empty() {
                        *clocks.at(replica)?
                    } else {
                        rt::head(waiting.at(replica)?)?.time
                    },
                )
            };
            rt::filter(
                &self.replicas()?,
                |replica| Ok(
                    !waiting.at(replica)?.is_empty()
                        && rt::for_all(
                            &rt::difference(
                                &self.replicas()?,
                                &rt::Set::<i64>::from([*replica]),
                            ),
                            |other| Ok(
                                self
                                    .is_earlier(
                                        earliest(replica)?,
                                        *replica,
                                        earliest(other)?,
                                        *other,
                                    ),
                            ),
                        )?,
                ),
            )
        }

        /// `IsEarlier`, replicatedkv.tla:33
        pub fn is_earlier(
            &self,
            time: i64,
            replica: i64,
            other_time: i64,
            other: i64,
        ) -> bool {
            time < other_time || (time == other_time && replica < other)
        }

        /// `Value(entries, key) == IF key \in DOMAIN entries THEN entries[key] ELSE ""`, replicatedkv.tla:49
        pub fn value(
            &self,
            entries: &rt::Function<rt::Str, rt::Str>,
            key: &rt::Str,
        ) -> rt::Str {
            match entries.get(key) {
                Some(tested) => tested.clone(),
                None => rt::Str::literal(""),
            }
        }
    }
    rt::identity!(Constants);

    /// A record with several possible shapes, distinguished by the field `kind`.
    #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub enum Message {
        /// `[from, kind, time]`
        Heard {
            #[serde(deserialize_with = "rt::field_of::<Message, _, _>")]
            from: i64,
            time: i64,
        },
        /// `[command, from, kind, time]`
        Asked { command: Command, from: i64, time: i64 },
    }

    impl Message {
        rt::some_field!(command, command_mut, Command, "command", Asked);
        rt::field!(from, from_mut, i64, Heard | Asked);
        /// Returns the tag field `kind`, which identifies the variant.
        #[must_use]
        pub fn kind(&self) -> MessageKind {
            match self {
                Self::Heard { .. } => MessageKind::Heard,
                Self::Asked { .. } => MessageKind::Asked,
            }
        }
        rt::field!(time, time_mut, i64, Heard | Asked);
    }
    rt::shapes!(
        Message { Heard { from = "from", time = "time" } with "kind" =
        MessageKind::Heard, Asked { command = "command", from = "from", time = "time" }
        with "kind" = MessageKind::Asked }
    );

    /// A record `[key, kind, number, value]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Command {
        #[serde(deserialize_with = "rt::field_of::<Command, _, _>")]
        pub key: rt::Str,
        pub kind: CommandKind,
        pub number: i64,
        pub value: rt::Str,
    }
    rt::record!(
        Command { key = "key", kind = "kind", number = "number", value = "value" }
    );

    /// A record `[by, number, time, value]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct ToldRecord {
        #[serde(deserialize_with = "rt::field_of::<ToldRecord, _, _>")]
        pub by: i64,
        pub number: i64,
        pub time: i64,
        pub value: rt::Str,
    }
    rt::record!(
        ToldRecord { by = "by", number = "number", time = "time", value = "value" }
    );

    /// A record `[command, time]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct First {
        #[serde(deserialize_with = "rt::field_of::<First, _, _>")]
        pub command: Command,
        pub time: i64,
    }
    rt::record!(First { command = "command", time = "time" });

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum CommandKind {
        /// `"get"`
        Get,
        /// `"put"`
        Put,
    }
    rt::tags!(CommandKind { Get = "get", Put = "put" });

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum MessageKind {
        /// `"asked"`
        Asked,
        /// `"heard"`
        Heard,
    }
    rt::tags!(MessageKind { Asked = "asked", Heard = "heard" });

    /// Mapping macro `Link`, replicatedkv.tla:54. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Link`",
        label = "the parameter is mapped via `Link`",
        note = "if the resource behaves like the macro, declare that with `impl Link for …`"
    )]
    pub trait Link: rt::MappingMacro {}

    /// Mapping macro `Links`, replicatedkv.tla:69. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Links`",
        label = "the parameter is mapped via `Links`",
        note = "if the resource behaves like the macro, declare that with `impl Links for …`"
    )]
    pub trait Links: rt::MappingMacro {}

    /// Mapping macro `Wish`, replicatedkv.tla:80. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Wish`",
        label = "the parameter is mapped via `Wish`",
        note = "if the resource behaves like the macro, declare that with `impl Wish for …`"
    )]
    pub trait Wish: rt::MappingMacro {}

    /// Mapping macro `Told`, replicatedkv.tla:92. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Told`",
        label = "the parameter is mapped via `Told`",
        note = "if the resource behaves like the macro, declare that with `impl Told for …`"
    )]
    pub trait Told: rt::MappingMacro {}

    pub mod replica {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `serve`, replicatedkv.tla:107
            Serve,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `clocks = [replica \in Replicas |-> 0]`, replicatedkv.tla:104
            pub clocks: rt::Function<i64, i64>,
            /// `waiting = [replica \in Replicas |-> <<>>]`, replicatedkv.tla:105
            pub waiting: rt::Function<i64, rt::Seq<First>>,
        }

        /// Archetype `Replica`, replicatedkv.tla:101
        pub struct Replica {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            network: rt::Resource<i64, Message>,
            others: rt::Resource<(), rt::Function<i64, Message>>,
            wish: rt::Resource<(), Command>,
            told: rt::Resource<i64, ToldRecord>,
            entries: rt::Resource<i64, rt::Function<rt::Str, rt::Str>>,
        }

        /// The resources and values that `Replica::new` takes.
        pub struct ReplicaParameters<
            Network,
            Others,
            WishResource,
            ToldResource,
            Entries,
        > {
            pub network: Network,
            pub others: Others,
            pub wish: WishResource,
            pub told: ToldResource,
            pub entries: Entries,
        }

        impl Replica {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: ReplicaParameters<
                    impl rt::Bound<i64, Message> + Link,
                    impl rt::Bound<(), rt::Function<i64, Message>> + Links,
                    impl rt::Bound<(), Command> + Wish,
                    impl rt::Bound<i64, ToldRecord> + Told,
                    impl rt::Bound<
                        i64,
                        rt::Function<rt::Str, rt::Str>,
                    > + rt::PlainVariable,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Serve,
                        clocks: rt::function(&constants.replicas()?, |replica| Ok(0))?,
                        waiting: rt::function(
                            &constants.replicas()?,
                            |replica| Ok(rt::Seq::<First>::new()),
                        )?,
                    },
                    network: rt::Resource::of("network", parameters.network),
                    others: rt::Resource::of("others", parameters.others),
                    wish: rt::Resource::of("wish", parameters.wish),
                    told: rt::Resource::of("told", parameters.told),
                    entries: rt::Resource::of("entries", parameters.entries),
                })
            }

            /// `serve`, replicatedkv.tla:107
            //   while (TRUE) {
            //     either {
            //       with (command = wish; time = clocks[self] + 1) {
            //         clocks[self] := time;
            //         waiting[self] := Append(waiting[self], [time |-> time, command |-> command]);
            //         others := [other \in Replicas \ {self} |->
            //                      [kind |-> Asked, from |-> self, time |-> time, command |-> command]];
            //       };
            //     } or {
            //       with (message = network[self]) {
            //         clocks[message.from] := message.time;
            //         if (message.kind = Asked) {
            //           waiting[message.from] := Append(waiting[message.from], [time |-> message.time, command |-> message.command]);
            //           clocks[self] := Max(clocks[self], message.time) + 1;
            //           others := [other \in Replicas \ {self} |-> [kind |-> Heard, from |-> self, time |-> clocks[self]]];
            //         };
            //       };
            //     } or {
            //       with (by \in Turn(waiting, clocks); first = Head(waiting[by]); command = first.command) {
            //         waiting[by] := Tail(waiting[by]);
            //         if (command.kind = Put) {
            //           entries[self] := (command.key :> command.value) @@ entries[self];
            //         };
            //         told[self] := [by |-> by, time |-> first.time, number |-> command.number,
            //                        value |-> Value(entries[self], command.key)];
            fn serve(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                match section.either(3) {
                    0 => {
                        let wish_read = self.wish.read(section, &())?;
                        let command = wish_read;
                        let time = rt::add(*self.state.clocks.at(&self.id)?, 1)?;
                        let value = time;
                        *self.state.clocks.at_mut(&self.id)? = value;
                        let value = rt::append(
                            self.state.waiting.at(&self.id)?,
                            &First {
                                time,
                                command: command.clone(),
                            },
                        );
                        *self.state.waiting.at_mut(&self.id)? = value;
                        let value = rt::function(
                            &rt::difference(
                                &self.constants.replicas()?,
                                &rt::Set::<i64>::from([self.id]),
                            ),
                            |other| Ok(Message::Asked {
                                from: self.id,
                                time,
                                command: command.clone(),
                            }),
                        )?;
                        self.others.write(section, &(), value)?;
                    }
                    1 => {
                        let network_read = self.network.read(section, &self.id)?;
                        let message = network_read;
                        let value = *message.time();
                        *self.state.clocks.at_mut(message.from())? = value;
                        if let Message::Asked {
                            command: message_command,
                            from: message_from,
                            time: message_time,
                            ..
                        } = &message {
                            let value = rt::append(
                                self.state.waiting.at(message_from)?,
                                &First {
                                    time: *message_time,
                                    command: message_command.clone(),
                                },
                            );
                            *self.state.waiting.at_mut(message_from)? = value;
                            let value = rt::add(
                                self
                                    .constants
                                    .max(*self.state.clocks.at(&self.id)?, *message_time),
                                1,
                            )?;
                            *self.state.clocks.at_mut(&self.id)? = value;
                            let value = rt::function(
                                &rt::difference(
                                    &self.constants.replicas()?,
                                    &rt::Set::<i64>::from([self.id]),
                                ),
                                |other| -> rt::Eval<Message> {
                                    Ok(Message::Heard {
                                        from: self.id,
                                        time: *self.state.clocks.at(&self.id)?,
                                    })
                                },
                            )?;
                            self.others.write(section, &(), value)?;
                        }
                    }
                    _ => {
                        let by = section
                            .pick(
                                &self
                                    .constants
                                    .turn(&self.state.waiting, &self.state.clocks)?,
                            )?;
                        let first = rt::head(self.state.waiting.at(&by)?)?;
                        let command = first.command.clone();
                        let value = rt::tail(self.state.waiting.at(&by)?)?;
                        *self.state.waiting.at_mut(&by)? = value;
                        if command.kind == CommandKind::Put {
                            let entries_read = self.entries.read(section, &self.id)?;
                            self.entries
                                .write(
                                    section,
                                    &self.id,
                                    rt::with_entry(
                                        command.key.clone(),
                                        command.value.clone(),
                                        entries_read.clone(),
                                    ),
                                )?;
                        }
                        let entries_read = self.entries.read(section, &self.id)?;
                        let value = ToldRecord {
                            by,
                            time: first.time,
                            number: command.number,
                            value: self.constants.value(&entries_read, &command.key),
                        };
                        self.told.write(section, &self.id, value)?;
                    }
                }
                Ok(Label::Serve)
            }
        }
        rt::archetype!(Replica(clocks, waiting) { Serve => serve }; refs(network, others, wish, told, entries));
        rt::builder!(Replica(i64), ReplicaParameters<Network, Others, WishResource, ToldResource, Entries> { network: Network, others: Others, wish: WishResource, told: ToldResource, entries: Entries } where Network: rt::Bound<i64, Message> + Link, Others: rt::Bound<(), rt::Function<i64, Message>> + Links, WishResource: rt::Bound<(), Command> + Wish, ToldResource: rt::Bound<i64, ToldRecord> + Told, Entries: rt::Bound<i64, rt::Function<rt::Str, rt::Str>> + rt::PlainVariable);
    }
    pub use replica::{Replica, ReplicaParameters};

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
                        &self.constants.replicas()?,
                        |replica| Ok(!variable.at(replica)?.is_empty()),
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
            section.assert(false, "FALSE", "replicatedkv.tla:64:14")?;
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
            section.assert(false, "FALSE", "replicatedkv.tla:71:14")?;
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
                &self.constants.replicas()?,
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
        type Read = Command;
        type Write = Command;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<Command> {
            let mut variable = self.variable.view(section)?.clone();
            section.wait_for(variable > 0)?;
            variable = rt::subtract(variable, 1)?;
            let result = Command {
                kind: if rt::modulo(variable, 2)? == 1 {
                    CommandKind::Put
                } else {
                    CommandKind::Get
                },
                key: rt::Str::literal("key"),
                value: rt::Str::literal("new"),
                number: variable,
            };
            *self.variable.get_mut(section) = variable;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: Command,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            section.assert(false, "FALSE", "replicatedkv.tla:87:14")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(WishOverWishes: Wish, i64);

    /// An in-memory resource that runs the mapping macro `Told` over the variable `told`.
    pub struct ToldOverTold {
        variable: rt::Shared<rt::Function<i64, rt::Seq<ToldRecord>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for ToldOverTold {
        type Index = i64;
        type Read = ToldRecord;
        type Write = ToldRecord;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
        ) -> rt::Step<ToldRecord> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "replicatedkv.tla:94:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: ToldRecord,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = rt::append(&variable, &value);
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(ToldOverTold: Told, rt::Function<i64, rt::Seq<ToldRecord>>);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `network = [to \in Replicas |-> [from \in Replicas |-> <<>>]]`, replicatedkv.tla:139
        pub network: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>>,
        /// `wishes = Commands`, replicatedkv.tla:140
        pub wishes: rt::Shared<i64>,
        /// `told = [replica \in Replicas |-> <<>>]`, replicatedkv.tla:141
        pub told: rt::Shared<rt::Function<i64, rt::Seq<ToldRecord>>>,
        /// `entries = [replica \in Replicas |-> NoEntries]`, replicatedkv.tla:142
        pub entries: rt::Shared<rt::Function<i64, rt::Function<rt::Str, rt::Str>>>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let network = rt::function(
                &constants.replicas()?,
                |to| -> rt::Eval<rt::Function<i64, rt::Seq<Message>>> {
                    rt::function(
                        &constants.replicas()?,
                        |from| Ok(rt::Seq::<Message>::new()),
                    )
                },
            )?;
            let wishes = constants.commands;
            let told = rt::function(
                &constants.replicas()?,
                |replica| Ok(rt::Seq::<ToldRecord>::new()),
            )?;
            let entries = rt::function(
                &constants.replicas()?,
                |replica| -> rt::Eval<rt::Function<rt::Str, rt::Str>> {
                    constants.no_entries()
                },
            )?;
            Ok(Self {
                network: rt::Shared::new(network),
                wishes: rt::Shared::new(wishes),
                told: rt::Shared::new(told),
                entries: rt::Shared::new(entries),
            })
        }

        /// Starts all processes that TLC checks. Fails if `Constants::check` or a process's `new` fails.
        pub fn spawn(
            &self,
            node: &mut impl rt::Spawn,
            constants: &::std::sync::Arc<Constants>,
        ) -> rt::Eval<()> {
            constants.check()?;
            for id in (&constants.replicas()?).iter().cloned() {
                let parameters = ReplicaParameters {
                    network: LinkOverNetwork::new(&self.network, constants),
                    others: LinksOverNetwork::new(&self.network, constants),
                    wish: WishOverWishes::new(&self.wishes, constants),
                    told: ToldOverTold::new(&self.told, constants),
                    entries: rt::Indexed::new(&self.entries),
                };
                node.spawn_fair(Replica::new(id, constants, parameters)?);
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
        pub told: rt::Function<i64, rt::Seq<ToldRecord>>,
        pub entries: rt::Function<i64, rt::Function<rt::Str, rt::Str>>,
    }
    rt::variables!(Variables, VariablesSnapshot { network, wishes, told, entries });
}

#[allow(unused_imports)]
pub use model::*;
