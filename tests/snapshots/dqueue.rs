/// `Queue`, generated from dqueue.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0x72d9_9fcb_5f11_13a4);

    /// `Producer == 0`, dqueue.tla:14
    pub const PRODUCER: i64 = 0;

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `NumConsumers`, dqueue.tla:9
        pub num_consumers: i64,
        /// `NumItems`, dqueue.tla:9
        pub num_items: i64,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked() -> Self {
            Self {
                num_consumers: 3,
                num_items: 5,
            }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_consumers >= 0 && self.num_consumers > 0,
                "ASSUME NumConsumers \\in Nat /\\ NumConsumers > 0 (dqueue.tla:11:8)",
            )?;
            rt::assume(self.num_items >= 0, "ASSUME NumItems \\in Nat (dqueue.tla:12:8)")
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_consumers: i64, num_items: i64) -> Self {
            Self { num_consumers, num_items }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_consumers >= 0,
                "ASSUME NumConsumers \\in Nat (dqueue.tla:11:8)",
            )?;
            rt::assume(
                self.num_consumers > 0,
                "ASSUME NumConsumers > 0 (dqueue.tla:11:32)",
            )?;
            rt::assume(self.num_items >= 0, "ASSUME NumItems \\in Nat (dqueue.tla:12:8)")
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(MODEL_HASH, &(&self.num_consumers, &self.num_items))
        }

        /// `Nodes == Consumers \cup {Producer}`, dqueue.tla:16
        pub fn nodes(&self) -> rt::Eval<rt::Set<i64>> {
            Ok(rt::union(&self.consumers()?, &rt::Set::<i64>::from([PRODUCER])))
        }

        /// `Consumers == 1..NumConsumers`, dqueue.tla:15
        pub fn consumers(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_consumers)
        }
    }
    rt::identity!(Constants);

    /// A record with several possible shapes, distinguished by the field `kind`.
    #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub enum Request {
        /// `[kind]`
        Empty,
        /// `[from, kind]`
        Ask { #[serde(deserialize_with = "rt::field_of::<Request, _, _>")] from: i64 },
        /// `[kind, number]`
        Item { number: i64 },
    }

    impl Request {
        rt::some_field!(from, from_mut, i64, "from", Ask);
        /// Returns the tag field `kind`, which identifies the variant.
        #[must_use]
        pub fn kind(&self) -> RequestKind {
            match self {
                Self::Empty { .. } => RequestKind::Empty,
                Self::Ask { .. } => RequestKind::Ask,
                Self::Item { .. } => RequestKind::Item,
            }
        }
        rt::some_field!(number, number_mut, i64, "number", Item);
    }
    rt::shapes!(
        Request { Empty {} with "kind" = RequestKind::Empty, Ask { from = "from" } with
        "kind" = RequestKind::Ask, Item { number = "number" } with "kind" =
        RequestKind::Item }
    );

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum RequestKind {
        /// `"ask"`
        Ask,
        /// `"empty"`
        Empty,
        /// `"item"`
        Item,
    }
    rt::tags!(RequestKind { Ask = "ask", Empty = "empty", Item = "item" });
    pub use rt::standard::ReliableLink;

    pub mod supplier {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `supply`, dqueue.tla:29
            Supply,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `request`, dqueue.tla:27
            pub request: rt::Slot<Request>,
            /// `next = 1`, dqueue.tla:27
            pub next: i64,
            /// `told = {}`, dqueue.tla:27
            pub told: rt::Set<i64>,
        }

        /// Archetype `Supplier`, dqueue.tla:26
        pub struct Supplier {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            network: rt::Resource<i64, Request>,
        }

        /// The resources and values that `Supplier::new` takes.
        pub struct SupplierParameters<Network> {
            pub network: Network,
        }

        impl Supplier {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: SupplierParameters<
                    impl rt::Bound<i64, Request> + ReliableLink,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Supply,
                        request: rt::Slot::Uninit,
                        next: 1,
                        told: rt::Set::<i64>::new(),
                    },
                    network: rt::Resource::of("network", parameters.network),
                })
            }

            /// `supply`, dqueue.tla:29
            //   while (told # Consumers) {
            //     request := network[self];
            //     if (next <= NumItems) {
            //       network[request.from] := [kind |-> Item, number |-> next];
            //       next := next + 1;
            //     } else {
            //       network[request.from] := [kind |-> Empty];
            //       told := told \cup {request.from};
            fn supply(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                if self.state.told != self.constants.consumers()? {
                    let network_read = self.network.read(section, &self.id)?;
                    let request = self.state.request.insert(network_read);
                    if self.state.next <= self.constants.num_items {
                        let value = Request::Item {
                            number: self.state.next,
                        };
                        self.network.write(section, request.from()?, value)?;
                        self.state.next = rt::add(self.state.next, 1)?;
                    } else {
                        let value = Request::Empty;
                        self.network.write(section, request.from()?, value)?;
                        self.state.told.insert(*request.from()?);
                    }
                    Ok(Label::Supply)
                } else {
                    Ok(Label::Done)
                }
            }
        }
        rt::archetype!(Supplier(request, next, told) { Supply => supply }; refs(network));
        rt::builder!(Supplier(i64), SupplierParameters<Network> { network: Network } where Network: rt::Bound<i64, Request> + ReliableLink);
    }
    pub use supplier::{Supplier, SupplierParameters};

    pub mod worker {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `ask`, dqueue.tla:45
            Ask,
            /// `take`, dqueue.tla:49
            Take,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `answer`, dqueue.tla:43
            pub answer: rt::Slot<Request>,
            /// `working = TRUE`, dqueue.tla:43
            pub working: bool,
        }

        /// Archetype `Worker`, dqueue.tla:42
        pub struct Worker {
            id: i64,
            state: State,
            network: rt::Resource<i64, Request>,
            done: rt::Resource<i64, rt::Seq<i64>>,
        }

        /// The resources and values that `Worker::new` takes.
        pub struct WorkerParameters<Network, Done> {
            pub network: Network,
            pub done: Done,
        }

        impl Worker {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: WorkerParameters<
                    impl rt::Bound<i64, Request> + ReliableLink,
                    impl rt::Bound<i64, rt::Seq<i64>> + rt::PlainVariable,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    state: State {
                        label: Label::Ask,
                        answer: rt::Slot::Uninit,
                        working: true,
                    },
                    network: rt::Resource::of("network", parameters.network),
                    done: rt::Resource::of("done", parameters.done),
                })
            }

            /// `ask`, dqueue.tla:45
            //   while (working) {
            //     network[Producer] := [kind |-> Ask, from |-> self];
            fn ask(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                if self.state.working {
                    let value = Request::Ask { from: self.id };
                    self.network.write(section, &PRODUCER, value)?;
                    Ok(Label::Take)
                } else {
                    Ok(Label::Done)
                }
            }

            /// `take`, dqueue.tla:49
            //   answer := network[self];
            //   if (answer.kind = Item) {
            //     done[self] := Append(done[self], answer.number);
            //   } else {
            //     working := FALSE;
            fn take(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let network_read = self.network.read(section, &self.id)?;
                let answer = self.state.answer.insert(network_read);
                if let Request::Item { number, .. } = answer {
                    let done_read = self.done.read(section, &self.id)?;
                    self.done.write(section, &self.id, rt::append(&done_read, number))?;
                } else {
                    self.state.working = false;
                }
                Ok(Label::Ask)
            }
        }
        rt::archetype!(Worker(answer, working) { Ask => ask, Take => take }; refs(network, done));
        rt::builder!(Worker(i64), WorkerParameters<Network, Done> { network: Network, done: Done } where Network: rt::Bound<i64, Request> + ReliableLink, Done: rt::Bound<i64, rt::Seq<i64>> + rt::PlainVariable);
    }
    pub use worker::{Worker, WorkerParameters};

    /// An in-memory resource that runs the mapping macro `ReliableLink` over the variable `network`.
    pub struct ReliableLinkOverNetwork {
        variable: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<Request>>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for ReliableLinkOverNetwork {
        type Index = i64;
        type Read = Request;
        type Write = Request;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<Request> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            let sender = section.pick(&rt::domain(&variable))?;
            let queue = variable.at(&sender)?.clone();
            variable = rt::function(
                &rt::filter(
                    &rt::domain(&variable),
                    |known| Ok(*known != sender || rt::len(&queue) > 1),
                )?,
                |other| -> rt::Eval<rt::Seq<Request>> {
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
            value: Request,
        ) -> rt::Step<()> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = rt::function(
                &rt::union(&rt::domain(&variable), &rt::Set::<i64>::from([process])),
                |other| -> rt::Eval<rt::Seq<Request>> {
                    Ok(
                        if *other != process {
                            variable.at(other)?.clone()
                        } else if variable.get(&process).is_some() {
                            rt::append(variable.at(other)?, &value)
                        } else {
                            rt::Seq::<Request>::from([value.clone()])
                        },
                    )
                },
            )?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(ReliableLinkOverNetwork: ReliableLink, rt::Function<i64, rt::Function<i64, rt::Seq<Request>>>);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `network = [node \in Nodes |-> <<>>]`, dqueue.tla:60
        pub network: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<Request>>>>,
        /// `done = [consumer \in Consumers |-> <<>>]`, dqueue.tla:61
        pub done: rt::Shared<rt::Function<i64, rt::Seq<i64>>>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let network = rt::function(
                &constants.nodes()?,
                |node| -> rt::Eval<rt::Function<i64, rt::Seq<Request>>> {
                    rt::convert::<
                        rt::Seq<rt::Value>,
                        rt::Function<i64, rt::Seq<Request>>,
                    >(&rt::Seq::<rt::Value>::new())
                },
            )?;
            let done = rt::function(
                &constants.consumers()?,
                |consumer| Ok(rt::Seq::<i64>::new()),
            )?;
            Ok(Self {
                network: rt::Shared::new(network),
                done: rt::Shared::new(done),
            })
        }

        /// Starts all processes that TLC checks. Fails if `Constants::check` or a process's `new` fails.
        pub fn spawn(
            &self,
            node: &mut impl rt::Spawn,
            constants: &::std::sync::Arc<Constants>,
        ) -> rt::Eval<()> {
            constants.check()?;
            let parameters = SupplierParameters {
                network: ReliableLinkOverNetwork::new(&self.network, constants),
            };
            node.spawn_fair(Supplier::new(PRODUCER, constants, parameters)?);
            for id in (&constants.consumers()?).iter().cloned() {
                let parameters = WorkerParameters {
                    network: ReliableLinkOverNetwork::new(&self.network, constants),
                    done: rt::Indexed::new(&self.done),
                };
                node.spawn_fair(Worker::new(id, constants, parameters)?);
            }
            Ok(())
        }
    }

    /// A snapshot of the values of all fields of `Variables`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct VariablesSnapshot {
        pub network: rt::Function<i64, rt::Function<i64, rt::Seq<Request>>>,
        pub done: rt::Function<i64, rt::Seq<i64>>,
    }
    rt::variables!(Variables, VariablesSnapshot { network, done });

    /// Returns the definition of the model's nodes. Add the bindings that it leaves open, and call `main`.
    pub fn deployment() -> Deployment {
        Deployment(rt::deploy::Deployment::default())
    }

    /// The nodes of `Queue`, with the bindings and services that the program adds.
    #[derive(Clone)]
    pub struct Deployment(rt::deploy::Deployment<Variables>);
    rt::wiring::deployment!(Deployment);

    impl Deployment {
        /// Replaces the standard resource of `network`, a `ReliableLink`.
        #[must_use]
        pub fn bind_network<
            T: ReliableLink<Index = i64, Read = Request, Write = Request>,
        >(
            self,
            make: impl Fn(
                &rt::deploy::BindContext<Constants, i64>,
            ) -> Result<T, rt::deploy::BoxError> + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.bind("network", make))
        }

        /// Replaces the storage of the plain variable `done`. It needs no index, as only `self` is used.
        #[must_use]
        pub fn bind_done<
            T: rt::PlainVariable<
                    Index: rt::wiring::OwnIndex<i64>,
                    Read = rt::Seq<i64>,
                    Write = rt::Seq<i64>,
                >,
        >(
            self,
            make: impl Fn(
                &rt::deploy::BindContext<Constants, i64>,
            ) -> Result<T, rt::deploy::BoxError> + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.bind_own("done", make))
        }

        /// Runs `service` as a task beside each process `producer`. An error stops the node.
        #[must_use]
        pub fn serve_producer<T: rt::deploy::Task<()>>(
            self,
            service: impl Fn(ProducerHandle) -> T + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.serve_process(service))
        }

        /// Runs `service` as a task beside each process `consumer`. An error stops the node.
        #[must_use]
        pub fn serve_consumer<T: rt::deploy::Task<()>>(
            self,
            service: impl Fn(ConsumerHandle) -> T + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.serve_process(service))
        }
    }

    /// A handle to a running process `producer`, dqueue.tla:63
    #[derive(Clone)]
    pub struct ProducerHandle(rt::deploy::Process<Constants, i64>);
    rt::wiring::handle!(ProducerHandle, "producer", i64);

    /// A handle to a running process `consumer`, dqueue.tla:66
    #[derive(Clone)]
    pub struct ConsumerHandle(rt::deploy::Process<Constants, i64>);
    rt::wiring::handle!(ConsumerHandle, "consumer", i64);

    impl ConsumerHandle {
        /// Returns the process's entry of the variable `done`. Fails if the program has replaced the resource.
        pub fn done(&self) -> rt::deploy::Result<rt::deploy::Variable<rt::Seq<i64>>> {
            self.0.handle("done")
        }
    }

    impl rt::wiring::Wiring for Variables {
        const NAME: &'static str = "Queue";
        fn checked() -> Option<Constants> {
            Some(Constants::for_production(3, 5))
        }

        fn constants(
            source: &mut impl rt::wiring::ConstantSource,
            base: Option<&Constants>,
        ) -> rt::deploy::Result<Constants> {
            Ok(
                Constants::for_production(
                    source.value("NumConsumers", base.map(|base| &base.num_consumers))?,
                    source.value("NumItems", base.map(|base| &base.num_items))?,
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
            let id: i64 = PRODUCER;
            if let Some(mut process) = node.process("producer", &id) {
                let parameters = SupplierParameters {
                    network: process
                        .parameter("network")
                        .over("network")
                        .at(&id)
                        .link::<
                            i64,
                            Request,
                        >(rt::wiring::Delivery::Reliable, &self.network)?,
                };
                process.spawn(Supplier::new(id, constants, parameters)?);
            }
            for id in (&constants.consumers()?).iter().cloned() {
                if let Some(mut process) = node.process("consumer", &id) {
                    let parameters = WorkerParameters {
                        network: process
                            .parameter("network")
                            .over("network")
                            .at(&id)
                            .link::<
                                i64,
                                Request,
                            >(rt::wiring::Delivery::Reliable, &self.network)?,
                        done: process
                            .parameter("done")
                            .over("done")
                            .at(&id)
                            .written()
                            .entries::<rt::Seq<i64>, _>(&self.done, 1)?,
                    };
                    process.spawn(Worker::new(id, constants, parameters)?);
                }
            }
            Ok(())
        }
    }
}

#[allow(unused_imports)]
pub use model::*;
