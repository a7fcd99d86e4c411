/// `Proxy`, generated from proxy.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0x890d_560f_40e8_1888);

    /// `Front == 0`, proxy.tla:21
    pub const FRONT: i64 = 0;

    /// `Back == 1`, proxy.tla:22
    pub const BACK: i64 = 1;

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `NumBackends`, proxy.tla:15
        pub num_backends: i64,
        /// `NumClients`, proxy.tla:15
        pub num_clients: i64,
        /// `Rounds`, proxy.tla:15
        pub rounds: i64,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked() -> Self {
            Self {
                num_backends: 2,
                num_clients: 1,
                rounds: 1,
            }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_backends >= 0 && self.num_backends > 0,
                "ASSUME NumBackends \\in Nat /\\ NumBackends > 0 (proxy.tla:17:8)",
            )?;
            rt::assume(
                self.num_clients >= 0 && self.rounds >= 0,
                "ASSUME NumClients \\in Nat /\\ Rounds \\in Nat (proxy.tla:18:8)",
            )
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_backends: i64, num_clients: i64, rounds: i64) -> Self {
            Self {
                num_backends,
                num_clients,
                rounds,
            }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_backends >= 0,
                "ASSUME NumBackends \\in Nat (proxy.tla:17:8)",
            )?;
            rt::assume(
                self.num_backends > 0,
                "ASSUME NumBackends > 0 (proxy.tla:17:31)",
            )?;
            rt::assume(
                self.num_clients >= 0,
                "ASSUME NumClients \\in Nat (proxy.tla:18:8)",
            )?;
            rt::assume(self.rounds >= 0, "ASSUME Rounds \\in Nat (proxy.tla:18:30)")
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(
                MODEL_HASH,
                &(&self.num_backends, &self.num_clients, &self.rounds),
            )
        }

        /// `Inboxes == {Front, Back} \cup Backends \cup Clients`, proxy.tla:25
        pub fn inboxes(&self) -> rt::Eval<rt::Set<i64>> {
            Ok(
                rt::union(
                    &rt::union(&rt::Set::<i64>::from([FRONT, BACK]), &self.backends()?),
                    &self.clients()?,
                ),
            )
        }

        /// `Backends == 2..(1 + NumBackends)`, proxy.tla:23
        pub fn backends(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(2, rt::add(1, self.num_backends)?)
        }

        /// `Clients == (2 + NumBackends)..(1 + NumBackends + NumClients)`, proxy.tla:24
        pub fn clients(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(
                rt::add(2, self.num_backends)?,
                rt::add(rt::add(1, self.num_backends)?, self.num_clients)?,
            )
        }
    }
    rt::identity!(Constants);

    /// A record `[by, id, ok]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Told {
        #[serde(deserialize_with = "rt::field_of::<Told, _, _>")]
        pub by: i64,
        pub id: i64,
        pub ok: bool,
    }
    rt::record!(Told { by = "by", id = "id", ok = "ok" });

    /// A record with several possible sets of fields.
    #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub enum Message {
        /// `[by, id, ok]`
        Ok {
            #[serde(deserialize_with = "rt::field_of::<Message, _, _>")]
            by: i64,
            id: i64,
            ok: bool,
        },
        /// `[by, id, to]`
        To { by: i64, id: i64, to: i64 },
        /// `[from, id]`
        From { from: i64, id: i64 },
    }

    impl Message {
        rt::some_field!(by, by_mut, i64, "by", Ok | To);
        rt::some_field!(from, from_mut, i64, "from", From);
        rt::field!(id, id_mut, i64, Ok | To | From);
        rt::some_field!(ok, ok_mut, bool, "ok", Ok);
        rt::some_field!(to, to_mut, i64, "to", To);
    }
    rt::shapes!(
        Message { Ok { by = "by", id = "id", ok = "ok" }, To { by = "by", id = "id", to =
        "to" }, From { from = "from", id = "id" } }
    );
    pub use rt::standard::ReliableLink;
    pub use rt::standard::FailureDetector;
    pub use rt::standard::Crash;
    pub use rt::standard::Replies;

    pub mod relay {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `accept`, proxy.tla:34
            Accept,
            /// `forward`, proxy.tla:39
            Forward,
            /// `relay`, proxy.tla:51
            Relay,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `request`, proxy.tla:32
            pub request: rt::Slot<Message>,
            /// `message`, proxy.tla:32
            pub message: rt::Slot<Message>,
            /// `backend = 0`, proxy.tla:32
            pub backend: i64,
            /// `tried = {}`, proxy.tla:32
            pub tried: rt::Set<i64>,
        }

        /// Archetype `Relay`, proxy.tla:31
        pub struct Relay {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            network: rt::Resource<i64, Message>,
            suspected: rt::Resource<i64, bool>,
        }

        /// The resources and values that `Relay::new` takes.
        pub struct RelayParameters<Network, Suspected> {
            pub network: Network,
            pub suspected: Suspected,
        }

        impl Relay {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                process_id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: RelayParameters<
                    impl rt::Bound<i64, Message> + ReliableLink,
                    impl rt::Bound<i64, bool> + FailureDetector,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id: process_id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Accept,
                        request: rt::Slot::Uninit,
                        message: rt::Slot::Uninit,
                        backend: 0,
                        tried: rt::Set::<i64>::new(),
                    },
                    network: rt::Resource::of("network", parameters.network),
                    suspected: rt::Resource::of("suspected", parameters.suspected),
                })
            }

            /// `accept`, proxy.tla:34
            //   while (TRUE) {
            //     request := network[Front];
            //     tried := {};
            fn accept(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let network_read = self.network.read(section, &FRONT)?;
                self.state.request = rt::Slot::Value(network_read);
                self.state.tried = rt::Set::<i64>::new();
                Ok(Label::Forward)
            }

            /// `forward`, proxy.tla:39
            //   if (tried = Backends) {
            //     network[request.from] := [ok |-> FALSE, id |-> request.id, by |-> self];
            //     goto accept;
            //   } else {
            //     with (next \in Backends \ tried) {
            //       backend := next;
            //       tried := tried \cup {next};
            //       network[next] := [id |-> request.id, from |-> request.from];
            fn forward(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let request = self.state.request.get()?;
                if self.state.tried == self.constants.backends()? {
                    let value = Message::Ok {
                        ok: false,
                        id: *request.id(),
                        by: self.id,
                    };
                    self.network.write(section, request.from()?, value)?;
                    Ok(Label::Accept)
                } else {
                    let next = section
                        .pick(
                            &rt::difference(
                                &self.constants.backends()?,
                                &self.state.tried,
                            ),
                        )?;
                    self.state.backend = next;
                    self.state.tried.insert(next);
                    let value = Message::From {
                        id: *request.id(),
                        from: *request.from()?,
                    };
                    self.network.write(section, &next, value)?;
                    Ok(Label::Relay)
                }
            }

            /// `relay`, proxy.tla:51
            //   either {
            //     message := network[Back];
            //     if (message.by = backend /\ message.to = request.from /\ message.id = request.id) {
            //       network[request.from] := [ok |-> TRUE, id |-> message.id, by |-> backend];
            //     } else {
            //       \* Discard a late answer to an earlier attempt.
            //       goto relay;
            //     };
            //   } or {
            //     await suspected[backend];
            fn relay(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let request = self.state.request.get()?;
                match section.either(2) {
                    0 => {
                        let network_read = self.network.read(section, &BACK)?;
                        let message = self.state.message.insert(network_read);
                        if *message.by()? == self.state.backend
                            && *message.to()? == *request.from()?
                            && *message.id() == *request.id()
                        {
                            let value = Message::Ok {
                                ok: true,
                                id: *message.id(),
                                by: self.state.backend,
                            };
                            self.network.write(section, request.from()?, value)?;
                            Ok(Label::Accept)
                        } else {
                            Ok(Label::Relay)
                        }
                    }
                    _ => {
                        let suspected_read = self
                            .suspected
                            .read(section, &self.state.backend)?;
                        section.wait_for(suspected_read)?;
                        Ok(Label::Forward)
                    }
                }
            }
        }
        rt::archetype!(
            Relay(request, message, backend, tried) { Accept => accept, Forward =>
            forward, Relay => relay }; refs(network, suspected)
        );
        rt::builder!(Relay(i64), RelayParameters<Network, Suspected> { network: Network, suspected: Suspected } where Network: rt::Bound<i64, Message> + ReliableLink, Suspected: rt::Bound<i64, bool> + FailureDetector);
    }
    pub use relay::{Relay, RelayParameters};

    pub mod backend {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `receive`, proxy.tla:70
            Receive,
            /// `answer`, proxy.tla:79
            Answer,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `work`, proxy.tla:68
            pub work: rt::Slot<Message>,
        }

        /// Archetype `Backend`, proxy.tla:67
        pub struct Backend {
            id: i64,
            state: State,
            network: rt::Resource<i64, Message>,
            crashed: rt::Resource<i64, bool>,
        }

        /// The resources and values that `Backend::new` takes.
        pub struct BackendParameters<Network, Crashed> {
            pub network: Network,
            pub crashed: Crashed,
        }

        impl Backend {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                process_id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: BackendParameters<
                    impl rt::Bound<i64, Message> + ReliableLink,
                    impl rt::Bound<i64, bool> + Crash,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id: process_id,
                    state: State {
                        label: Label::Receive,
                        work: rt::Slot::Uninit,
                    },
                    network: rt::Resource::of("network", parameters.network),
                    crashed: rt::Resource::of("crashed", parameters.crashed),
                })
            }

            /// `receive`, proxy.tla:70
            //   while (TRUE) {
            //     either {
            //       work := network[self];
            //     } or {
            //       await crashed[self];
            fn receive(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                match section.either(2) {
                    0 => {
                        let network_read = self.network.read(section, &self.id)?;
                        self.state.work = rt::Slot::Value(network_read);
                        Ok(Label::Answer)
                    }
                    _ => {
                        let crashed_read = self.crashed.read(section, &self.id)?;
                        section.wait_for(crashed_read)?;
                        Ok(Label::Done)
                    }
                }
            }

            /// `answer`, proxy.tla:79
            //   either {
            //     network[Back] := [id |-> work.id, to |-> work.from, by |-> self];
            //   } or {
            //     await crashed[self];
            fn answer(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let work = self.state.work.get()?;
                match section.either(2) {
                    0 => {
                        let value = Message::To {
                            id: *work.id(),
                            to: *work.from()?,
                            by: self.id,
                        };
                        self.network.write(section, &BACK, value)?;
                        Ok(Label::Receive)
                    }
                    _ => {
                        let crashed_read = self.crashed.read(section, &self.id)?;
                        section.wait_for(crashed_read)?;
                        Ok(Label::Done)
                    }
                }
            }
        }
        rt::archetype!(Backend(work) { Receive => receive, Answer => answer }; refs(network, crashed));
        rt::builder!(Backend(i64), BackendParameters<Network, Crashed> { network: Network, crashed: Crashed } where Network: rt::Bound<i64, Message> + ReliableLink, Crashed: rt::Bound<i64, bool> + Crash);
    }
    pub use backend::{Backend, BackendParameters};

    pub mod client {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `request`, proxy.tla:92
            Request,
            /// `response`, proxy.tla:97
            Response,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `rounds`, proxy.tla:89
            pub rounds: i64,
            /// `reply`, proxy.tla:90
            pub reply: rt::Slot<Message>,
            /// `id = 0`, proxy.tla:90
            pub id: i64,
        }

        /// Archetype `Client`, proxy.tla:89
        pub struct Client {
            id: i64,
            state: State,
            network: rt::Resource<i64, Message>,
            told: rt::Resource<(), Told>,
        }

        /// The resources and values that `Client::new` takes.
        pub struct ClientParameters<Network, ToldResource> {
            pub network: Network,
            pub told: ToldResource,
            pub rounds: i64,
        }

        impl Client {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                process_id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: ClientParameters<
                    impl rt::Bound<i64, Message> + ReliableLink,
                    impl rt::Bound<(), Told> + Replies,
                >,
            ) -> rt::Eval<Self> {
                let rounds = parameters.rounds;
                Ok(Self {
                    id: process_id,
                    state: State {
                        label: Label::Request,
                        rounds,
                        reply: rt::Slot::Uninit,
                        id: 0,
                    },
                    network: rt::Resource::of("network", parameters.network),
                    told: rt::Resource::of("told", parameters.told),
                })
            }

            /// `request`, proxy.tla:92
            //   while (id < rounds) {
            //     id := id + 1;
            //     network[Front] := [id |-> id, from |-> self];
            fn request(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                if self.state.id < self.state.rounds {
                    self.state.id = rt::add(self.state.id, 1)?;
                    let value = Message::From {
                        id: self.state.id,
                        from: self.id,
                    };
                    self.network.write(section, &FRONT, value)?;
                    Ok(Label::Response)
                } else {
                    Ok(Label::Done)
                }
            }

            /// `response`, proxy.tla:97
            //   reply := network[self];
            //   assert reply.id = id;
            //   told := [id |-> id, ok |-> reply.ok, by |-> reply.by];
            fn response(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let network_read = self.network.read(section, &self.id)?;
                let reply = self.state.reply.insert(network_read);
                section
                    .assert(
                        *reply.id() == self.state.id,
                        "reply.id = id",
                        "proxy.tla:99:18",
                    )?;
                let value = Told {
                    id: self.state.id,
                    ok: *reply.ok()?,
                    by: *reply.by()?,
                };
                self.told.write(section, &(), value)?;
                Ok(Label::Request)
            }
        }
        rt::archetype!(Client(rounds, reply, id) { Request => request, Response => response }; refs(network, told));
        rt::builder!(Client(i64), ClientParameters<Network, ToldResource> { network: Network, told: ToldResource, rounds: i64 } where Network: rt::Bound<i64, Message> + ReliableLink, ToldResource: rt::Bound<(), Told> + Replies);
    }
    pub use client::{Client, ClientParameters};

    /// An in-memory resource that runs the mapping macro `ReliableLink` over the variable `network`.
    pub struct ReliableLinkOverNetwork {
        variable: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for ReliableLinkOverNetwork {
        type Index = i64;
        type Read = Message;
        type Write = Message;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<Message> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            let sender = section.pick(&rt::domain(&variable))?;
            let queue = variable.at(&sender)?.clone();
            variable = rt::function(
                &rt::filter(
                    &rt::domain(&variable),
                    |known| Ok(*known != sender || rt::len(&queue) > 1),
                )?,
                |other| -> rt::Eval<rt::Seq<Message>> {
                    Ok(
                        if *other == sender {
                            rt::tail(&queue)?
                        } else {
                            variable.at(other)?.clone()
                        },
                    )
                },
            )?;
            let result = rt::head(&queue)?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: Message,
        ) -> rt::Step<()> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = rt::function(
                &rt::union(&rt::domain(&variable), &rt::Set::<i64>::from([process])),
                |other| -> rt::Eval<rt::Seq<Message>> {
                    Ok(
                        if *other != process {
                            variable.at(other)?.clone()
                        } else if variable.get(&process).is_some() {
                            rt::append(variable.at(other)?, &value)
                        } else {
                            rt::Seq::<Message>::from([value.clone()])
                        },
                    )
                },
            )?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(ReliableLinkOverNetwork: ReliableLink, rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>);

    /// An in-memory resource that runs the mapping macro `FailureDetector` over the variable `crashed`.
    pub struct FailureDetectorOverCrashed {
        variable: rt::Shared<rt::Function<i64, bool>>,
        constants: ::std::sync::Arc<Constants>,
        global_mistakes: rt::Shared<i64>,
    }

    impl rt::MappingMacro for FailureDetectorOverCrashed {
        type Index = i64;
        type Read = bool;
        type Write = bool;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<bool> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let mut result = None;
            match section.either(2) {
                0 => {
                    result = Some(variable);
                }
                _ => {
                    let mistakes_read = self.global_mistakes.view(section)?.clone();
                    section.wait_for(mistakes_read > 0)?;
                    let mistakes_read_2 = self.global_mistakes.view(section)?.clone();
                    let new = rt::subtract(mistakes_read_2, 1)?;
                    *self.global_mistakes.get_mut(section) = new;
                    result = Some(!variable);
                }
            }
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: bool,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            section.assert(false, "FailureDetector(ref mistakes)", "proxy.tla:114:28")?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }

    impl FailureDetectorOverCrashed {
        /// Creates a resource that runs the mapping macro on the in-memory `variable`. The last parameters are
        /// the global variables that the macro's arguments use, in the order of their declarations.
        pub fn new(
            variable: &rt::Shared<rt::Function<i64, bool>>,
            constants: &::std::sync::Arc<Constants>,
            global_mistakes: &rt::Shared<i64>,
        ) -> Self {
            Self {
                variable: variable.clone(),
                constants: constants.clone(),
                global_mistakes: global_mistakes.clone(),
            }
        }
    }

    impl FailureDetector for FailureDetectorOverCrashed {}

    /// An in-memory resource that runs the mapping macro `Crash` over the variable `crashed`.
    pub struct CrashOverCrashed {
        variable: rt::Shared<rt::Function<i64, bool>>,
        constants: ::std::sync::Arc<Constants>,
        global_crashes: rt::Shared<i64>,
    }

    impl rt::MappingMacro for CrashOverCrashed {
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
                    let crashes_read = self.global_crashes.view(section)?.clone();
                    section.wait_for(crashes_read > 0)?;
                    let crashes_read_2 = self.global_crashes.view(section)?.clone();
                    let new = rt::subtract(crashes_read_2, 1)?;
                    *self.global_crashes.get_mut(section) = new;
                    variable = true;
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
            section.assert(!value, "Crash(ref crashes)", "proxy.tla:118:28")?;
            variable = false;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }

    impl CrashOverCrashed {
        /// Creates a resource that runs the mapping macro on the in-memory `variable`. The last parameters are
        /// the global variables that the macro's arguments use, in the order of their declarations.
        pub fn new(
            variable: &rt::Shared<rt::Function<i64, bool>>,
            constants: &::std::sync::Arc<Constants>,
            global_crashes: &rt::Shared<i64>,
        ) -> Self {
            Self {
                variable: variable.clone(),
                constants: constants.clone(),
                global_crashes: global_crashes.clone(),
            }
        }
    }

    impl Crash for CrashOverCrashed {}

    /// An in-memory resource that runs the mapping macro `Replies` over the variable `told`.
    pub struct RepliesOverTold {
        variable: rt::Shared<rt::Set<Told>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for RepliesOverTold {
        type Index = ();
        type Read = Told;
        type Write = Told;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<Told> {
            let variable = self.variable.view(section)?.clone();
            let mut result = None;
            section.assert(false, "Replies", "proxy.tla:122:22")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: Told,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            variable = rt::union(&variable, &rt::Set::<Told>::from([value.clone()]));
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(RepliesOverTold: Replies, rt::Set<Told>);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `network = [node \in Inboxes |-> <<>>]`, proxy.tla:105
        pub network: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>>,
        /// `crashed = [backend \in Backends |-> FALSE]`, proxy.tla:106
        pub crashed: rt::Shared<rt::Function<i64, bool>>,
        /// `told = {}`, proxy.tla:107
        pub told: rt::Shared<rt::Set<Told>>,
        /// `crashes = NumBackends`, proxy.tla:109
        pub crashes: rt::Shared<i64>,
        /// `mistakes = NumBackends * NumClients * Rounds`, proxy.tla:110
        pub mistakes: rt::Shared<i64>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let network = rt::function(
                &constants.inboxes()?,
                |node| -> rt::Eval<rt::Function<i64, rt::Seq<Message>>> {
                    rt::convert::<
                        rt::Seq<rt::Value>,
                        rt::Function<i64, rt::Seq<Message>>,
                    >(&rt::Seq::<rt::Value>::new())
                },
            )?;
            let crashed = rt::function(&constants.backends()?, |backend| Ok(false))?;
            let told = rt::Set::<Told>::new();
            let crashes = constants.num_backends;
            let mistakes = rt::multiply(
                rt::multiply(constants.num_backends, constants.num_clients)?,
                constants.rounds,
            )?;
            Ok(Self {
                network: rt::Shared::new(network),
                crashed: rt::Shared::new(crashed),
                told: rt::Shared::new(told),
                crashes: rt::Shared::new(crashes),
                mistakes: rt::Shared::new(mistakes),
            })
        }

        /// Starts all processes that TLC checks. Fails if `Constants::check` or a process's `new` fails.
        pub fn spawn(
            &self,
            node: &mut impl rt::Spawn,
            constants: &::std::sync::Arc<Constants>,
        ) -> rt::Eval<()> {
            constants.check()?;
            let parameters = RelayParameters {
                network: ReliableLinkOverNetwork::new(&self.network, constants),
                suspected: FailureDetectorOverCrashed::new(
                    &self.crashed,
                    constants,
                    &self.mistakes,
                ),
            };
            node.spawn_fair(Relay::new(FRONT, constants, parameters)?);
            for process_id in (&constants.backends()?).iter().cloned() {
                let parameters = BackendParameters {
                    network: ReliableLinkOverNetwork::new(&self.network, constants),
                    crashed: CrashOverCrashed::new(
                        &self.crashed,
                        constants,
                        &self.crashes,
                    ),
                };
                node.spawn_fair(Backend::new(process_id, constants, parameters)?);
            }
            for process_id in (&constants.clients()?).iter().cloned() {
                let parameters = ClientParameters {
                    network: ReliableLinkOverNetwork::new(&self.network, constants),
                    told: RepliesOverTold::new(&self.told, constants),
                    rounds: constants.rounds,
                };
                node.spawn_fair(Client::new(process_id, constants, parameters)?);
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
        pub crashed: rt::Function<i64, bool>,
        pub told: rt::Set<Told>,
        pub crashes: i64,
        pub mistakes: i64,
    }
    rt::variables!(
        Variables, VariablesSnapshot { network, crashed, told, crashes, mistakes }
    );

    /// Returns the definition of the model's nodes. Add the bindings that it leaves open, and call `main`.
    pub fn deployment() -> Deployment {
        Deployment(rt::deploy::Deployment::default())
    }

    /// The nodes of `Proxy`, with the bindings and services that the program adds.
    #[derive(Clone)]
    pub struct Deployment(rt::deploy::Deployment<Variables>);
    rt::wiring::deployment!(Deployment);

    impl Deployment {
        /// Replaces the standard resource of `network`, a `ReliableLink`.
        #[must_use]
        pub fn bind_network<
            T: ReliableLink<Index = i64, Read = Message, Write = Message>,
        >(
            self,
            make: impl Fn(
                &rt::deploy::BindContext<Constants, i64>,
            ) -> Result<T, rt::deploy::BoxError> + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.bind("network", make))
        }

        /// Replaces the standard resource of `suspected`, a `FailureDetector`.
        #[must_use]
        pub fn bind_suspected<
            T: FailureDetector<Index = i64, Read = bool, Write = bool>,
        >(
            self,
            make: impl Fn(
                &rt::deploy::BindContext<Constants, i64>,
            ) -> Result<T, rt::deploy::BoxError> + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.bind("suspected", make))
        }

        /// Replaces the standard resource of `crashed`, a `Crash`. It needs no index, as only `self` is used.
        #[must_use]
        pub fn bind_crashed<
            T: Crash<Index: rt::wiring::OwnIndex<i64>, Read = bool, Write = bool>,
        >(
            self,
            make: impl Fn(
                &rt::deploy::BindContext<Constants, i64>,
            ) -> Result<T, rt::deploy::BoxError> + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.bind_own("crashed", make))
        }

        /// Replaces the standard resource of `told`, a `Replies`.
        #[must_use]
        pub fn bind_told<T: Replies<Index = (), Read = Told, Write = Told>>(
            self,
            make: impl Fn(
                &rt::deploy::BindContext<Constants, i64>,
            ) -> Result<T, rt::deploy::BoxError> + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.bind("told", make))
        }

        /// Runs `service` as a task beside each process `proxy`. An error stops the node.
        #[must_use]
        pub fn serve_proxy<T: rt::deploy::Task<()>>(
            self,
            service: impl Fn(ProxyHandle) -> T + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.serve_process(service))
        }

        /// Runs `service` as a task beside each process `server`. An error stops the node.
        #[must_use]
        pub fn serve_server<T: rt::deploy::Task<()>>(
            self,
            service: impl Fn(ServerHandle) -> T + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.serve_process(service))
        }

        /// Runs `service` as a task beside each process `client`. An error stops the node.
        #[must_use]
        pub fn serve_client<T: rt::deploy::Task<()>>(
            self,
            service: impl Fn(ClientHandle) -> T + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.serve_process(service))
        }
    }

    /// A handle to a running process `proxy`, proxy.tla:112
    #[derive(Clone)]
    pub struct ProxyHandle(rt::deploy::Process<Constants, i64>);
    rt::wiring::handle!(ProxyHandle, "proxy", i64);

    /// A handle to a running process `server`, proxy.tla:116
    #[derive(Clone)]
    pub struct ServerHandle(rt::deploy::Process<Constants, i64>);
    rt::wiring::handle!(ServerHandle, "server", i64);

    /// A handle to a running process `client`, proxy.tla:120
    #[derive(Clone)]
    pub struct ClientHandle(rt::deploy::Process<Constants, i64>);
    rt::wiring::handle!(ClientHandle, "client", i64);

    impl ClientHandle {
        /// Returns the receiver of `told`. Fails if the program has replaced the resource.
        pub fn told(&self) -> rt::deploy::Result<rt::wiring::OutputReceiver<Told>> {
            self.0.handle("told")
        }
    }

    impl rt::wiring::Wiring for Variables {
        const NAME: &'static str = "Proxy";
        fn checked() -> Option<Constants> {
            Some(Constants::for_production(2, 1, 1))
        }

        fn constants(
            source: &mut impl rt::wiring::ConstantSource,
            base: Option<&Constants>,
        ) -> rt::deploy::Result<Constants> {
            Ok(
                Constants::for_production(
                    source.value("NumBackends", base.map(|base| &base.num_backends))?,
                    source.value("NumClients", base.map(|base| &base.num_clients))?,
                    source.value("Rounds", base.map(|base| &base.rounds))?,
                ),
            )
        }

        fn identify(constants: &Constants) -> rt::Eval<rt::Identity> {
            constants.check_production().map(|()| constants.production_identity())
        }

        fn wire(
            &self,
            constants: &::std::sync::Arc<Constants>,
            node: &mut rt::wiring::NodeWiring<'_>,
        ) -> rt::deploy::Result<()> {
            let process_id: i64 = FRONT;
            if let Some(mut process) = node.process("proxy", &process_id) {
                let parameters = RelayParameters {
                    network: process
                        .parameter("network")
                        .over("network")
                        .at(&FRONT)
                        .at(&BACK)
                        .link::<
                            i64,
                            Message,
                        >(rt::wiring::Delivery::Reliable, &self.network)?,
                    suspected: process
                        .parameter("suspected")
                        .over("crashed")
                        .failure_detector(&self.crashed)?,
                };
                process.spawn(Relay::new(process_id, constants, parameters)?);
            }
            for process_id in (&constants.backends()?).iter().cloned() {
                if let Some(mut process) = node.process("server", &process_id) {
                    let parameters = BackendParameters {
                        network: process
                            .parameter("network")
                            .over("network")
                            .at(&process_id)
                            .link::<
                                i64,
                                Message,
                            >(rt::wiring::Delivery::Reliable, &self.network)?,
                        crashed: process
                            .parameter("crashed")
                            .over("crashed")
                            .at(&process_id)
                            .crash()?,
                    };
                    process.spawn(Backend::new(process_id, constants, parameters)?);
                }
            }
            for process_id in (&constants.clients()?).iter().cloned() {
                if let Some(mut process) = node.process("client", &process_id) {
                    let parameters = ClientParameters {
                        network: process
                            .parameter("network")
                            .over("network")
                            .at(&process_id)
                            .link::<
                                i64,
                                Message,
                            >(rt::wiring::Delivery::Reliable, &self.network)?,
                        told: process.parameter("told").over("told").replies()?,
                        rounds: constants.rounds,
                    };
                    process.spawn(Client::new(process_id, constants, parameters)?);
                }
            }
            Ok(())
        }
    }
}

#[allow(unused_imports)]
pub use model::*;
