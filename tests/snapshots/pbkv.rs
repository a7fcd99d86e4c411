/// `PrimaryBackup`, generated from pbkv.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0x4568_e32f_ff50_9c64);

    /// `Witness == 0`, pbkv.tla:25
    pub const WITNESS: i64 = 0;

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `NumClients`, pbkv.tla:17
        pub num_clients: i64,
        /// `Together`, pbkv.tla:18
        pub together: i64,
        /// `Keys`, pbkv.tla:21
        pub keys: rt::Set<rt::Str>,
        /// `Commands`, pbkv.tla:21
        pub commands: i64,
        /// `Doubts`, pbkv.tla:21
        pub doubts: i64,
        /// `Delays`, pbkv.tla:21
        pub delays: i64,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked() -> Self {
            Self {
                num_clients: 1,
                together: 2,
                keys: rt::Set::from([rt::Str::literal("key")]),
                commands: 3,
                doubts: 1,
                delays: 1,
            }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_clients > 0 && self.together > 0,
                "ASSUME NumClients > 0 /\\ Together > 0 (pbkv.tla:23:8)",
            )
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_clients: i64) -> Self {
            Self {
                num_clients,
                together: 2,
                keys: rt::Set::from([rt::Str::literal("key")]),
                commands: 3,
                doubts: 1,
                delays: 1,
            }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            rt::assume(self.num_clients > 0, "ASSUME NumClients > 0 (pbkv.tla:23:8)")
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(MODEL_HASH, &(&self.num_clients,))
        }

        /// `Servers == {1, 2}`, pbkv.tla:26
        pub fn servers(&self) -> rt::Set<i64> {
            rt::Set::<i64>::from([1, 2])
        }

        /// `Clients == 3..(2 + NumClients)`, pbkv.tla:27
        pub fn clients(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(3, rt::add(2, self.num_clients)?)
        }

        /// `NoEntries == [key \in {} |-> Missing]`, pbkv.tla:68
        pub fn no_entries(&self) -> rt::Eval<rt::Function<rt::Str, Entry>> {
            rt::function(&rt::Set::<rt::Str>::new(), |key| Ok(self.missing()))
        }

        /// `Missing == [value |-> "", version |-> 0]`, pbkv.tla:48
        pub fn missing(&self) -> Entry {
            Entry {
                value: rt::Str::literal(""),
                version: 0,
            }
        }

        /// `Unanswered == [client \in Clients |-> [number |-> 0, value |-> "", version |-> 0]]`, pbkv.tla:70
        pub fn unanswered(&self) -> rt::Eval<rt::Function<i64, Reply>> {
            rt::function(
                &self.clients()?,
                |client| Ok(Reply {
                    number: 0,
                    value: rt::Str::literal(""),
                    version: 0,
                }),
            )
        }

        /// `NoAnswers == [client \in {} |-> [number |-> 0, value |-> "", version |-> 0]]`, pbkv.tla:69
        pub fn no_answers(&self) -> rt::Eval<rt::Function<i64, Reply>> {
            rt::function(
                &rt::Set::<i64>::new(),
                |client| Ok(Reply {
                    number: 0,
                    value: rt::Str::literal(""),
                    version: 0,
                }),
            )
        }

        /// `After`, pbkv.tla:64
        pub fn after(&self, kept: &Kept, requests: &rt::Seq<Request>) -> rt::Eval<Kept> {
            let _descent = rt::descend("After")?;
            Ok(
                if requests.is_empty() {
                    kept.clone()
                } else {
                    self.after(
                        &{
                            let kept_2 = kept;
                            let request = &rt::head(requests)?;
                            let result_2 = rt::lazy(|| -> rt::Eval<Entry> {
                                self.result(&kept.entries, &rt::head(requests)?)
                            });
                            if request.number <= kept_2.answers.at(&request.from)?.number
                            {
                                kept_2.clone()
                            } else {
                                Kept {
                                    entries: if request.kind == RequestKind::Put {
                                        rt::with_entry(
                                            request.key.clone(),
                                            result_2.clone()?,
                                            kept_2.entries.clone(),
                                        )
                                    } else {
                                        kept_2.entries.clone()
                                    },
                                    answers: {
                                        let mut changed_2 = kept_2.answers.clone();
                                        *changed_2.at_mut(&request.from)? = Reply {
                                            number: request.number,
                                            value: rt::needed(&result_2)?.value.clone(),
                                            version: rt::needed(&result_2)?.version,
                                        };
                                        changed_2
                                    },
                                }
                            }
                        },
                        &rt::tail(requests)?,
                    )?
                },
            )
        }

        /// `Result`, pbkv.tla:51
        pub fn result(
            &self,
            entries: &rt::Function<rt::Str, Entry>,
            request: &Request,
        ) -> rt::Eval<Entry> {
            let old = match entries.get(&request.key) {
                Some(tested) => tested.clone(),
                None => self.missing(),
            };
            Ok(
                if request.kind == RequestKind::Put {
                    Entry {
                        value: request.value.clone(),
                        version: rt::add(old.version, 1)?,
                    }
                } else {
                    old
                },
            )
        }

        /// `Other(server) == 3 - server`, pbkv.tla:28
        pub fn other(&self, server: i64) -> rt::Eval<i64> {
            rt::subtract(3, server)
        }
    }
    rt::identity!(Constants);

    /// A record with several possible shapes, distinguished by the field `kind`.
    #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub enum Message {
        /// `[epoch, from, kind]`
        Ask {
            #[serde(deserialize_with = "rt::field_of::<Message, _, _>")]
            epoch: i64,
            from: i64,
        },
        /// `[epoch, from, kind]`
        Copied { epoch: i64, from: i64 },
        /// `[epoch, from, kind]`
        Granted { epoch: i64, from: i64 },
        /// `[answers, entries, epoch, from, kind]`
        Copy {
            answers: rt::Function<i64, Reply>,
            entries: rt::Function<rt::Str, Entry>,
            epoch: i64,
            from: i64,
        },
    }

    impl Message {
        rt::some_field!(
            answers, answers_mut, rt::Function < i64, Reply >, "answers", Copy
        );
        rt::some_field!(
            entries, entries_mut, rt::Function < rt::Str, Entry >, "entries", Copy
        );
        rt::field!(epoch, epoch_mut, i64, Ask | Copied | Granted | Copy);
        rt::field!(from, from_mut, i64, Ask | Copied | Granted | Copy);
        /// Returns the tag field `kind`, which identifies the variant.
        #[must_use]
        pub fn kind(&self) -> MessageKind {
            match self {
                Self::Ask { .. } => MessageKind::Ask,
                Self::Copied { .. } => MessageKind::Copied,
                Self::Granted { .. } => MessageKind::Granted,
                Self::Copy { .. } => MessageKind::Copy,
            }
        }
    }
    rt::shapes!(
        Message { Ask { epoch = "epoch", from = "from" } with "kind" = MessageKind::Ask,
        Copied { epoch = "epoch", from = "from" } with "kind" = MessageKind::Copied,
        Granted { epoch = "epoch", from = "from" } with "kind" = MessageKind::Granted,
        Copy { answers = "answers", entries = "entries", epoch = "epoch", from = "from" }
        with "kind" = MessageKind::Copy }
    );

    /// A record `[number, value, version]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Reply {
        #[serde(deserialize_with = "rt::field_of::<Reply, _, _>")]
        pub number: i64,
        pub value: rt::Str,
        pub version: i64,
    }
    rt::record!(Reply { number = "number", value = "value", version = "version" });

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

    /// A record `[from, key, kind, number, value]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Request {
        #[serde(deserialize_with = "rt::field_of::<Request, _, _>")]
        pub from: i64,
        pub key: rt::Str,
        pub kind: RequestKind,
        pub number: i64,
        pub value: rt::Str,
    }
    rt::record!(
        Request { from = "from", key = "key", kind = "kind", number = "number", value =
        "value" }
    );

    /// A record `[isRight, known, made, puts, told, wishes]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Users {
        #[serde(deserialize_with = "rt::field_of::<Users, _, _>")]
        pub is_right: bool,
        pub known: rt::Function<i64, rt::Function<rt::Str, i64>>,
        pub made: rt::Set<(rt::Str, i64)>,
        pub puts: rt::Function<rt::Str, i64>,
        pub told: rt::Function<rt::Str, i64>,
        pub wishes: i64,
    }
    rt::record!(
        Users { is_right = "isRight", known = "known", made = "made", puts = "puts", told
        = "told", wishes = "wishes" }
    );

    /// A record `[answers, entries]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Kept {
        #[serde(deserialize_with = "rt::field_of::<Kept, _, _>")]
        pub answers: rt::Function<i64, Reply>,
        pub entries: rt::Function<rt::Str, Entry>,
    }
    rt::record!(Kept { answers = "answers", entries = "entries" });

    /// A record `[key, kind, number, value]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Command {
        #[serde(deserialize_with = "rt::field_of::<Command, _, _>")]
        pub key: rt::Str,
        pub kind: RequestKind,
        pub number: i64,
        pub value: rt::Str,
    }
    rt::record!(
        Command { key = "key", kind = "kind", number = "number", value = "value" }
    );

    /// A record `[key, kind, value, version]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct ToldRecord {
        #[serde(deserialize_with = "rt::field_of::<ToldRecord, _, _>")]
        pub key: rt::Str,
        pub kind: RequestKind,
        pub value: rt::Str,
        pub version: i64,
    }
    rt::record!(
        ToldRecord { key = "key", kind = "kind", value = "value", version = "version" }
    );

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum MessageKind {
        /// `"ask"`
        Ask,
        /// `"copied"`
        Copied,
        /// `"copy"`
        Copy,
        /// `"granted"`
        Granted,
    }
    rt::tags!(
        MessageKind { Ask = "ask", Copied = "copied", Copy = "copy", Granted = "granted"
        }
    );

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum RequestKind {
        /// `"get"`
        Get,
        /// `"put"`
        Put,
    }
    rt::tags!(RequestKind { Get = "get", Put = "put" });

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum Role {
        /// `"alone"`
        Alone,
        /// `"backup"`
        Backup,
        /// `"primary"`
        Primary,
    }
    rt::tags!(Role { Alone = "alone", Backup = "backup", Primary = "primary" });

    /// Mapping macro `DurableLink`, pbkv.tla:76. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `DurableLink`",
        label = "the parameter is mapped via `DurableLink`",
        note = "if the resource behaves like the macro, declare that with `impl DurableLink for …`"
    )]
    pub trait DurableLink: rt::MappingMacro {}

    /// Mapping macro `Requests`, pbkv.tla:92. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Requests`",
        label = "the parameter is mapped via `Requests`",
        note = "if the resource behaves like the macro, declare that with `impl Requests for …`"
    )]
    pub trait Requests: rt::MappingMacro {}

    /// Mapping macro `Answers`, pbkv.tla:104. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Answers`",
        label = "the parameter is mapped via `Answers`",
        note = "if the resource behaves like the macro, declare that with `impl Answers for …`"
    )]
    pub trait Answers: rt::MappingMacro {}

    /// Mapping macro `Answer`, pbkv.tla:114. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Answer`",
        label = "the parameter is mapped via `Answer`",
        note = "if the resource behaves like the macro, declare that with `impl Answer for …`"
    )]
    pub trait Answer: rt::MappingMacro {}

    /// Mapping macro `Detector`, pbkv.tla:126. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Detector`",
        label = "the parameter is mapped via `Detector`",
        note = "if the resource behaves like the macro, declare that with `impl Detector for …`"
    )]
    pub trait Detector: rt::MappingMacro {}

    /// Mapping macro `Wish`, pbkv.tla:142. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Wish`",
        label = "the parameter is mapped via `Wish`",
        note = "if the resource behaves like the macro, declare that with `impl Wish for …`"
    )]
    pub trait Wish: rt::MappingMacro {}

    /// Mapping macro `Told`, pbkv.tla:158. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Told`",
        label = "the parameter is mapped via `Told`",
        note = "if the resource behaves like the macro, declare that with `impl Told for …`"
    )]
    pub trait Told: rt::MappingMacro {}

    /// Mapping macro `Late`, pbkv.tla:177. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Late`",
        label = "the parameter is mapped via `Late`",
        note = "if the resource behaves like the macro, declare that with `impl Late for …`"
    )]
    pub trait Late: rt::MappingMacro {}

    pub mod server {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `serve`, pbkv.tla:209
            Serve,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `role = IF self = 1 THEN Primary ELSE Backup`, pbkv.tla:201
            pub role: Role,
            /// `epoch = 1`, pbkv.tla:202
            pub epoch: i64,
            /// `waits = FALSE`, pbkv.tla:204
            pub waits: bool,
            /// `owed = NoAnswers`, pbkv.tla:205
            pub owed: rt::Function<i64, Reply>,
            /// `asked = FALSE`, pbkv.tla:207
            pub asked: bool,
        }

        /// Archetype `Server`, pbkv.tla:188
        pub struct Server {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            network: rt::Resource<i64, Message>,
            requests: rt::Resource<i64, rt::Seq<Request>, Request>,
            answer: rt::Resource<(), rt::Function<i64, Reply>>,
            dead: rt::Resource<i64, bool>,
            entries: rt::Resource<i64, rt::Function<rt::Str, Entry>>,
            answers: rt::Resource<i64, rt::Function<i64, Reply>>,
        }

        /// The resources and values that `Server::new` takes.
        pub struct ServerParameters<
            Network,
            RequestsResource,
            AnswerResource,
            Dead,
            Entries,
            AnswersResource,
        > {
            pub network: Network,
            pub requests: RequestsResource,
            pub answer: AnswerResource,
            pub dead: Dead,
            pub entries: Entries,
            pub answers: AnswersResource,
        }

        impl Server {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: ServerParameters<
                    impl rt::Bound<i64, Message> + DurableLink,
                    impl rt::Bound<i64, rt::Seq<Request>, Request> + Requests,
                    impl rt::Bound<(), rt::Function<i64, Reply>> + Answers,
                    impl rt::Bound<i64, bool> + Detector,
                    impl rt::Bound<
                        i64,
                        rt::Function<rt::Str, Entry>,
                    > + rt::PlainVariable,
                    impl rt::Bound<i64, rt::Function<i64, Reply>> + rt::PlainVariable,
                >,
            ) -> rt::Eval<Self> {
                let role = if id == 1 { Role::Primary } else { Role::Backup };
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Serve,
                        role,
                        epoch: 1,
                        waits: false,
                        owed: constants.no_answers()?,
                        asked: false,
                    },
                    network: rt::Resource::of("network", parameters.network),
                    requests: rt::Resource::of("requests", parameters.requests),
                    answer: rt::Resource::of("answer", parameters.answer),
                    dead: rt::Resource::of("dead", parameters.dead),
                    entries: rt::Resource::of("entries", parameters.entries),
                    answers: rt::Resource::of("answers", parameters.answers),
                })
            }

            /// `serve`, pbkv.tla:209
            fn serve(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                match section
                    .either_enabled(
                        &[
                            self.state.role != Role::Backup,
                            true,
                            self.state.role != Role::Alone,
                            self.state.role == Role::Alone,
                        ],
                    )
                {
                    0 => {
                        let condition = self.state.role != Role::Backup
                            && !self.state.waits;
                        section.wait_for(condition)?;
                        let requests_read = self.requests.read(section, &self.id)?;
                        let wanted = requests_read;
                        let entries_read = self.entries.read(section, &self.id)?;
                        let answers_read = self.answers.read(section, &self.id)?;
                        let after = self
                            .constants
                            .after(
                                &Kept {
                                    entries: entries_read,
                                    answers: answers_read,
                                },
                                &wanted,
                            )?;
                        let changed: rt::Eval<rt::Set<rt::Str>> = rt::deferred(|| Ok(
                            rt::intersection(
                                &rt::map(
                                    &rt::seq_domain(&wanted),
                                    |i| -> rt::Eval<rt::Str> { Ok(wanted.at(*i)?.key.clone()) },
                                )?,
                                &rt::domain(&after.entries),
                            ),
                        ));
                        let told: rt::Eval<rt::Function<i64, Reply>> = rt::deferred(|| rt::function(
                            &rt::map(
                                &rt::seq_domain(&wanted),
                                |i| -> rt::Eval<i64> { Ok(wanted.at(*i)?.from) },
                            )?,
                            |client| -> rt::Eval<Reply> {
                                Ok(after.answers.at(client)?.clone())
                            },
                        ));
                        self.entries.write(section, &self.id, after.entries.clone())?;
                        self.answers.write(section, &self.id, after.answers.clone())?;
                        if self.state.role == Role::Alone {
                            let value = told.clone()?;
                            self.answer.write(section, &(), value)?;
                        } else {
                            self.state.waits = true;
                            self.state.owed = told.clone()?;
                            let value = Message::Copy {
                                from: self.id,
                                epoch: self.state.epoch,
                                entries: rt::function(
                                    rt::needed(&changed)?,
                                    |key| -> rt::Eval<Entry> {
                                        Ok(after.entries.at(key)?.clone())
                                    },
                                )?,
                                answers: told.clone()?,
                            };
                            self.network
                                .write(section, &self.constants.other(self.id)?, value)?;
                        }
                    }
                    1 => {
                        let network_read = self.network.read(section, &self.id)?;
                        let message = network_read;
                        if let Message::Copy {
                            answers: message_answers,
                            entries: message_entries,
                            epoch: message_epoch,
                            from: message_from,
                            ..
                        } = &message {
                            if *message_epoch > self.state.epoch {
                                self.state.role = Role::Backup;
                                self.state.epoch = *message_epoch;
                                self.state.waits = false;
                                self.state.asked = false;
                                self.entries
                                    .write(section, &self.id, message_entries.clone())?;
                                self.answers
                                    .write(section, &self.id, message_answers.clone())?;
                                let value = Message::Copied {
                                    from: self.id,
                                    epoch: self.state.epoch,
                                };
                                self.network.write(section, message_from, value)?;
                            } else if self.state.role == Role::Backup {
                                let entries_read = self.entries.read(section, &self.id)?;
                                self.entries
                                    .write(
                                        section,
                                        &self.id,
                                        rt::merge(message_entries, &entries_read),
                                    )?;
                                let answers_read = self.answers.read(section, &self.id)?;
                                self.answers
                                    .write(
                                        section,
                                        &self.id,
                                        rt::merge(message_answers, &answers_read),
                                    )?;
                                let value = Message::Copied {
                                    from: self.id,
                                    epoch: self.state.epoch,
                                };
                                self.network.write(section, message_from, value)?;
                            }
                        } else {
                            if *message.epoch() == self.state.epoch
                                && self.state.role != Role::Alone
                            {
                                if let Message::Granted { .. } = &message {
                                    self.state.role = Role::Alone;
                                }
                                if self.state.waits {
                                    self.state.waits = false;
                                    self.answer.write(section, &(), self.state.owed.clone())?;
                                }
                            }
                        }
                    }
                    2 => {
                        let condition = self.state.role != Role::Alone
                            && !self.state.asked;
                        section.wait_for(condition)?;
                        let dead_read = self
                            .dead
                            .read(section, &self.constants.other(self.id)?)?;
                        section.wait_for(dead_read)?;
                        self.state.asked = true;
                        let value = Message::Ask {
                            from: self.id,
                            epoch: self.state.epoch,
                        };
                        self.network.write(section, &WITNESS, value)?;
                    }
                    _ => {
                        section.wait_for(self.state.role == Role::Alone)?;
                        let dead_read = self
                            .dead
                            .read(section, &self.constants.other(self.id)?)?;
                        section.wait_for(!dead_read)?;
                        self.state.role = Role::Primary;
                        self.state.epoch = rt::add(self.state.epoch, 1)?;
                        self.state.asked = false;
                        self.state.waits = true;
                        self.state.owed = self.constants.no_answers()?;
                        let entries_read = self.entries.read(section, &self.id)?;
                        let answers_read = self.answers.read(section, &self.id)?;
                        let value = Message::Copy {
                            from: self.id,
                            epoch: self.state.epoch,
                            entries: entries_read,
                            answers: answers_read,
                        };
                        self.network
                            .write(section, &self.constants.other(self.id)?, value)?;
                    }
                }
                Ok(Label::Serve)
            }
        }
        rt::archetype!(
            Server(role, epoch, waits, owed, asked) { Serve => serve }; refs(network,
            requests, answer, dead, entries, answers)
        );
        rt::builder!(Server(i64), ServerParameters<Network, RequestsResource, AnswerResource, Dead, Entries, AnswersResource> { network: Network, requests: RequestsResource, answer: AnswerResource, dead: Dead, entries: Entries, answers: AnswersResource } where Network: rt::Bound<i64, Message> + DurableLink, RequestsResource: rt::Bound<i64, rt::Seq<Request>, Request> + Requests, AnswerResource: rt::Bound<(), rt::Function<i64, Reply>> + Answers, Dead: rt::Bound<i64, bool> + Detector, Entries: rt::Bound<i64, rt::Function<rt::Str, Entry>> + rt::PlainVariable, AnswersResource: rt::Bound<i64, rt::Function<i64, Reply>> + rt::PlainVariable);
    }
    pub use server::{Server, ServerParameters};

    pub mod judge {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `judge`, pbkv.tla:281
            Judge,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `judged = 0`, pbkv.tla:279
            pub judged: i64,
        }

        /// Archetype `Judge`, pbkv.tla:278
        pub struct Judge {
            id: i64,
            state: State,
            network: rt::Resource<i64, Message>,
        }

        /// The resources and values that `Judge::new` takes.
        pub struct JudgeParameters<Network> {
            pub network: Network,
        }

        impl Judge {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: JudgeParameters<impl rt::Bound<i64, Message> + DurableLink>,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    state: State {
                        label: Label::Judge,
                        judged: 0,
                    },
                    network: rt::Resource::of("network", parameters.network),
                })
            }

            /// `judge`, pbkv.tla:281
            //   while (TRUE) {
            //     with (message = network[self]) {
            //       if (message.epoch > judged) {
            //         judged := message.epoch;
            //         network[message.from] := [kind |-> Granted, from |-> self, epoch |-> judged];
            fn judge(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let network_read = self.network.read(section, &self.id)?;
                let message = network_read;
                if *message.epoch() > self.state.judged {
                    self.state.judged = *message.epoch();
                    let value = Message::Granted {
                        from: self.id,
                        epoch: self.state.judged,
                    };
                    self.network.write(section, message.from(), value)?;
                }
                Ok(Label::Judge)
            }
        }
        rt::archetype!(Judge(judged) { Judge => judge }; refs(network));
        rt::builder!(Judge(i64), JudgeParameters<Network> { network: Network } where Network: rt::Bound<i64, Message> + DurableLink);
    }
    pub use judge::{Judge, JudgeParameters};

    pub mod client {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `think`, pbkv.tla:295
            Think,
            /// `ask`, pbkv.tla:299
            Ask,
            /// `hear`, pbkv.tla:306
            Hear,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `command`, pbkv.tla:293
            pub command: rt::Slot<Command>,
            /// `server = 1`, pbkv.tla:293
            pub server: i64,
        }

        /// Archetype `Client`, pbkv.tla:292
        pub struct Client {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            requests: rt::Resource<i64, rt::Seq<Request>, Request>,
            answers: rt::Resource<i64, Reply>,
            wish: rt::Resource<(), Command>,
            told: rt::Resource<(), ToldRecord>,
            late: rt::Resource<(), bool>,
        }

        /// The resources and values that `Client::new` takes.
        pub struct ClientParameters<
            RequestsResource,
            AnswersResource,
            WishResource,
            ToldResource,
            LateResource,
        > {
            pub requests: RequestsResource,
            pub answers: AnswersResource,
            pub wish: WishResource,
            pub told: ToldResource,
            pub late: LateResource,
        }

        impl Client {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: ClientParameters<
                    impl rt::Bound<i64, rt::Seq<Request>, Request> + Requests,
                    impl rt::Bound<i64, Reply> + Answer,
                    impl rt::Bound<(), Command> + Wish,
                    impl rt::Bound<(), ToldRecord> + Told,
                    impl rt::Bound<(), bool> + Late,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Think,
                        command: rt::Slot::Uninit,
                        server: 1,
                    },
                    requests: rt::Resource::of("requests", parameters.requests),
                    answers: rt::Resource::of("answers", parameters.answers),
                    wish: rt::Resource::of("wish", parameters.wish),
                    told: rt::Resource::of("told", parameters.told),
                    late: rt::Resource::of("late", parameters.late),
                })
            }

            /// `think`, pbkv.tla:295
            //   while (TRUE) {
            //     command := wish;
            fn think(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let wish_read = self.wish.read(section, &())?;
                self.state.command = rt::Slot::Value(wish_read);
                Ok(Label::Ask)
            }

            /// `ask`, pbkv.tla:299
            //   requests[server] := [
            //     from |-> self, number |-> command.number,
            //     kind |-> command.kind, key |-> command.key, value |-> command.value
            //   ];
            //   late := TRUE;
            fn ask(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let command = self.state.command.get()?;
                let value = Request {
                    from: self.id,
                    number: command.number,
                    kind: command.kind,
                    key: command.key.clone(),
                    value: command.value.clone(),
                };
                self.requests.write(section, &self.state.server, value)?;
                self.late.write(section, &(), true)?;
                Ok(Label::Hear)
            }

            /// `hear`, pbkv.tla:306
            //   either {
            //     with (answer = answers[self]) {
            //       if (answer.number = command.number) {
            //         told := [
            //           kind |-> command.kind, key |-> command.key, value |-> answer.value, version |-> answer.version
            //         ];
            //       } else {
            //         goto hear;
            //       };
            //     };
            //   } or {
            //     await late;
            //     server := Other(server);
            fn hear(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let command = self.state.command.get()?;
                match section.either(2) {
                    0 => {
                        let answers_read = self.answers.read(section, &self.id)?;
                        let answer = answers_read;
                        if answer.number == command.number {
                            let value = ToldRecord {
                                kind: command.kind,
                                key: command.key.clone(),
                                value: answer.value.clone(),
                                version: answer.version,
                            };
                            self.told.write(section, &(), value)?;
                            Ok(Label::Think)
                        } else {
                            Ok(Label::Hear)
                        }
                    }
                    _ => {
                        let late_read = self.late.read(section, &())?;
                        section.wait_for(late_read)?;
                        self.state.server = self.constants.other(self.state.server)?;
                        Ok(Label::Ask)
                    }
                }
            }
        }
        rt::archetype!(
            Client(command, server) { Think => think, Ask => ask, Hear => hear };
            refs(requests, answers, wish, told, late)
        );
        rt::builder!(Client(i64), ClientParameters<RequestsResource, AnswersResource, WishResource, ToldResource, LateResource> { requests: RequestsResource, answers: AnswersResource, wish: WishResource, told: ToldResource, late: LateResource } where RequestsResource: rt::Bound<i64, rt::Seq<Request>, Request> + Requests, AnswersResource: rt::Bound<i64, Reply> + Answer, WishResource: rt::Bound<(), Command> + Wish, ToldResource: rt::Bound<(), ToldRecord> + Told, LateResource: rt::Bound<(), bool> + Late);
    }
    pub use client::{Client, ClientParameters};

    /// An in-memory resource that runs the mapping macro `DurableLink` over the variable `network`.
    pub struct DurableLinkOverNetwork {
        variable: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for DurableLinkOverNetwork {
        type Index = i64;
        type Read = Message;
        type Write = Message;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<Message> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            let from = section
                .pick(
                    &rt::filter(
                        &rt::domain(&variable),
                        |process| Ok(!variable.at(process)?.is_empty()),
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
                let mut changed_2 = variable.clone();
                *changed_2.at_mut(value.from())? = rt::append(
                    changed_2.at(value.from())?,
                    &value,
                );
                changed_2
            };
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(DurableLinkOverNetwork: DurableLink, rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>);

    /// An in-memory resource that runs the mapping macro `Requests` over the variable `requests`.
    pub struct RequestsOverRequests {
        variable: rt::Shared<rt::Function<i64, rt::Set<Request>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for RequestsOverRequests {
        type Index = i64;
        type Read = rt::Seq<Request>;
        type Write = Request;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
        ) -> rt::Step<rt::Seq<Request>> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let count = section.pick(&rt::range(1, self.constants.together)?)?;
            let some = section
                .pick(
                    &rt::convert::<
                        rt::Set<rt::Function<i64, Request>>,
                        rt::Set<rt::Seq<Request>>,
                    >(&rt::function_set(&rt::range(1, count)?, &variable)?)?,
                )?;
            Ok(some.clone())
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: Request,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = rt::union(&variable, &rt::Set::<Request>::from([value.clone()]));
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(RequestsOverRequests: Requests, rt::Function<i64, rt::Set<Request>>);

    /// An in-memory resource that runs the mapping macro `Answers` over the variable `answers`.
    pub struct AnswersOverAnswers {
        variable: rt::Shared<rt::Function<i64, rt::Set<Reply>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for AnswersOverAnswers {
        type Index = ();
        type Read = rt::Function<i64, Reply>;
        type Write = rt::Function<i64, Reply>;
        fn read(
            &mut self,
            section: &mut rt::Section,
            (): &(),
        ) -> rt::Step<rt::Function<i64, Reply>> {
            let variable = self.variable.view(section)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "pbkv.tla:106:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: rt::Function<i64, Reply>,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            variable = rt::function(
                &self.constants.clients()?,
                |client| -> rt::Eval<rt::Set<Reply>> {
                    Ok(
                        if value.get(client).is_some() {
                            rt::union(
                                variable.at(client)?,
                                &rt::Set::<Reply>::from([value.at(client)?.clone()]),
                            )
                        } else {
                            variable.at(client)?.clone()
                        },
                    )
                },
            )?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(AnswersOverAnswers: Answers, rt::Function<i64, rt::Set<Reply>>);

    /// An in-memory resource that runs the mapping macro `Detector` over the variable `doubts`.
    pub struct DetectorOverDoubts {
        variable: rt::Shared<rt::Function<i64, i64>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for DetectorOverDoubts {
        type Index = i64;
        type Read = bool;
        type Write = bool;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<bool> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            let mut result = None;
            match section.either(2) {
                0 => {
                    result = Some(false);
                }
                _ => {
                    section.wait_for(variable > 0)?;
                    variable = rt::subtract(variable, 1)?;
                    result = Some(true);
                }
            }
            *self.variable.get_mut(section).at_mut(index)? = variable;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: bool,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            section.assert(false, "FALSE", "pbkv.tla:137:14")?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(DetectorOverDoubts: Detector, rt::Function<i64, i64>);

    /// An in-memory resource that runs the mapping macro `Answer` over the variable `answers`.
    pub struct AnswerOverAnswers {
        variable: rt::Shared<rt::Function<i64, rt::Set<Reply>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for AnswerOverAnswers {
        type Index = i64;
        type Read = Reply;
        type Write = Reply;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<Reply> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let answer = section.pick(&variable)?;
            Ok(answer.clone())
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: Reply,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            section.assert(false, "FALSE", "pbkv.tla:121:14")?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(AnswerOverAnswers: Answer, rt::Function<i64, rt::Set<Reply>>);

    /// An in-memory resource that runs the mapping macro `Wish` over the variable `users`.
    pub struct WishOverUsers {
        variable: rt::Shared<Users>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for WishOverUsers {
        type Index = ();
        type Read = Command;
        type Write = Command;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<Command> {
            let process_2 = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            section.wait_for(variable.wishes > 0)?;
            let kind = section
                .pick(
                    &rt::Set::<RequestKind>::from([RequestKind::Get, RequestKind::Put]),
                )?;
            let key = section.pick(&self.constants.keys)?;
            variable = {
                let mut changed_2 = variable.clone();
                changed_2.wishes = rt::subtract(changed_2.wishes, 1)?;
                let old_2 = changed_2.puts.at(&key)?.clone();
                *changed_2.puts.at_mut(&key)? = if kind == RequestKind::Put {
                    rt::add(old_2, 1)?
                } else {
                    old_2
                };
                *changed_2.known.at_mut(&process_2)? = variable.told.clone();
                changed_2
            };
            let result = Command {
                kind,
                key: key.clone(),
                value: rt::Str::literal("new"),
                number: rt::subtract(self.constants.commands, variable.wishes)?,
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
            let process_2 = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            section.assert(false, "FALSE", "pbkv.tla:153:14")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(WishOverUsers: Wish, Users);

    /// An in-memory resource that runs the mapping macro `Told` over the variable `users`.
    pub struct ToldOverUsers {
        variable: rt::Shared<Users>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for ToldOverUsers {
        type Index = ();
        type Read = ToldRecord;
        type Write = ToldRecord;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<ToldRecord> {
            let process_2 = <i64 as rt::Data>::from_value(section.process())?;
            let variable = self.variable.view(section)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "pbkv.tla:160:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: ToldRecord,
        ) -> rt::Step<()> {
            let process_2 = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            let key = value.key.clone();
            let version = value.version;
            let is_put = value.kind == RequestKind::Put;
            variable = {
                let mut changed_2 = variable.clone();
                changed_2.is_right = changed_2.is_right
                    && version
                        >= rt::add(
                            *variable.known.at(&process_2)?.at(&key)?,
                            if is_put { 1 } else { 0 },
                        )? && version <= *variable.puts.at(&key)?
                    && !(is_put && variable.made.contains(&(key.clone(), version)));
                *changed_2.known.at_mut(&process_2)? = rt::function(
                    &self.constants.keys,
                    |known| Ok(0),
                )?;
                let old_2 = changed_2.told.at(&key)?.clone();
                *changed_2.told.at_mut(&key)? = if version > old_2 {
                    version
                } else {
                    old_2
                };
                changed_2.made = if is_put {
                    rt::union(
                        &changed_2.made,
                        &rt::Set::<(rt::Str, i64)>::from([(key.clone(), version)]),
                    )
                } else {
                    changed_2.made.clone()
                };
                changed_2
            };
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(ToldOverUsers: Told, Users);

    /// An in-memory resource that runs the mapping macro `Late` over the variable `delays`.
    pub struct LateOverDelays {
        variable: rt::Shared<i64>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for LateOverDelays {
        type Index = ();
        type Read = bool;
        type Write = bool;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<bool> {
            let mut variable = self.variable.view(section)?.clone();
            section.wait_for(variable > 0)?;
            variable = rt::subtract(variable, 1)?;
            let result = true;
            *self.variable.get_mut(section) = variable;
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
    rt::over_variable!(LateOverDelays: Late, i64);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `network = [to \in {Witness} \cup Servers |-> [from \in {Witness} \cup Servers |-> <<>>]]`, pbkv.tla:326
        pub network: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>>,
        /// `requests = [server \in Servers |-> {}]`, pbkv.tla:327
        pub requests: rt::Shared<rt::Function<i64, rt::Set<Request>>>,
        /// `answers = [client \in Clients |-> {}]`, pbkv.tla:328
        pub answers: rt::Shared<rt::Function<i64, rt::Set<Reply>>>,
        /// `entries = [server \in Servers |-> NoEntries]`, pbkv.tla:329
        pub entries: rt::Shared<rt::Function<i64, rt::Function<rt::Str, Entry>>>,
        /// `answered = [server \in Servers |-> Unanswered]`, pbkv.tla:330
        pub answered: rt::Shared<rt::Function<i64, rt::Function<i64, Reply>>>,
        /// `doubts = [server \in Servers |-> Doubts]`, pbkv.tla:331
        pub doubts: rt::Shared<rt::Function<i64, i64>>,
        /// `users`, pbkv.tla:332
        pub users: rt::Shared<Users>,
        /// `delays = Delays`, pbkv.tla:336
        pub delays: rt::Shared<i64>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let network = rt::function(
                &rt::union(&rt::Set::<i64>::from([WITNESS]), &constants.servers()),
                |to| -> rt::Eval<rt::Function<i64, rt::Seq<Message>>> {
                    rt::function(
                        &rt::union(
                            &rt::Set::<i64>::from([WITNESS]),
                            &constants.servers(),
                        ),
                        |from| Ok(rt::Seq::<Message>::new()),
                    )
                },
            )?;
            let requests = rt::function(
                &constants.servers(),
                |server| Ok(rt::Set::<Request>::new()),
            )?;
            let answers = rt::function(
                &constants.clients()?,
                |client| Ok(rt::Set::<Reply>::new()),
            )?;
            let entries = rt::function(
                &constants.servers(),
                |server| -> rt::Eval<rt::Function<rt::Str, Entry>> {
                    constants.no_entries()
                },
            )?;
            let answered = rt::function(
                &constants.servers(),
                |server| -> rt::Eval<rt::Function<i64, Reply>> { constants.unanswered() },
            )?;
            let doubts = rt::function(
                &constants.servers(),
                |server| Ok(constants.doubts),
            )?;
            let users = Users {
                wishes: constants.commands,
                puts: rt::function(&constants.keys, |key| Ok(0))?,
                told: rt::function(&constants.keys, |key| Ok(0))?,
                known: rt::function(
                    &constants.clients()?,
                    |client| -> rt::Eval<rt::Function<rt::Str, i64>> {
                        rt::function(&constants.keys, |key| Ok(0))
                    },
                )?,
                made: rt::Set::<(rt::Str, i64)>::new(),
                is_right: true,
            };
            let delays = constants.delays;
            Ok(Self {
                network: rt::Shared::new(network),
                requests: rt::Shared::new(requests),
                answers: rt::Shared::new(answers),
                entries: rt::Shared::new(entries),
                answered: rt::Shared::new(answered),
                doubts: rt::Shared::new(doubts),
                users: rt::Shared::new(users),
                delays: rt::Shared::new(delays),
            })
        }

        /// Starts all processes that TLC checks. Fails if `Constants::check` or a process's `new` fails.
        pub fn spawn(
            &self,
            node: &mut impl rt::Spawn,
            constants: &::std::sync::Arc<Constants>,
        ) -> rt::Eval<()> {
            constants.check()?;
            for id in (&constants.servers()).iter().cloned() {
                let parameters = ServerParameters {
                    network: DurableLinkOverNetwork::new(&self.network, constants),
                    requests: RequestsOverRequests::new(&self.requests, constants),
                    answer: AnswersOverAnswers::new(&self.answers, constants),
                    dead: DetectorOverDoubts::new(&self.doubts, constants),
                    entries: rt::Indexed::new(&self.entries),
                    answers: rt::Indexed::new(&self.answered),
                };
                node.spawn_fair(Server::new(id, constants, parameters)?);
            }
            let parameters = JudgeParameters {
                network: DurableLinkOverNetwork::new(&self.network, constants),
            };
            node.spawn_fair(Judge::new(WITNESS, constants, parameters)?);
            for id in (&constants.clients()?).iter().cloned() {
                let parameters = ClientParameters {
                    requests: RequestsOverRequests::new(&self.requests, constants),
                    answers: AnswerOverAnswers::new(&self.answers, constants),
                    wish: WishOverUsers::new(&self.users, constants),
                    told: ToldOverUsers::new(&self.users, constants),
                    late: LateOverDelays::new(&self.delays, constants),
                };
                node.spawn_fair(Client::new(id, constants, parameters)?);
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
        pub requests: rt::Function<i64, rt::Set<Request>>,
        pub answers: rt::Function<i64, rt::Set<Reply>>,
        pub entries: rt::Function<i64, rt::Function<rt::Str, Entry>>,
        pub answered: rt::Function<i64, rt::Function<i64, Reply>>,
        pub doubts: rt::Function<i64, i64>,
        pub users: Users,
        pub delays: i64,
    }
    rt::variables!(
        Variables, VariablesSnapshot { network, requests, answers, entries, answered,
        doubts, users, delays }
    );
}

#[allow(unused_imports)]
pub use model::*;
