/// `Store`, generated from store.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0x8e8d_6197_529f_0a5b);

    /// `Put == "put"`, store.tla:15
    pub const PUT: rt::Str = rt::Str::literal("put");

    /// `Get == "get"`, store.tla:16
    pub const GET: rt::Str = rt::Str::literal("get");

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `Commands`, agreement.tla:10
        pub commands: rt::Set<Command>,
        /// `Places`, agreement.tla:11
        pub places: i64,
        /// `NumReplicas`, store.tla:10
        pub num_replicas: i64,
        /// `NumClients`, store.tla:10
        pub num_clients: i64,
        /// `Rounds`, store.tla:10
        pub rounds: i64,
    }

    impl Constants {
        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            Ok(())
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_replicas: i64) -> Self {
            Self {
                num_replicas,
                commands: rt::placeholder(),
                places: 3,
                num_clients: 2,
                rounds: 2,
            }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            Ok(())
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(MODEL_HASH, &(&self.num_replicas,))
        }

        /// `Clients == 1..NumClients`, store.tla:13
        pub fn clients(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_clients)
        }

        /// `Newest`, store.tla:40
        pub fn newest(&self, clients: &rt::Function<i64, Clients>) -> rt::Eval<i64> {
            let told = rt::big_union(
                &rt::map(
                    &self.clients()?,
                    |c| -> rt::Eval<rt::Set<i64>> {
                        Ok(
                            rt::Set::<
                                i64,
                            >::from([clients.at(c)?.version, clients.at(c)?.known]),
                        )
                    },
                )?,
            );
            rt::choose(
                &told,
                |newest| rt::for_all(&told, |version| Ok(*version <= *newest)),
            )
        }

        /// `CommandOf`, store.tla:34
        pub fn command_of(&self, client: i64, number: i64) -> rt::Eval<Command> {
            Ok(Command {
                client,
                number,
                op: if rt::modulo(number, 2)? == 1 { PUT.clone() } else { GET.clone() },
                key: rt::Str::literal("k"),
                value: rt::to_tla_string(&client),
            })
        }

        /// `Asked(said) == Commands`, agreement.tla:16
        pub fn asked(&self, said: &Said) -> rt::Set<Command> {
            self.commands.clone()
        }

        /// `NoEntries == [key \in {} |-> Missing]`, store.tla:21
        pub fn no_entries(&self) -> rt::Eval<rt::Function<rt::Str, Entry>> {
            rt::function(&rt::Set::<rt::Str>::new(), |key| Ok(self.missing()))
        }

        /// `Missing == [value |-> "", version |-> 0]`, store.tla:20
        pub fn missing(&self) -> Entry {
            Entry {
                value: rt::Str::literal(""),
                version: 0,
            }
        }

        /// `NoSessions == [client \in {} |-> [number |-> 0, outcome |-> Missing]]`, store.tla:30
        pub fn no_sessions(&self) -> rt::Eval<rt::Function<i64, Session>> {
            rt::function(
                &rt::Set::<i64>::new(),
                |client| Ok(Session {
                    number: 0,
                    outcome: self.missing(),
                }),
            )
        }

        /// `IsDone`, store.tla:31
        pub fn is_done(
            &self,
            sessions: &rt::Function<i64, Session>,
            command: &Command,
        ) -> rt::Eval<bool> {
            Ok(
                sessions.get(&command.client).is_some()
                    && sessions.at(&command.client)?.number >= command.number,
            )
        }

        /// `Outcome`, store.tla:25
        pub fn outcome(
            &self,
            entries: &rt::Function<rt::Str, Entry>,
            command: &Command,
        ) -> rt::Eval<Entry> {
            let before = self.lookup(entries, &command.key);
            Ok(
                if command.op == GET {
                    before
                } else {
                    Entry {
                        value: command.value.clone(),
                        version: rt::add(before.version, 1)?,
                    }
                },
            )
        }

        /// `Lookup(entries, key) == IF key \in DOMAIN entries THEN entries[key] ELSE Missing`, store.tla:22
        pub fn lookup(
            &self,
            entries: &rt::Function<rt::Str, Entry>,
            key: &rt::Str,
        ) -> Entry {
            match entries.get(key) {
                Some(tested) => tested.clone(),
                None => self.missing(),
            }
        }

        /// `Replicas == 1..NumReplicas`, store.tla:12
        pub fn replicas(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_replicas)
        }

        /// `Decided`, agreement.tla:20
        pub fn decided(&self, said: &Said) -> rt::Eval<rt::Set<Decision>> {
            rt::filter(
                &{
                    let set1 = rt::range(1, self.places)?;
                    let set2 = said.asked.clone();
                    rt::enumerable(&[set1.len(), set2.len()])?;
                    let mut all = Vec::new();
                    for item1 in set1.iter() {
                        for item2 in set2.iter() {
                            all.push(Decision {
                                place: *item1,
                                command: item2.clone(),
                            });
                        }
                    }
                    all.into_iter().collect::<rt::Set<Decision>>()
                },
                |decision| rt::for_all(
                    &said.decided,
                    |other| Ok(
                        !(other.place == decision.place)
                            || other.command == decision.command,
                    ),
                ),
            )
        }
    }
    rt::identity!(Constants);

    /// A record `[known, number, version, waits]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Clients {
        #[serde(deserialize_with = "rt::field_of::<Clients, _, _>")]
        pub known: i64,
        pub number: i64,
        pub version: i64,
        pub waits: bool,
    }
    rt::record!(
        Clients { known = "known", number = "number", version = "version", waits =
        "waits" }
    );

    /// A record `[command, place]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Decision {
        #[serde(deserialize_with = "rt::field_of::<Decision, _, _>")]
        pub command: Command,
        pub place: i64,
    }
    rt::record!(Decision { command = "command", place = "place" });

    /// A record `[client, key, number, op, value]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Command {
        #[serde(deserialize_with = "rt::field_of::<Command, _, _>")]
        pub client: i64,
        pub key: rt::Str,
        pub number: i64,
        pub op: rt::Str,
        pub value: rt::Str,
    }
    rt::record!(
        Command { client = "client", key = "key", number = "number", op = "op", value =
        "value" }
    );

    /// A record `[Asked, Decided]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Said {
        #[serde(deserialize_with = "rt::field_of::<Said, _, _>")]
        pub asked: rt::Set<Command>,
        pub decided: rt::Set<Decision>,
    }
    rt::record!(Said { asked = "Asked", decided = "Decided" });

    /// A record `[value, version]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Entry {
        #[serde(deserialize_with = "rt::field_of::<Entry, _, _>")]
        pub value: rt::Str,
        pub version: i64,
    }
    rt::record!(Entry { value = "value", version = "version" });

    /// A record `[number, outcome]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Session {
        #[serde(deserialize_with = "rt::field_of::<Session, _, _>")]
        pub number: i64,
        pub outcome: Entry,
    }
    rt::record!(Session { number = "number", outcome = "outcome" });

    /// A record `[client, number, outcome]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct AnswerRecord {
        #[serde(deserialize_with = "rt::field_of::<AnswerRecord, _, _>")]
        pub client: i64,
        pub number: i64,
        pub outcome: Entry,
    }
    rt::record!(
        AnswerRecord { client = "client", number = "number", outcome = "outcome" }
    );

    /// Mapping macro `Wish`, store.tla:47. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Wish`",
        label = "the parameter is mapped via `Wish`",
        note = "if the resource behaves like the macro, declare that with `impl Wish for …`"
    )]
    pub trait Wish: rt::MappingMacro {}

    /// Mapping macro `Answer`, store.tla:67. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Answer`",
        label = "the parameter is mapped via `Answer`",
        note = "if the resource behaves like the macro, declare that with `impl Answer for …`"
    )]
    pub trait Answer: rt::MappingMacro {}

    /// Mapping macro `Anytime`, store.tla:79. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Anytime`",
        label = "the parameter is mapped via `Anytime`",
        note = "if the resource behaves like the macro, declare that with `impl Anytime for …`"
    )]
    pub trait Anytime: rt::MappingMacro {}

    /// Marker trait for the receiving end of the seam `agreement`, store.tla:142
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not an end of this version of the seam `agreement`",
        label = "the parameter is mapped via `Decided` of the seam",
        note = "`mpcal_runtime::resource::seam` links two models only if both were compiled with the same seam module"
    )]
    pub trait Decided: rt::MappingMacro {}

    impl<S: rt::Data, H: rt::Data> Decided for rt::Hears<8984006494377739587u64, S, H> {}

    /// Marker trait for the sending end of the seam `agreement`, store.tla:142
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not an end of this version of the seam `agreement`",
        label = "the parameter is mapped via `Asked` of the seam",
        note = "`mpcal_runtime::resource::seam` links two models only if both were compiled with the same seam module"
    )]
    pub trait Asked: rt::MappingMacro {}

    impl<S: rt::Data> Asked for rt::Says<12429236614367680385u64, S> {}

    pub mod replica {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `serve`, store.tla:92
            Serve,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `applied = 0`, store.tla:90
            pub applied: i64,
            /// `entries = NoEntries`, store.tla:90
            pub entries: rt::Function<rt::Str, Entry>,
            /// `sessions = NoSessions`, store.tla:90
            pub sessions: rt::Function<i64, Session>,
        }

        /// Archetype `Replica`, store.tla:89
        pub struct Replica {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            wish: rt::Resource<(), Command>,
            answer: rt::Resource<(), AnswerRecord>,
            ask: rt::Resource<(), Command>,
            decided: rt::Resource<(), Decision>,
            crash: rt::Resource<(), bool>,
        }

        /// The resources and values that `Replica::new` takes.
        pub struct ReplicaParameters<
            WishResource,
            AnswerResource,
            Ask,
            DecidedResource,
            Crash,
        > {
            pub wish: WishResource,
            pub answer: AnswerResource,
            pub ask: Ask,
            pub decided: DecidedResource,
            pub crash: Crash,
        }

        impl Replica {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: ReplicaParameters<
                    impl rt::Bound<(), Command> + Wish,
                    impl rt::Bound<(), AnswerRecord> + Answer,
                    impl rt::Bound<(), Command> + Asked,
                    impl rt::Bound<(), Decision> + Decided,
                    impl rt::Bound<(), bool> + Anytime,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Serve,
                        applied: 0,
                        entries: constants.no_entries()?,
                        sessions: constants.no_sessions()?,
                    },
                    wish: rt::Resource::of("wish", parameters.wish),
                    answer: rt::Resource::of("answer", parameters.answer),
                    ask: rt::Resource::of("ask", parameters.ask),
                    decided: rt::Resource::of("decided", parameters.decided),
                    crash: rt::Resource::of("crash", parameters.crash),
                })
            }

            /// `serve`, store.tla:92
            //   while (TRUE) {
            //     either {
            //       with (command = wish) {
            //         ask := command;
            //       };
            //     } or {
            //       with (decision = decided) {
            //         if (decision.place = applied + 1) {
            //           applied := applied + 1;
            //           with (command = decision.command) {
            //             \* A command that was submitted twice may have been decided twice.
            //             if (~IsDone(sessions, command)) {
            //               with (outcome = Outcome(entries, command)) {
            //                 if (command.op = Put) {
            //                   entries := (command.key :> outcome) @@ entries;
            //                 };
            //                 sessions := (command.client :> [number |-> command.number, outcome |-> outcome]) @@ sessions;
            //               };
            //             };
            //             with (session = sessions[command.client]) {
            //               answer := [client |-> command.client, number |-> session.number, outcome |-> session.outcome];
            //             };
            //           };
            //         };
            //       };
            //     } or {
            //       await crash;
            //       applied := 0 || entries := NoEntries || sessions := NoSessions;
            fn serve(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                match section.either(3) {
                    0 => {
                        let wish_read = self.wish.read(section, &())?;
                        let command = wish_read;
                        self.ask.write(section, &(), command)?;
                    }
                    1 => {
                        let decided_read = self.decided.read(section, &())?;
                        let decision = decided_read;
                        if decision.place == rt::add(self.state.applied, 1)? {
                            self.state.applied = rt::add(self.state.applied, 1)?;
                            let command = decision.command.clone();
                            if !self.constants.is_done(&self.state.sessions, &command)? {
                                let outcome = self
                                    .constants
                                    .outcome(&self.state.entries, &command)?;
                                if command.op == PUT {
                                    self.state.entries = rt::with_entry(
                                        command.key.clone(),
                                        outcome.clone(),
                                        self.state.entries.clone(),
                                    );
                                }
                                self.state.sessions = rt::with_entry(
                                    command.client,
                                    Session {
                                        number: command.number,
                                        outcome: outcome.clone(),
                                    },
                                    self.state.sessions.clone(),
                                );
                            }
                            let session = self
                                .state
                                .sessions
                                .at(&command.client)?
                                .clone();
                            let value = AnswerRecord {
                                client: command.client,
                                number: session.number,
                                outcome: session.outcome.clone(),
                            };
                            self.answer.write(section, &(), value)?;
                        }
                    }
                    _ => {
                        let crash_read = self.crash.read(section, &())?;
                        section.wait_for(crash_read)?;
                        self.state.applied = 0;
                        self.state.entries = self.constants.no_entries()?;
                        self.state.sessions = self.constants.no_sessions()?;
                    }
                }
                Ok(Label::Serve)
            }
        }
        rt::archetype!(Replica(applied, entries, sessions) { Serve => serve }; refs(wish, answer, ask, decided, crash));
        rt::builder!(Replica(i64), ReplicaParameters<WishResource, AnswerResource, Ask, DecidedResource, Crash> { wish: WishResource, answer: AnswerResource, ask: Ask, decided: DecidedResource, crash: Crash } where WishResource: rt::Bound<(), Command> + Wish, AnswerResource: rt::Bound<(), AnswerRecord> + Answer, Ask: rt::Bound<(), Command> + Asked, DecidedResource: rt::Bound<(), Decision> + Decided, Crash: rt::Bound<(), bool> + Anytime);
    }
    pub use replica::{Replica, ReplicaParameters};

    pub mod consensus {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `speak`, agreement.tla:12
            Speak,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
        }

        /// Archetype `consensus`, store.tla:142
        pub struct Consensus {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            agreement: rt::Resource<(), Said>,
        }

        /// The resources and values that `Consensus::new` takes.
        pub struct ConsensusParameters<Agreement> {
            pub agreement: Agreement,
        }

        impl Consensus {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: ConsensusParameters<
                    impl rt::Bound<(), Said> + rt::PlainVariable,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State { label: Label::Speak },
                    agreement: rt::Resource::of("agreement", parameters.agreement),
                })
            }

            /// `speak`, agreement.tla:12
            // speak: while (TRUE) { with (word \in Decided(agreement) \ agreement.Decided) { agreement.Decided := agreement.Decided \cup {word}; }; };
            fn speak(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let agreement_read = self.agreement.read(section, &())?;
                let word = section
                    .pick(
                        &rt::difference(
                            &self.constants.decided(&agreement_read)?,
                            &agreement_read.decided,
                        ),
                    )?;
                self.agreement
                    .write(
                        section,
                        &(),
                        Said {
                            decided: rt::union(
                                &agreement_read.decided,
                                &rt::Set::<Decision>::from([word.clone()]),
                            ),
                            ..agreement_read.clone()
                        },
                    )?;
                Ok(Label::Speak)
            }
        }
        rt::archetype!(Consensus = "consensus" { Speak => speak }; refs(agreement));
        rt::builder!(Consensus(i64), ConsensusParameters<Agreement> { agreement: Agreement } where Agreement: rt::Bound<(), Said> + rt::PlainVariable);
    }
    pub use consensus::{Consensus, ConsensusParameters};

    /// An in-memory resource that runs the mapping macro `Wish` over the variable `clients`.
    pub struct WishOverClients {
        variable: rt::Shared<rt::Function<i64, Clients>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for WishOverClients {
        type Index = ();
        type Read = Command;
        type Write = Command;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<Command> {
            let mut variable = self.variable.view(section)?.clone();
            let mut result = None;
            match section.either(2) {
                0 => {
                    let client = section
                        .pick(
                            &rt::filter(
                                &self.constants.clients()?,
                                |c| Ok(
                                    !variable.at(c)?.waits
                                        && variable.at(c)?.number < self.constants.rounds,
                                ),
                            )?,
                        )?;
                    let new = Clients {
                        number: rt::add(variable.at(&client)?.number, 1)?,
                        waits: true,
                        version: 0,
                        known: self.constants.newest(&variable)?,
                    };
                    *variable.at_mut(&client)? = new;
                    result = Some(
                        self.constants.command_of(client, variable.at(&client)?.number)?,
                    );
                }
                _ => {
                    let client = section
                        .pick(
                            &rt::filter(
                                &self.constants.clients()?,
                                |c| Ok(variable.at(c)?.waits),
                            )?,
                        )?;
                    result = Some(
                        self.constants.command_of(client, variable.at(&client)?.number)?,
                    );
                }
            }
            *self.variable.get_mut(section) = variable;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: Command,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            section.assert(false, "FALSE", "store.tla:62:14")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(WishOverClients: Wish, rt::Function<i64, Clients>);

    /// An in-memory resource that runs the mapping macro `Answer` over the variable `clients`.
    pub struct AnswerOverClients {
        variable: rt::Shared<rt::Function<i64, Clients>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for AnswerOverClients {
        type Index = ();
        type Read = AnswerRecord;
        type Write = AnswerRecord;
        fn read(
            &mut self,
            section: &mut rt::Section,
            (): &(),
        ) -> rt::Step<AnswerRecord> {
            let variable = self.variable.view(section)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "store.tla:69:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: AnswerRecord,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            if variable.at(&value.client)?.waits
                && variable.at(&value.client)?.number == value.number
            {
                variable = {
                    let mut changed = variable.clone();
                    changed.at_mut(&value.client)?.waits = false;
                    changed.at_mut(&value.client)?.version = value.outcome.version;
                    changed
                };
            }
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(AnswerOverClients: Answer, rt::Function<i64, Clients>);

    /// An in-memory resource that runs the mapping macro `Asked` over the variable `agreement`.
    pub struct AskedOverAgreement {
        variable: rt::Shared<Said>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for AskedOverAgreement {
        type Index = ();
        type Read = Command;
        type Write = Command;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<Command> {
            let variable = self.variable.view(section)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "agreement.tla:7:19")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: Command,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            section
                .assert(
                    self.constants.asked(&variable).contains(&value),
                    "Asked",
                    "agreement.tla:16:1",
                )?;
            variable = Said {
                asked: rt::union(
                    &variable.asked,
                    &rt::Set::<Command>::from([value.clone()]),
                ),
                ..variable.clone()
            };
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(AskedOverAgreement: Asked, Said);

    /// An in-memory resource that runs the mapping macro `Decided` over the variable `agreement`.
    pub struct DecidedOverAgreement {
        variable: rt::Shared<Said>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for DecidedOverAgreement {
        type Index = ();
        type Read = Decision;
        type Write = Decision;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<Decision> {
            let variable = self.variable.view(section)?.clone();
            let word = section.pick(&variable.decided)?;
            Ok(word.clone())
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: Decision,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            section.assert(false, "Asked", "agreement.tla:16:1")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(DecidedOverAgreement: Decided, Said);

    /// An in-memory resource that runs the mapping macro `Anytime` over the variable `crashes`.
    pub struct AnytimeOverCrashes {
        variable: rt::Shared<bool>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for AnytimeOverCrashes {
        type Index = ();
        type Read = bool;
        type Write = bool;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<bool> {
            let variable = self.variable.view(section)?.clone();
            let result = variable;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: bool,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            section.assert(false, "FALSE", "store.tla:84:14")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(AnytimeOverCrashes: Anytime, bool);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `clients = [client \in Clients |-> [number |-> 0, waits |-> FALSE, version |-> 0, known |-> 0]]`, store.tla:126
        pub clients: rt::Shared<rt::Function<i64, Clients>>,
        /// `crashes = TRUE`, store.tla:127
        pub crashes: rt::Shared<bool>,
        /// `agreement = [Decided |-> {}, Asked |-> {}]`, store.tla:142
        pub agreement: rt::Shared<Said>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let clients = rt::function(
                &constants.clients()?,
                |client| Ok(Clients {
                    number: 0,
                    waits: false,
                    version: 0,
                    known: 0,
                }),
            )?;
            let crashes = true;
            let agreement = Said {
                decided: rt::Set::<Decision>::new(),
                asked: rt::Set::<Command>::new(),
            };
            Ok(Self {
                clients: rt::Shared::new(clients),
                crashes: rt::Shared::new(crashes),
                agreement: rt::Shared::new(agreement),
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
                    wish: WishOverClients::new(&self.clients, constants),
                    answer: AnswerOverClients::new(&self.clients, constants),
                    ask: AskedOverAgreement::new(&self.agreement, constants),
                    decided: DecidedOverAgreement::new(&self.agreement, constants),
                    crash: AnytimeOverCrashes::new(&self.crashes, constants),
                };
                node.spawn(Replica::new(id, constants, parameters)?);
            }
            let parameters = ConsensusParameters {
                agreement: self.agreement.clone(),
            };
            node.spawn(Consensus::new(0, constants, parameters)?);
            Ok(())
        }
    }

    /// A snapshot of the values of all fields of `Variables`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct VariablesSnapshot {
        pub clients: rt::Function<i64, Clients>,
        pub crashes: bool,
        pub agreement: Said,
    }
    rt::variables!(Variables, VariablesSnapshot { clients, crashes, agreement });
}

#[allow(unused_imports)]
pub use model::*;
