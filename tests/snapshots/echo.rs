/// `Echo`, generated from echo.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0xde19_4811_98b8_f91e);

    /// `Server == 0`, echo.tla:7
    pub const SERVER: i64 = 0;

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `NumCallers`, echo.tla:5
        pub num_callers: i64,
        /// `Rounds`, echo.tla:5
        pub rounds: i64,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked() -> Self {
            Self { num_callers: 2, rounds: 2 }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            Ok(())
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_callers: i64, rounds: i64) -> Self {
            Self { num_callers, rounds }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            Ok(())
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(MODEL_HASH, &(&self.num_callers, &self.rounds))
        }

        /// `Callers == 1..NumCallers`, echo.tla:8
        pub fn callers(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_callers)
        }
    }
    rt::identity!(Constants);

    /// A record `[from, word]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Message {
        #[serde(deserialize_with = "rt::field_of::<Message, _, _>")]
        pub from: i64,
        pub word: i64,
    }
    rt::record!(Message { from = "from", word = "word" });
    pub use rt::standard::ReliableLink;

    pub mod echoer {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `echo`, echo.tla:18
            Echo,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `served = 0`, echo.tla:16
            pub served: i64,
        }

        /// Archetype `Echoer`, echo.tla:15
        pub struct Echoer {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            network: rt::Resource<i64, Message>,
        }

        /// The resources and values that `Echoer::new` takes.
        pub struct EchoerParameters<Network> {
            pub network: Network,
        }

        impl Echoer {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: EchoerParameters<impl rt::Bound<i64, Message> + ReliableLink>,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Echo,
                        served: 0,
                    },
                    network: rt::Resource::of("network", parameters.network),
                })
            }

            /// `echo`, echo.tla:18
            //   while (served < NumCallers * Rounds) {
            //     with (message = network[self]) {
            //       network[message.from] := message;
            //     };
            //     served := served + 1;
            fn echo(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                if self.state.served
                    < rt::multiply(self.constants.num_callers, self.constants.rounds)?
                {
                    let network_read = self.network.read(section, &self.id)?;
                    let message = network_read;
                    self.network.write(section, &message.from, message.clone())?;
                    self.state.served = rt::add(self.state.served, 1)?;
                    Ok(Label::Echo)
                } else {
                    Ok(Label::Done)
                }
            }
        }
        rt::archetype!(Echoer(served) { Echo => echo }; refs(network));
        rt::builder!(Echoer(i64), EchoerParameters<Network> { network: Network } where Network: rt::Bound<i64, Message> + ReliableLink);
    }
    pub use echoer::{Echoer, EchoerParameters};

    pub mod caller {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `say`, echo.tla:30
            Say,
            /// `hear`, echo.tla:35
            Hear,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `word = 0`, echo.tla:28
            pub word: i64,
        }

        /// Archetype `Caller`, echo.tla:27
        pub struct Caller {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            network: rt::Resource<i64, Message>,
        }

        /// The resources and values that `Caller::new` takes.
        pub struct CallerParameters<Network> {
            pub network: Network,
        }

        impl Caller {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: CallerParameters<impl rt::Bound<i64, Message> + ReliableLink>,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Say,
                        word: 0,
                    },
                    network: rt::Resource::of("network", parameters.network),
                })
            }

            /// `say`, echo.tla:30
            //   while (word < Rounds) {
            //     word := word + 1;
            //     network[Server] := [from |-> self, word |-> word];
            fn say(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                if self.state.word < self.constants.rounds {
                    self.state.word = rt::add(self.state.word, 1)?;
                    let value = Message {
                        from: self.id,
                        word: self.state.word,
                    };
                    self.network.write(section, &SERVER, value)?;
                    Ok(Label::Hear)
                } else {
                    Ok(Label::Done)
                }
            }

            /// `hear`, echo.tla:35
            //   with (message = network[self]) {
            //     assert message.word = word;
            fn hear(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let network_read = self.network.read(section, &self.id)?;
                let message = network_read;
                section
                    .assert(
                        message.word == self.state.word,
                        "message.word = word",
                        "echo.tla:37:20",
                    )?;
                Ok(Label::Say)
            }
        }
        rt::archetype!(Caller(word) { Say => say, Hear => hear }; refs(network));
        rt::builder!(Caller(i64), CallerParameters<Network> { network: Network } where Network: rt::Bound<i64, Message> + ReliableLink);
    }
    pub use caller::{Caller, CallerParameters};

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

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `network = [node \in {Server} \cup Callers |-> <<>>]`, echo.tla:43
        pub network: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let network = rt::function(
                &rt::union(&rt::Set::<i64>::from([SERVER]), &constants.callers()?),
                |node| -> rt::Eval<rt::Function<i64, rt::Seq<Message>>> {
                    rt::convert::<
                        rt::Seq<rt::Value>,
                        rt::Function<i64, rt::Seq<Message>>,
                    >(&rt::Seq::<rt::Value>::new())
                },
            )?;
            Ok(Self {
                network: rt::Shared::new(network),
            })
        }

        /// Starts all processes that TLC checks. Fails if `Constants::check` or a process's `new` fails.
        pub fn spawn(
            &self,
            node: &mut impl rt::Spawn,
            constants: &::std::sync::Arc<Constants>,
        ) -> rt::Eval<()> {
            constants.check()?;
            let parameters = EchoerParameters {
                network: ReliableLinkOverNetwork::new(&self.network, constants),
            };
            node.spawn_fair(Echoer::new(SERVER, constants, parameters)?);
            for id in (&constants.callers()?).iter().cloned() {
                let parameters = CallerParameters {
                    network: ReliableLinkOverNetwork::new(&self.network, constants),
                };
                node.spawn_fair(Caller::new(id, constants, parameters)?);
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
    }
    rt::variables!(Variables, VariablesSnapshot { network });

    /// Returns the definition of the model's nodes. Add the bindings that it leaves open, and call `main`.
    pub fn deployment() -> Deployment {
        Deployment(rt::deploy::Deployment::default())
    }

    /// The nodes of `Echo`, with the bindings and services that the program adds.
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

        /// Runs `service` as a task beside each process `server`. An error stops the node.
        #[must_use]
        pub fn serve_server<T: rt::deploy::Task<()>>(
            self,
            service: impl Fn(ServerHandle) -> T + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.serve_process(service))
        }

        /// Runs `service` as a task beside each process `caller`. An error stops the node.
        #[must_use]
        pub fn serve_caller<T: rt::deploy::Task<()>>(
            self,
            service: impl Fn(CallerHandle) -> T + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.serve_process(service))
        }
    }

    /// A handle to a running process `server`, echo.tla:45
    #[derive(Clone)]
    pub struct ServerHandle(rt::deploy::Process<Constants, i64>);
    rt::wiring::handle!(ServerHandle, "server", i64);

    /// A handle to a running process `caller`, echo.tla:48
    #[derive(Clone)]
    pub struct CallerHandle(rt::deploy::Process<Constants, i64>);
    rt::wiring::handle!(CallerHandle, "caller", i64);

    impl rt::wiring::Wiring for Variables {
        const NAME: &'static str = "Echo";
        fn checked() -> Option<Constants> {
            Some(Constants::for_production(2, 2))
        }

        fn constants(
            source: &mut impl rt::wiring::ConstantSource,
            base: Option<&Constants>,
        ) -> rt::deploy::Result<Constants> {
            Ok(
                Constants::for_production(
                    source.value("NumCallers", base.map(|base| &base.num_callers))?,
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
            let id: i64 = SERVER;
            if let Some(mut process) = node.process("server", &id) {
                let parameters = EchoerParameters {
                    network: process
                        .parameter("network")
                        .over("network")
                        .at(&id)
                        .link::<
                            i64,
                            Message,
                        >(rt::wiring::Delivery::Reliable, &self.network)?,
                };
                process.spawn(Echoer::new(id, constants, parameters)?);
            }
            for id in (&constants.callers()?).iter().cloned() {
                if let Some(mut process) = node.process("caller", &id) {
                    let parameters = CallerParameters {
                        network: process
                            .parameter("network")
                            .over("network")
                            .at(&id)
                            .link::<
                                i64,
                                Message,
                            >(rt::wiring::Delivery::Reliable, &self.network)?,
                    };
                    process.spawn(Caller::new(id, constants, parameters)?);
                }
            }
            Ok(())
        }
    }
}

#[allow(unused_imports)]
pub use model::*;
