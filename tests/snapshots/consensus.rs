/// `Consensus`, generated from consensus.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0xd72e_ec72_c6a1_d344);

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `Commands`, agreement.tla:10
        pub commands: rt::Set<Command>,
        /// `Places`, agreement.tla:11
        pub places: i64,
        /// `NumServers`, consensus.tla:16
        pub num_servers: i64,
        /// `Terms`, consensus.tla:18
        pub terms: i64,
        /// `Heartbeats`, consensus.tla:18
        pub heartbeats: bool,
        /// `Crashes`, consensus.tla:18
        pub crashes: bool,
    }

    impl Constants {
        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            Ok(())
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_servers: i64) -> Self {
            Self {
                num_servers,
                commands: rt::placeholder(),
                places: 1,
                terms: 2,
                heartbeats: false,
                crashes: false,
            }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            Ok(())
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(MODEL_HASH, &(&self.num_servers,))
        }

        /// `Servers == 1..NumServers`, consensus.tla:20
        pub fn servers(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_servers)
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

        /// `IsQuorum(servers) == 2 * Cardinality(servers) > NumServers`, consensus.tla:28
        pub fn is_quorum(&self, servers: &rt::Set<i64>) -> rt::Eval<bool> {
            Ok(rt::multiply(2, rt::cardinality(servers))? > self.num_servers)
        }

        /// `Min(a, b) == IF a < b THEN a ELSE b`, consensus.tla:25
        pub fn min(&self, a: i64, b: i64) -> i64 {
            if a < b { a } else { b }
        }

        /// `Max(a, b) == IF a > b THEN a ELSE b`, consensus.tla:26
        pub fn max(&self, a: i64, b: i64) -> i64 {
            if a > b { a } else { b }
        }

        /// `ByQuorum`, consensus.tla:36
        pub fn by_quorum(&self, lengths: &rt::Function<i64, i64>) -> rt::Eval<i64> {
            rt::choose(
                &rt::map(
                    &self.servers()?,
                    |s| -> rt::Eval<i64> { Ok(*lengths.at(s)?) },
                )?,
                |n| Ok(
                    self
                        .is_quorum(
                            &rt::filter(&self.servers()?, |s| Ok(*lengths.at(s)? >= *n))?,
                        )?
                        && rt::for_all(
                            &self.servers()?,
                            |s| Ok(
                                !(*lengths.at(s)? > *n)
                                    || !self
                                        .is_quorum(
                                            &rt::filter(
                                                &self.servers()?,
                                                |other| Ok(*lengths.at(other)? >= *lengths.at(s)?),
                                            )?,
                                        )?,
                            ),
                        )?,
                ),
            )
        }

        /// `Leads(server, term, origin) == origin = term /\ term > 0 /\ Owner(term) = server`, consensus.tla:32
        pub fn leads(&self, server: i64, term: i64, origin: i64) -> rt::Eval<bool> {
            Ok(origin == term && term > 0 && self.owner(term)? == server)
        }

        /// `Owner(term) == 1 + ((term - 1) % NumServers)`, consensus.tla:31
        pub fn owner(&self, term: i64) -> rt::Eval<i64> {
            rt::add(1, rt::modulo(rt::subtract(term, 1)?, self.num_servers)?)
        }

        /// `NextTerm(term, server) == term + 1 + ((server - term - 1) % NumServers)`, consensus.tla:33
        pub fn next_term(&self, term: i64, server: i64) -> rt::Eval<i64> {
            rt::add(
                rt::add(term, 1)?,
                rt::modulo(
                    rt::subtract(rt::subtract(server, term)?, 1)?,
                    self.num_servers,
                )?,
            )
        }

        /// `Asked(said) == Commands`, agreement.tla:16
        pub fn asked(&self, said: &Said) -> rt::Set<Command> {
            self.commands.clone()
        }
    }
    rt::identity!(Constants);

    /// A record with several possible shapes, distinguished by the field `kind`.
    #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub enum InboxRead {
        /// `[from, kind, term]`
        Elect {
            #[serde(deserialize_with = "rt::field_of::<InboxRead, _, _>")]
            from: i64,
            term: i64,
        },
        /// `[command, from, kind, term]`
        Ask { command: Command, from: i64, term: i64 },
        /// `[decided, from, kind, term]`
        Beat { decided: i64, from: i64, term: i64 },
        /// `[again, from, kind, length, term]`
        Held { again: bool, from: i64, length: i64, term: i64 },
        /// `[from, kind, log, origin, term]`
        Promise { from: i64, log: rt::Seq<Command>, origin: i64, term: i64 },
        /// `[commands, decided, from, kind, start, term]`
        Copy {
            commands: rt::Seq<Command>,
            decided: i64,
            from: i64,
            start: i64,
            term: i64,
        },
    }

    impl InboxRead {
        rt::some_field!(again, again_mut, bool, "again", Held);
        rt::some_field!(command, command_mut, Command, "command", Ask);
        rt::some_field!(commands, commands_mut, rt::Seq < Command >, "commands", Copy);
        rt::some_field!(decided, decided_mut, i64, "decided", Beat | Copy);
        rt::field!(from, from_mut, i64, Elect | Ask | Beat | Held | Promise | Copy);
        /// Returns the tag field `kind`, which identifies the variant.
        #[must_use]
        pub fn kind(&self) -> InboxReadKind {
            match self {
                Self::Elect { .. } => InboxReadKind::Elect,
                Self::Ask { .. } => InboxReadKind::Ask,
                Self::Beat { .. } => InboxReadKind::Beat,
                Self::Held { .. } => InboxReadKind::Held,
                Self::Promise { .. } => InboxReadKind::Promise,
                Self::Copy { .. } => InboxReadKind::Copy,
            }
        }
        rt::some_field!(length, length_mut, i64, "length", Held);
        rt::some_field!(log, log_mut, rt::Seq < Command >, "log", Promise);
        rt::some_field!(origin, origin_mut, i64, "origin", Promise);
        rt::some_field!(start, start_mut, i64, "start", Copy);
        rt::field!(term, term_mut, i64, Elect | Ask | Beat | Held | Promise | Copy);
    }
    rt::shapes!(
        InboxRead { Elect { from = "from", term = "term" } with "kind" =
        InboxReadKind::Elect, Ask { command = "command", from = "from", term = "term" }
        with "kind" = InboxReadKind::Ask, Beat { decided = "decided", from = "from", term
        = "term" } with "kind" = InboxReadKind::Beat, Held { again = "again", from =
        "from", length = "length", term = "term" } with "kind" = InboxReadKind::Held,
        Promise { from = "from", log = "log", origin = "origin", term = "term" } with
        "kind" = InboxReadKind::Promise, Copy { commands = "commands", decided =
        "decided", from = "from", start = "start", term = "term" } with "kind" =
        InboxReadKind::Copy }
    );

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

    /// A record `[client, key, number, op, value]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct AnyTwo {
        #[serde(deserialize_with = "rt::field_of::<AnyTwo, _, _>")]
        pub client: i64,
        pub key: rt::Str,
        pub number: i64,
        pub op: rt::Str,
        pub value: rt::Str,
    }
    rt::record!(
        AnyTwo { client = "client", key = "key", number = "number", op = "op", value =
        "value" }
    );

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum InboxReadKind {
        /// `"ask"`
        Ask,
        /// `"beat"`
        Beat,
        /// `"copy"`
        Copy,
        /// `"elect"`
        Elect,
        /// `"held"`
        Held,
        /// `"promise"`
        Promise,
    }
    rt::tags!(
        InboxReadKind { Ask = "ask", Beat = "beat", Copy = "copy", Elect = "elect", Held
        = "held", Promise = "promise" }
    );

    /// Mapping macro `Inbox`, consensus.tla:44. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Inbox`",
        label = "the parameter is mapped via `Inbox`",
        note = "if the resource behaves like the macro, declare that with `impl Inbox for …`"
    )]
    pub trait Inbox: rt::MappingMacro {}

    /// Mapping macro `Post`, consensus.tla:54. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Post`",
        label = "the parameter is mapped via `Post`",
        note = "if the resource behaves like the macro, declare that with `impl Post for …`"
    )]
    pub trait Post: rt::MappingMacro {}

    /// Mapping macro `Anytime`, consensus.tla:64. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Anytime`",
        label = "the parameter is mapped via `Anytime`",
        note = "if the resource behaves like the macro, declare that with `impl Anytime for …`"
    )]
    pub trait Anytime: rt::MappingMacro {}

    /// Marker trait for the receiving end of the seam `agreement`, consensus.tla:235
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not an end of this version of the seam `agreement`",
        label = "the parameter is mapped via `Asked` of the seam",
        note = "`mpcal_runtime::resource::seam` links two models only if both were compiled with the same seam module"
    )]
    pub trait Asked: rt::MappingMacro {}

    impl<S: rt::Data, H: rt::Data> Asked for rt::Hears<12429236614367680385u64, S, H> {}

    /// Marker trait for the sending end of the seam `agreement`, consensus.tla:235
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not an end of this version of the seam `agreement`",
        label = "the parameter is mapped via `Decided` of the seam",
        note = "`mpcal_runtime::resource::seam` links two models only if both were compiled with the same seam module"
    )]
    pub trait Decided: rt::MappingMacro {}

    impl<S: rt::Data> Decided for rt::Says<8984006494377739587u64, S> {}

    pub mod server {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `serve`, consensus.tla:129
            Serve,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `promised = {}`, consensus.tla:122
            pub promised: rt::Set<i64>,
            /// `held = [s \in Servers |-> 0]`, consensus.tla:124
            pub held: rt::Function<i64, i64>,
            /// `length = 0`, consensus.tla:126
            pub length: i64,
            /// `told = 0`, consensus.tla:127
            pub told: i64,
        }

        /// Archetype `Server`, consensus.tla:108
        pub struct Server {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            inbox: rt::Resource<i64, InboxRead>,
            send: rt::Resource<(), rt::Function<i64, InboxRead>>,
            ask: rt::Resource<(), Command>,
            decided: rt::Resource<(), Decision>,
            election: rt::Resource<(), bool>,
            heartbeat: rt::Resource<(), bool>,
            crash: rt::Resource<(), bool>,
            term: rt::Resource<(), i64>,
            origin: rt::Resource<(), i64>,
            log: rt::Resource<(), rt::Seq<Command>>,
        }

        /// The resources and values that `Server::new` takes.
        pub struct ServerParameters<
            InboxResource,
            SendResource,
            Ask,
            DecidedResource,
            Election,
            Heartbeat,
            Crash,
            Term,
            Origin,
            Log,
        > {
            pub inbox: InboxResource,
            pub send: SendResource,
            pub ask: Ask,
            pub decided: DecidedResource,
            pub election: Election,
            pub heartbeat: Heartbeat,
            pub crash: Crash,
            pub term: Term,
            pub origin: Origin,
            pub log: Log,
        }

        impl Server {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: ServerParameters<
                    impl rt::Bound<i64, InboxRead> + Inbox,
                    impl rt::Bound<(), rt::Function<i64, InboxRead>> + Post,
                    impl rt::Bound<(), Command> + Asked,
                    impl rt::Bound<(), Decision> + Decided,
                    impl rt::Bound<(), bool> + Anytime,
                    impl rt::Bound<(), bool> + Anytime,
                    impl rt::Bound<(), bool> + Anytime,
                    impl rt::Bound<(), i64> + rt::PlainVariable,
                    impl rt::Bound<(), i64> + rt::PlainVariable,
                    impl rt::Bound<(), rt::Seq<Command>> + rt::PlainVariable,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Serve,
                        promised: rt::Set::<i64>::new(),
                        held: rt::function(&constants.servers()?, |s| Ok(0))?,
                        length: 0,
                        told: 0,
                    },
                    inbox: rt::Resource::of("inbox", parameters.inbox),
                    send: rt::Resource::of("send", parameters.send),
                    ask: rt::Resource::of("ask", parameters.ask),
                    decided: rt::Resource::of("decided", parameters.decided),
                    election: rt::Resource::of("election", parameters.election),
                    heartbeat: rt::Resource::of("heartbeat", parameters.heartbeat),
                    crash: rt::Resource::of("crash", parameters.crash),
                    term: rt::Resource::of("term", parameters.term),
                    origin: rt::Resource::of("origin", parameters.origin),
                    log: rt::Resource::of("log", parameters.log),
                })
            }

            /// `serve`, consensus.tla:129
            fn serve(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                match section
                    .either_enabled(
                        &[
                            true,
                            true,
                            true,
                            true,
                            self.state.told < self.state.length,
                            true,
                        ],
                    )
                {
                    0 => {
                        let inbox_read = self.inbox.read(section, &self.id)?;
                        let m = inbox_read;
                        let term_read = self.term.read(section, &())?;
                        if *m.term() > term_read {
                            self.term.write(section, &(), *m.term())?;
                            self.state.promised = rt::Set::<i64>::new();
                            if let InboxRead::Elect { from, .. } = &m {
                                let term_read_2 = self.term.read(section, &())?;
                                let origin_read = self.origin.read(section, &())?;
                                let log_read = self.log.read(section, &())?;
                                let value = rt::function(
                                    &rt::Set::<i64>::from([*from]),
                                    |s| Ok(InboxRead::Promise {
                                        from: self.id,
                                        term: term_read_2,
                                        origin: origin_read,
                                        log: log_read.clone(),
                                    }),
                                )?;
                                self.send.write(section, &(), value)?;
                            }
                        }
                        let term_read_2 = self.term.read(section, &())?;
                        if *m.term() == term_read_2 {
                            match &m {
                                InboxRead::Promise {
                                    from,
                                    log: m_log,
                                    origin: m_origin,
                                    ..
                                } => {
                                    if !self.state.promised.is_empty() {
                                        self.state.promised.insert(*from);
                                        let origin_read = self.origin.read(section, &())?;
                                        let log_read = self.log.read(section, &())?;
                                        if *m_origin > origin_read
                                            || (*m_origin == origin_read
                                                && rt::len(m_log) > rt::len(&log_read))
                                        {
                                            self.log.write(section, &(), m_log.clone())?;
                                            self.origin.write(section, &(), *m_origin)?;
                                        }
                                        if self.constants.is_quorum(&self.state.promised)? {
                                            self.state.promised = rt::Set::<i64>::new();
                                            let term_read_3 = self.term.read(section, &())?;
                                            self.origin.write(section, &(), term_read_3)?;
                                            self.state.held = rt::function(
                                                &self.constants.servers()?,
                                                |s| Ok(0),
                                            )?;
                                            let term_read_4 = self.term.read(section, &())?;
                                            let log_read_2 = self.log.read(section, &())?;
                                            let value = rt::function(
                                                &rt::difference(
                                                    &self.constants.servers()?,
                                                    &rt::Set::<i64>::from([self.id]),
                                                ),
                                                |s| -> rt::Eval<InboxRead> {
                                                    Ok(InboxRead::Copy {
                                                        from: self.id,
                                                        term: term_read_4,
                                                        start: *self.state.held.at(s)?,
                                                        commands: rt::sub_seq(
                                                            &log_read_2,
                                                            rt::add(*self.state.held.at(s)?, 1)?,
                                                            rt::len(&log_read_2),
                                                        )?,
                                                        decided: self.state.length,
                                                    })
                                                },
                                            )?;
                                            self.send.write(section, &(), value)?;
                                        }
                                    }
                                }
                                InboxRead::Copy {
                                    commands,
                                    decided: m_decided,
                                    from,
                                    start,
                                    ..
                                } => {
                                    let origin_read = self.origin.read(section, &())?;
                                    let log_read = self.log.read(section, &())?;
                                    if origin_read < term_read_2
                                        || rt::add(*start, rt::len(commands))? > rt::len(&log_read)
                                    {
                                        let value = rt::concat(
                                            rt::sub_seq(&log_read, 1, *start)?,
                                            commands,
                                        );
                                        self.log.write(section, &(), value)?;
                                        let term_read_3 = self.term.read(section, &())?;
                                        self.origin.write(section, &(), term_read_3)?;
                                    }
                                    self.election.write(section, &(), true)?;
                                    let origin_read_2 = self.origin.read(section, &())?;
                                    let term_read_3 = self.term.read(section, &())?;
                                    if origin_read_2 == term_read_3 {
                                        let log_read_2 = self.log.read(section, &())?;
                                        self.state.length = self
                                            .constants
                                            .max(
                                                self.state.length,
                                                self.constants.min(*m_decided, rt::len(&log_read_2)),
                                            );
                                    }
                                    let log_read_2 = self.log.read(section, &())?;
                                    let value = rt::function(
                                        &rt::Set::<i64>::from([*from]),
                                        |s| Ok(InboxRead::Held {
                                            from: self.id,
                                            term: term_read_3,
                                            again: false,
                                            length: if origin_read_2 == term_read_3 {
                                                rt::len(&log_read_2)
                                            } else {
                                                0
                                            },
                                        }),
                                    )?;
                                    self.send.write(section, &(), value)?;
                                }
                                InboxRead::Beat { decided: m_decided, from, .. } => {
                                    self.election.write(section, &(), true)?;
                                    let origin_read = self.origin.read(section, &())?;
                                    let term_read_3 = self.term.read(section, &())?;
                                    if origin_read == term_read_3 {
                                        let log_read = self.log.read(section, &())?;
                                        self.state.length = self
                                            .constants
                                            .max(
                                                self.state.length,
                                                self.constants.min(*m_decided, rt::len(&log_read)),
                                            );
                                    }
                                    let log_read = self.log.read(section, &())?;
                                    let value = rt::function(
                                        &rt::Set::<i64>::from([*from]),
                                        |s| Ok(InboxRead::Held {
                                            from: self.id,
                                            term: term_read_3,
                                            again: true,
                                            length: if origin_read == term_read_3 {
                                                rt::len(&log_read)
                                            } else {
                                                0
                                            },
                                        }),
                                    )?;
                                    self.send.write(section, &(), value)?;
                                }
                                InboxRead::Held { again, from, length: m_length, .. } => {
                                    if *m_length > *self.state.held.at(from)? || *again {
                                        let value = self
                                            .constants
                                            .max(*self.state.held.at(from)?, *m_length);
                                        *self.state.held.at_mut(from)? = value;
                                        let log_read = self.log.read(section, &())?;
                                        self.state.length = self
                                            .constants
                                            .max(
                                                self.state.length,
                                                self
                                                    .constants
                                                    .by_quorum(
                                                        &{
                                                            let mut changed = self.state.held.clone();
                                                            *changed.at_mut(&self.id)? = rt::len(&log_read);
                                                            changed
                                                        },
                                                    )?,
                                            );
                                        if *self.state.held.at(from)? < rt::len(&log_read) {
                                            let value = rt::function(
                                                &rt::Set::<i64>::from([*from]),
                                                |s| -> rt::Eval<InboxRead> {
                                                    Ok(InboxRead::Copy {
                                                        from: self.id,
                                                        term: term_read_2,
                                                        start: *self.state.held.at(s)?,
                                                        commands: rt::sub_seq(
                                                            &log_read,
                                                            rt::add(*self.state.held.at(s)?, 1)?,
                                                            rt::len(&log_read),
                                                        )?,
                                                        decided: self.state.length,
                                                    })
                                                },
                                            )?;
                                            self.send.write(section, &(), value)?;
                                        }
                                    }
                                }
                                InboxRead::Ask { command: m_command, .. } => {
                                    let log_read = self.log.read(section, &())?;
                                    let up_to_date = rt::filter(
                                        &rt::difference(
                                            &self.constants.servers()?,
                                            &rt::Set::<i64>::from([self.id]),
                                        ),
                                        |s| Ok(*self.state.held.at(s)? == rt::len(&log_read)),
                                    )?;
                                    self.log
                                        .write(section, &(), rt::append(&log_read, m_command))?;
                                    let term_read_3 = self.term.read(section, &())?;
                                    let log_read_2 = self.log.read(section, &())?;
                                    let value = rt::function(
                                        &up_to_date,
                                        |s| -> rt::Eval<InboxRead> {
                                            Ok(InboxRead::Copy {
                                                from: self.id,
                                                term: term_read_3,
                                                start: *self.state.held.at(s)?,
                                                commands: rt::sub_seq(
                                                    &log_read_2,
                                                    rt::add(*self.state.held.at(s)?, 1)?,
                                                    rt::len(&log_read_2),
                                                )?,
                                                decided: self.state.length,
                                            })
                                        },
                                    )?;
                                    self.send.write(section, &(), value)?;
                                }
                                _ => {}
                            }
                        }
                    }
                    1 => {
                        let term_read = self.term.read(section, &())?;
                        let origin_read = self.origin.read(section, &())?;
                        let condition = !self
                            .constants
                            .leads(self.id, term_read, origin_read)?;
                        section.wait_for(condition)?;
                        let election_read = self.election.read(section, &())?;
                        section.wait_for(election_read)?;
                        self.election.write(section, &(), true)?;
                        let term_read_2 = self.term.read(section, &())?;
                        let value = self.constants.next_term(term_read_2, self.id)?;
                        self.term.write(section, &(), value)?;
                        self.state.promised = rt::Set::<i64>::new();
                        self.state.promised = rt::Set::<i64>::from([self.id]);
                        let term_read_3 = self.term.read(section, &())?;
                        let value = rt::function(
                            &rt::difference(
                                &self.constants.servers()?,
                                &rt::Set::<i64>::from([self.id]),
                            ),
                            |s| Ok(InboxRead::Elect {
                                from: self.id,
                                term: term_read_3,
                            }),
                        )?;
                        self.send.write(section, &(), value)?;
                    }
                    2 => {
                        let term_read = self.term.read(section, &())?;
                        let origin_read = self.origin.read(section, &())?;
                        section.wait_for(term_read > 0 && origin_read == term_read)?;
                        let ask_read = self.ask.read(section, &())?;
                        let command = ask_read;
                        if self.constants.owner(term_read)? == self.id {
                            let log_read = self.log.read(section, &())?;
                            let up_to_date = rt::filter(
                                &rt::difference(
                                    &self.constants.servers()?,
                                    &rt::Set::<i64>::from([self.id]),
                                ),
                                |s| Ok(*self.state.held.at(s)? == rt::len(&log_read)),
                            )?;
                            self.log
                                .write(section, &(), rt::append(&log_read, &command))?;
                            let term_read_2 = self.term.read(section, &())?;
                            let log_read_2 = self.log.read(section, &())?;
                            let value = rt::function(
                                &up_to_date,
                                |s| -> rt::Eval<InboxRead> {
                                    Ok(InboxRead::Copy {
                                        from: self.id,
                                        term: term_read_2,
                                        start: *self.state.held.at(s)?,
                                        commands: rt::sub_seq(
                                            &log_read_2,
                                            rt::add(*self.state.held.at(s)?, 1)?,
                                            rt::len(&log_read_2),
                                        )?,
                                        decided: self.state.length,
                                    })
                                },
                            )?;
                            self.send.write(section, &(), value)?;
                        } else {
                            let value = rt::function(
                                &rt::Set::<i64>::from([self.constants.owner(term_read)?]),
                                |s| Ok(InboxRead::Ask {
                                    from: self.id,
                                    term: term_read,
                                    command: command.clone(),
                                }),
                            )?;
                            self.send.write(section, &(), value)?;
                        }
                    }
                    3 => {
                        let term_read = self.term.read(section, &())?;
                        let origin_read = self.origin.read(section, &())?;
                        let condition = self
                            .constants
                            .leads(self.id, term_read, origin_read)?;
                        section.wait_for(condition)?;
                        let heartbeat_read = self.heartbeat.read(section, &())?;
                        section.wait_for(heartbeat_read)?;
                        let value = rt::function(
                            &rt::difference(
                                &self.constants.servers()?,
                                &rt::Set::<i64>::from([self.id]),
                            ),
                            |s| Ok(InboxRead::Beat {
                                from: self.id,
                                term: term_read,
                                decided: self.state.length,
                            }),
                        )?;
                        self.send.write(section, &(), value)?;
                    }
                    4 => {
                        section.wait_for(self.state.told < self.state.length)?;
                        self.state.told = rt::add(self.state.told, 1)?;
                        let log_read = self.log.read(section, &())?;
                        let value = Decision {
                            place: self.state.told,
                            command: log_read.at(self.state.told)?.clone(),
                        };
                        self.decided.write(section, &(), value)?;
                    }
                    _ => {
                        let crash_read = self.crash.read(section, &())?;
                        section.wait_for(crash_read)?;
                        self.state.promised = rt::Set::<i64>::new();
                        self.state.length = 0;
                        self.state.told = 0;
                        self.state.held = rt::function(
                            &self.constants.servers()?,
                            |s| Ok(0),
                        )?;
                    }
                }
                Ok(Label::Serve)
            }
        }
        rt::archetype!(
            Server(promised, held, length, told) { Serve => serve }; refs(inbox, send,
            ask, decided, election, heartbeat, crash, term, origin, log)
        );
        rt::builder!(Server(i64), ServerParameters<InboxResource, SendResource, Ask, DecidedResource, Election, Heartbeat, Crash, Term, Origin, Log> { inbox: InboxResource, send: SendResource, ask: Ask, decided: DecidedResource, election: Election, heartbeat: Heartbeat, crash: Crash, term: Term, origin: Origin, log: Log } where InboxResource: rt::Bound<i64, InboxRead> + Inbox, SendResource: rt::Bound<(), rt::Function<i64, InboxRead>> + Post, Ask: rt::Bound<(), Command> + Asked, DecidedResource: rt::Bound<(), Decision> + Decided, Election: rt::Bound<(), bool> + Anytime, Heartbeat: rt::Bound<(), bool> + Anytime, Crash: rt::Bound<(), bool> + Anytime, Term: rt::Bound<(), i64> + rt::PlainVariable, Origin: rt::Bound<(), i64> + rt::PlainVariable, Log: rt::Bound<(), rt::Seq<Command>> + rt::PlainVariable);
    }
    pub use server::{Server, ServerParameters};

    pub mod store {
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

        /// Archetype `store`, consensus.tla:235
        pub struct Store {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            agreement: rt::Resource<(), Said>,
        }

        /// The resources and values that `Store::new` takes.
        pub struct StoreParameters<Agreement> {
            pub agreement: Agreement,
        }

        impl Store {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: StoreParameters<impl rt::Bound<(), Said> + rt::PlainVariable>,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State { label: Label::Speak },
                    agreement: rt::Resource::of("agreement", parameters.agreement),
                })
            }

            /// `speak`, agreement.tla:12
            // speak: while (TRUE) { with (word \in Asked(agreement) \ agreement.Asked) { agreement.Asked := agreement.Asked \cup {word}; }; };
            fn speak(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let agreement_read = self.agreement.read(section, &())?;
                let word = section
                    .pick(
                        &rt::difference(
                            &self.constants.asked(&agreement_read),
                            &agreement_read.asked,
                        ),
                    )?;
                self.agreement
                    .write(
                        section,
                        &(),
                        Said {
                            asked: rt::union(
                                &agreement_read.asked,
                                &rt::Set::<Command>::from([word.clone()]),
                            ),
                            ..agreement_read.clone()
                        },
                    )?;
                Ok(Label::Speak)
            }
        }
        rt::archetype!(Store = "store" { Speak => speak }; refs(agreement));
        rt::builder!(Store(i64), StoreParameters<Agreement> { agreement: Agreement } where Agreement: rt::Bound<(), Said> + rt::PlainVariable);
    }
    pub use store::{Store, StoreParameters};

    /// An in-memory resource that runs the mapping macro `Inbox` over the variable `network`.
    pub struct InboxOverNetwork {
        variable: rt::Shared<rt::Function<i64, rt::Set<InboxRead>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for InboxOverNetwork {
        type Index = i64;
        type Read = InboxRead;
        type Write = InboxRead;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
        ) -> rt::Step<InboxRead> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let message = section.pick(&variable)?;
            Ok(message.clone())
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: InboxRead,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            section.assert(false, "FALSE", "consensus.tla:49:14")?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(InboxOverNetwork: Inbox, rt::Function<i64, rt::Set<InboxRead>>);

    /// An in-memory resource that runs the mapping macro `Post` over the variable `network`.
    pub struct PostOverNetwork {
        variable: rt::Shared<rt::Function<i64, rt::Set<InboxRead>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for PostOverNetwork {
        type Index = ();
        type Read = rt::Function<i64, InboxRead>;
        type Write = rt::Function<i64, InboxRead>;
        fn read(
            &mut self,
            section: &mut rt::Section,
            (): &(),
        ) -> rt::Step<rt::Function<i64, InboxRead>> {
            let variable = self.variable.view(section)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "consensus.tla:56:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: rt::Function<i64, InboxRead>,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            variable = rt::function(
                &self.constants.servers()?,
                |to| -> rt::Eval<rt::Set<InboxRead>> {
                    Ok(
                        if value.get(to).is_some() {
                            rt::union(
                                variable.at(to)?,
                                &rt::Set::<InboxRead>::from([value.at(to)?.clone()]),
                            )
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
    rt::over_variable!(PostOverNetwork: Post, rt::Function<i64, rt::Set<InboxRead>>);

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
            let word = section.pick(&variable.asked)?;
            Ok(word.clone())
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: Command,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            section.assert(false, "Decided", "agreement.tla:20:1")?;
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
            let mut result = None;
            section.assert(false, "FALSE", "agreement.tla:7:19")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: Decision,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            section
                .assert(
                    self.constants.decided(&variable)?.contains(&value),
                    "Decided",
                    "agreement.tla:20:1",
                )?;
            variable = Said {
                decided: rt::union(
                    &variable.decided,
                    &rt::Set::<Decision>::from([value.clone()]),
                ),
                ..variable.clone()
            };
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(DecidedOverAgreement: Decided, Said);

    /// An in-memory resource that runs the mapping macro `Anytime` over the variable `timeouts`.
    pub struct AnytimeOverTimeouts {
        variable: rt::Shared<bool>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for AnytimeOverTimeouts {
        type Index = ();
        type Read = bool;
        type Write = bool;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<bool> {
            let variable = self.variable.view(section)?.clone();
            section.wait_for(variable)?;
            let result = true;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: bool,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(AnytimeOverTimeouts: Anytime, bool);

    /// An in-memory resource that runs the mapping macro `Anytime` over the variable `heartbeats`.
    pub struct AnytimeOverHeartbeats {
        variable: rt::Shared<bool>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for AnytimeOverHeartbeats {
        type Index = ();
        type Read = bool;
        type Write = bool;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<bool> {
            let variable = self.variable.view(section)?.clone();
            section.wait_for(variable)?;
            let result = true;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: bool,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(AnytimeOverHeartbeats: Anytime, bool);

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
            section.wait_for(variable)?;
            let result = true;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: bool,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(AnytimeOverCrashes: Anytime, bool);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `network = [server \in Servers |-> {}]`, consensus.tla:210
        pub network: rt::Shared<rt::Function<i64, rt::Set<InboxRead>>>,
        /// `timeouts = TRUE`, consensus.tla:211
        pub timeouts: rt::Shared<bool>,
        /// `heartbeats = Heartbeats`, consensus.tla:212
        pub heartbeats: rt::Shared<bool>,
        /// `crashes = Crashes`, consensus.tla:213
        pub crashes: rt::Shared<bool>,
        /// `agreement = [Asked |-> {}, Decided |-> {}]`, consensus.tla:235
        pub agreement: rt::Shared<Said>,
        /// `term` of `server`, consensus.tla:215
        pub term: rt::OwnVariable<i64, i64>,
        /// `origin` of `server`, consensus.tla:215
        pub origin: rt::OwnVariable<i64, i64>,
        /// `log` of `server`, consensus.tla:215
        pub log: rt::OwnVariable<i64, rt::Seq<Command>>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let network = rt::function(
                &constants.servers()?,
                |server| Ok(rt::Set::<InboxRead>::new()),
            )?;
            let timeouts = true;
            let heartbeats = constants.heartbeats;
            let crashes = constants.crashes;
            let agreement = Said {
                asked: rt::Set::<Command>::new(),
                decided: rt::Set::<Decision>::new(),
            };
            let term = rt::OwnVariable::new(&constants.servers()?, |id: i64| Ok(0))?;
            let origin = rt::OwnVariable::new(&constants.servers()?, |id: i64| Ok(0))?;
            let log = rt::OwnVariable::new(
                &constants.servers()?,
                |id: i64| Ok(rt::Seq::<Command>::new()),
            )?;
            Ok(Self {
                network: rt::Shared::new(network),
                timeouts: rt::Shared::new(timeouts),
                heartbeats: rt::Shared::new(heartbeats),
                crashes: rt::Shared::new(crashes),
                agreement: rt::Shared::new(agreement),
                term,
                origin,
                log,
            })
        }

        /// Starts all processes that TLC checks. Fails if `Constants::check` or a process's `new` fails.
        pub fn spawn(
            &self,
            node: &mut impl rt::Spawn,
            constants: &::std::sync::Arc<Constants>,
        ) -> rt::Eval<()> {
            constants.check()?;
            for id in (&constants.servers()?).iter().cloned() {
                let parameters = ServerParameters {
                    inbox: InboxOverNetwork::new(&self.network, constants),
                    send: PostOverNetwork::new(&self.network, constants),
                    ask: AskedOverAgreement::new(&self.agreement, constants),
                    decided: DecidedOverAgreement::new(&self.agreement, constants),
                    election: AnytimeOverTimeouts::new(&self.timeouts, constants),
                    heartbeat: AnytimeOverHeartbeats::new(&self.heartbeats, constants),
                    crash: AnytimeOverCrashes::new(&self.crashes, constants),
                    term: self.term.of(&id)?,
                    origin: self.origin.of(&id)?,
                    log: self.log.of(&id)?,
                };
                node.spawn(Server::new(id, constants, parameters)?);
            }
            let parameters = StoreParameters {
                agreement: self.agreement.clone(),
            };
            node.spawn(Store::new(0, constants, parameters)?);
            Ok(())
        }
    }

    /// A snapshot of the values of all fields of `Variables`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct VariablesSnapshot {
        pub network: rt::Function<i64, rt::Set<InboxRead>>,
        pub timeouts: bool,
        pub heartbeats: bool,
        pub crashes: bool,
        pub agreement: Said,
        pub term: rt::Function<i64, i64>,
        pub origin: rt::Function<i64, i64>,
        pub log: rt::Function<i64, rt::Seq<Command>>,
    }
    rt::variables!(
        Variables, VariablesSnapshot { network, timeouts, heartbeats, crashes, agreement;
        term, origin, log }
    );
}

#[allow(unused_imports)]
pub use model::*;
