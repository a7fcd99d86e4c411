/// `LockService`, generated from locksvc.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0x53cc_edec_8639_ae06);

    /// `Server == 0`, locksvc.tla:17
    pub const SERVER: i64 = 0;

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `NumClients`, locksvc.tla:13
        pub num_clients: i64,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked() -> Self {
            Self { num_clients: 3 }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_clients >= 0 && self.num_clients > 0,
                "ASSUME NumClients \\in Nat /\\ NumClients > 0 (locksvc.tla:15:8)",
            )
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_clients: i64) -> Self {
            Self { num_clients }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_clients >= 0,
                "ASSUME NumClients \\in Nat (locksvc.tla:15:8)",
            )?;
            rt::assume(self.num_clients > 0, "ASSUME NumClients > 0 (locksvc.tla:15:30)")
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(MODEL_HASH, &(&self.num_clients,))
        }

        /// `Nodes == Clients \cup {Server}`, locksvc.tla:19
        pub fn nodes(&self) -> rt::Eval<rt::Set<i64>> {
            Ok(rt::union(&self.clients()?, &rt::Set::<i64>::from([SERVER])))
        }

        /// `Clients == 1..NumClients`, locksvc.tla:18
        pub fn clients(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_clients)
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

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum MessageKind {
        /// `"grant"`
        Grant,
        /// `"release"`
        Release,
        /// `"request"`
        Request,
    }
    rt::tags!(MessageKind { Grant = "grant", Release = "release", Request = "request" });
    pub use rt::standard::BoundedLink;

    pub mod lock_server {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `serve`, locksvc.tla:32
            Serve,
            /// `handle`, locksvc.tla:36
            Handle,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `message`, locksvc.tla:30
            pub message: rt::Slot<Message>,
            /// `waiting = <<>>`, locksvc.tla:30
            pub waiting: rt::Seq<i64>,
        }

        /// Archetype `LockServer`, locksvc.tla:29
        pub struct LockServer {
            id: i64,
            state: State,
            network: rt::Resource<i64, Message>,
        }

        /// The resources and values that `LockServer::new` takes.
        pub struct LockServerParameters<Network> {
            pub network: Network,
        }

        impl LockServer {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: LockServerParameters<
                    impl rt::Bound<i64, Message> + BoundedLink,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    state: State {
                        label: Label::Serve,
                        message: rt::Slot::Uninit,
                        waiting: rt::Seq::<i64>::new(),
                    },
                    network: rt::Resource::of("network", parameters.network),
                })
            }

            /// `serve`, locksvc.tla:32
            //   while (TRUE) {
            //     message := network[self];
            fn serve(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let network_read = self.network.read(section, &self.id)?;
                self.state.message = rt::Slot::Value(network_read);
                Ok(Label::Handle)
            }

            /// `handle`, locksvc.tla:36
            //   if (message.kind = Request) {
            //     if (waiting = <<>>) {
            //       network[message.from] := [kind |-> Grant, from |-> self];
            //     };
            //     waiting := Append(waiting, message.from);
            //   } else {
            //     waiting := Tail(waiting);
            //     if (waiting # <<>>) {
            //       network[Head(waiting)] := [kind |-> Grant, from |-> self];
            fn handle(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let message = self.state.message.get()?;
                if message.kind == MessageKind::Request {
                    if self.state.waiting.is_empty() {
                        let value = Message {
                            kind: MessageKind::Grant,
                            from: self.id,
                        };
                        self.network.write(section, &message.from, value)?;
                    }
                    self.state.waiting.push(message.from);
                } else {
                    self.state.waiting = rt::tail(&self.state.waiting)?;
                    if !self.state.waiting.is_empty() {
                        let value = Message {
                            kind: MessageKind::Grant,
                            from: self.id,
                        };
                        self.network
                            .write(section, &rt::head(&self.state.waiting)?, value)?;
                    }
                }
                Ok(Label::Serve)
            }
        }
        rt::archetype!(LockServer(message, waiting) { Serve => serve, Handle => handle }; refs(network));
        rt::builder!(LockServer(i64), LockServerParameters<Network> { network: Network } where Network: rt::Bound<i64, Message> + BoundedLink);
    }
    pub use lock_server::{LockServer, LockServerParameters};

    pub mod lock_client {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `acquire`, locksvc.tla:54
            Acquire,
            /// `granted`, locksvc.tla:58
            Granted,
            /// `work`, locksvc.tla:63
            Work,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `answer`, locksvc.tla:52
            pub answer: rt::Slot<Message>,
        }

        /// Archetype `LockClient`, locksvc.tla:51
        pub struct LockClient {
            id: i64,
            state: State,
            network: rt::Resource<i64, Message>,
            holding: rt::Resource<i64, bool>,
            rounds: rt::Resource<(), i64>,
        }

        /// The resources and values that `LockClient::new` takes.
        pub struct LockClientParameters<Network, Holding, Rounds> {
            pub network: Network,
            pub holding: Holding,
            pub rounds: Rounds,
        }

        impl LockClient {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: LockClientParameters<
                    impl rt::Bound<i64, Message> + BoundedLink,
                    impl rt::Bound<i64, bool> + rt::PlainVariable,
                    impl rt::Bound<(), i64> + rt::PlainVariable,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    state: State {
                        label: Label::Acquire,
                        answer: rt::Slot::Uninit,
                    },
                    network: rt::Resource::of("network", parameters.network),
                    holding: rt::Resource::of("holding", parameters.holding),
                    rounds: rt::Resource::of("rounds", parameters.rounds),
                })
            }

            /// `acquire`, locksvc.tla:54
            //   while (rounds > 0) {
            //     network[Server] := [kind |-> Request, from |-> self];
            fn acquire(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                if self.rounds.read(section, &())? > 0 {
                    let value = Message {
                        kind: MessageKind::Request,
                        from: self.id,
                    };
                    self.network.write(section, &SERVER, value)?;
                    Ok(Label::Granted)
                } else {
                    Ok(Label::Done)
                }
            }

            /// `granted`, locksvc.tla:58
            //   answer := network[self];
            //   assert answer.kind = Grant;
            //   holding[self] := TRUE;
            fn granted(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let network_read = self.network.read(section, &self.id)?;
                let answer = self.state.answer.insert(network_read);
                section
                    .assert(
                        answer.kind == MessageKind::Grant,
                        "answer.kind = Grant",
                        "locksvc.tla:60:18",
                    )?;
                self.holding.write(section, &self.id, true)?;
                Ok(Label::Work)
            }

            /// `work`, locksvc.tla:63
            //   holding[self] := FALSE;
            //   network[Server] := [kind |-> Release, from |-> self];
            //   rounds := rounds - 1;
            fn work(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                self.holding.write(section, &self.id, false)?;
                let value = Message {
                    kind: MessageKind::Release,
                    from: self.id,
                };
                self.network.write(section, &SERVER, value)?;
                let value = rt::subtract(self.rounds.read(section, &())?, 1)?;
                self.rounds.write(section, &(), value)?;
                Ok(Label::Acquire)
            }
        }
        rt::archetype!(
            LockClient(answer) { Acquire => acquire, Granted => granted, Work => work };
            refs(network, holding, rounds)
        );
        rt::builder!(LockClient(i64), LockClientParameters<Network, Holding, Rounds> { network: Network, holding: Holding, rounds: Rounds } where Network: rt::Bound<i64, Message> + BoundedLink, Holding: rt::Bound<i64, bool> + rt::PlainVariable, Rounds: rt::Bound<(), i64> + rt::PlainVariable);
    }
    pub use lock_client::{LockClient, LockClientParameters};

    /// An in-memory resource that runs the mapping macro `BoundedLink` over the variable `network`.
    pub struct BoundedLinkOverNetwork {
        variable: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for BoundedLinkOverNetwork {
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
            let capacity = 2;
            let condition = (if variable.get(&process).is_some() {
                rt::len(variable.at(&process)?)
            } else {
                0
            }) < capacity;
            section.wait_for(condition)?;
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
    rt::over_variable!(BoundedLinkOverNetwork: BoundedLink, rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `network = [node \in Nodes |-> <<>>]`, locksvc.tla:71
        pub network: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>>,
        /// `holding = [client \in Clients |-> FALSE]`, locksvc.tla:72
        pub holding: rt::Shared<rt::Function<i64, bool>>,
        /// `rounds` of `client`, locksvc.tla:78
        pub rounds: rt::OwnVariable<i64, i64>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let network = rt::function(
                &constants.nodes()?,
                |node| -> rt::Eval<rt::Function<i64, rt::Seq<Message>>> {
                    rt::convert::<
                        rt::Seq<rt::Value>,
                        rt::Function<i64, rt::Seq<Message>>,
                    >(&rt::Seq::<rt::Value>::new())
                },
            )?;
            let holding = rt::function(&constants.clients()?, |client| Ok(false))?;
            let rounds = rt::OwnVariable::new(&constants.clients()?, |id: i64| Ok(2))?;
            Ok(Self {
                network: rt::Shared::new(network),
                holding: rt::Shared::new(holding),
                rounds,
            })
        }

        /// Starts all processes that TLC checks. Fails if `Constants::check` or a process's `new` fails.
        pub fn spawn(
            &self,
            node: &mut impl rt::Spawn,
            constants: &::std::sync::Arc<Constants>,
        ) -> rt::Eval<()> {
            constants.check()?;
            let parameters = LockServerParameters {
                network: BoundedLinkOverNetwork::new(&self.network, constants),
            };
            node.spawn_fair(LockServer::new(SERVER, constants, parameters)?);
            for id in (&constants.clients()?).iter().cloned() {
                let parameters = LockClientParameters {
                    network: BoundedLinkOverNetwork::new(&self.network, constants),
                    holding: rt::Indexed::new(&self.holding),
                    rounds: self.rounds.of(&id)?,
                };
                node.spawn_fair(LockClient::new(id, constants, parameters)?);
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
        pub holding: rt::Function<i64, bool>,
        pub rounds: rt::Function<i64, i64>,
    }
    rt::variables!(Variables, VariablesSnapshot { network, holding; rounds });

    /// Returns the definition of the model's nodes. Add the bindings that it leaves open, and call `main`.
    pub fn deployment() -> Deployment {
        Deployment(rt::deploy::Deployment::default())
    }

    /// The nodes of `LockService`, with the bindings and services that the program adds.
    #[derive(Clone)]
    pub struct Deployment(rt::deploy::Deployment<Variables>);
    rt::wiring::deployment!(Deployment);

    impl Deployment {
        /// Replaces the standard resource of `network`, a `BoundedLink`.
        #[must_use]
        pub fn bind_network<
            T: BoundedLink<Index = i64, Read = Message, Write = Message>,
        >(
            self,
            make: impl Fn(
                &rt::deploy::BindContext<Constants, i64>,
            ) -> Result<T, rt::deploy::BoxError> + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.bind("network", make))
        }

        /// Replaces the storage of the plain variable `holding`. It needs no index, as only `self` is used.
        #[must_use]
        pub fn bind_holding<
            T: rt::PlainVariable<
                    Index: rt::wiring::OwnIndex<i64>,
                    Read = bool,
                    Write = bool,
                >,
        >(
            self,
            make: impl Fn(
                &rt::deploy::BindContext<Constants, i64>,
            ) -> Result<T, rt::deploy::BoxError> + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.bind_own("holding", make))
        }

        /// Replaces the storage of the plain variable `rounds`.
        #[must_use]
        pub fn bind_rounds<T: rt::PlainVariable<Index = (), Read = i64, Write = i64>>(
            self,
            make: impl Fn(
                &rt::deploy::BindContext<Constants, i64>,
            ) -> Result<T, rt::deploy::BoxError> + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.bind("rounds", make))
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

    /// A handle to a running process `server`, locksvc.tla:75
    #[derive(Clone)]
    pub struct ServerHandle(rt::deploy::Process<Constants, i64>);
    rt::wiring::handle!(ServerHandle, "server", i64);

    /// A handle to a running process `client`, locksvc.tla:78
    #[derive(Clone)]
    pub struct ClientHandle(rt::deploy::Process<Constants, i64>);
    rt::wiring::handle!(ClientHandle, "client", i64);

    impl ClientHandle {
        /// Returns the process's entry of the variable `holding`. Fails if the program has replaced the resource.
        pub fn holding(&self) -> rt::deploy::Result<rt::deploy::Variable<bool>> {
            self.0.handle("holding")
        }

        /// Returns the variable `rounds`. Fails if the program has replaced the resource.
        pub fn rounds(&self) -> rt::deploy::Result<rt::deploy::Variable<i64>> {
            self.0.handle("rounds")
        }
    }

    impl rt::wiring::Wiring for Variables {
        const NAME: &'static str = "LockService";
        fn checked() -> Option<Constants> {
            Some(Constants::for_production(3))
        }

        fn constants(
            source: &mut impl rt::wiring::ConstantSource,
            base: Option<&Constants>,
        ) -> rt::deploy::Result<Constants> {
            Ok(
                Constants::for_production(
                    source.value("NumClients", base.map(|base| &base.num_clients))?,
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
            let id: i64 = SERVER;
            if let Some(mut process) = node.process("server", &id) {
                let parameters = LockServerParameters {
                    network: process
                        .parameter("network")
                        .over("network")
                        .at(&id)
                        .link::<
                            i64,
                            Message,
                        >(rt::wiring::Delivery::Reliable, &self.network)?,
                };
                process.spawn(LockServer::new(id, constants, parameters)?);
            }
            for id in (&constants.clients()?).iter().cloned() {
                if let Some(mut process) = node.process("client", &id) {
                    let parameters = LockClientParameters {
                        network: process
                            .parameter("network")
                            .over("network")
                            .at(&id)
                            .link::<
                                i64,
                                Message,
                            >(rt::wiring::Delivery::Reliable, &self.network)?,
                        holding: process
                            .parameter("holding")
                            .over("holding")
                            .at(&id)
                            .written()
                            .entries::<bool, _>(&self.holding, 1)?,
                        rounds: process
                            .parameter("rounds")
                            .written()
                            .variable(&self.rounds.of(&id)?)?,
                    };
                    process.spawn(LockClient::new(id, constants, parameters)?);
                }
            }
            Ok(())
        }
    }
}

#[allow(unused_imports)]
pub use model::*;
