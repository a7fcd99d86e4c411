/// `Bracha`, generated from bracha.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0x5613_56cd_d6b2_6502);

    /// `Initial == "initial"`, bracha.tla:30
    pub const INITIAL: rt::Str = rt::Str::literal("initial");

    /// `Echo == "echo"`, bracha.tla:31
    pub const ECHO: rt::Str = rt::Str::literal("echo");

    /// `Ready == "ready"`, bracha.tla:32
    pub const READY: rt::Str = rt::Str::literal("ready");

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `NumNodes`, bracha.tla:11
        pub num_nodes: i64,
        /// `NumBroadcasts`, bracha.tla:12
        pub num_broadcasts: i64,
        /// `Liars`, bracha.tla:14
        pub liars: rt::Set<i64>,
        /// `Values`, bracha.tla:14
        pub values: rt::Set<rt::Str>,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked() -> Self {
            Self {
                num_nodes: 4,
                num_broadcasts: 1,
                liars: rt::Set::from([1]),
                values: rt::Set::from([
                    rt::Str::literal("heads"),
                    rt::Str::literal("tails"),
                ]),
            }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_nodes > 0 && rt::cardinality(&self.liars) <= self.faults()?,
                "ASSUME NumNodes > 0 /\\ Cardinality(Liars) <= Faults (bracha.tla:19:8)",
            )
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_nodes: i64, liars: rt::Set<i64>) -> Self {
            Self {
                num_nodes,
                liars,
                num_broadcasts: 1,
                values: rt::Set::from([
                    rt::Str::literal("heads"),
                    rt::Str::literal("tails"),
                ]),
            }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            rt::assume(self.num_nodes > 0, "ASSUME NumNodes > 0 (bracha.tla:19:8)")?;
            rt::assume(
                rt::cardinality(&self.liars) <= self.faults()?,
                "ASSUME Cardinality(Liars) <= Faults (bracha.tla:19:24)",
            )
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(MODEL_HASH, &(&self.num_nodes, &self.liars))
        }

        /// `Broadcasts == 1..NumBroadcasts`, bracha.tla:23
        pub fn broadcasts(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_broadcasts)
        }

        /// `Honest == Nodes \ Liars`, bracha.tla:22
        pub fn honest(&self) -> rt::Eval<rt::Set<i64>> {
            Ok(rt::difference(&self.nodes()?, &self.liars))
        }

        /// `Nodes == 1..NumNodes`, bracha.tla:21
        pub fn nodes(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_nodes)
        }

        /// `Sender(broadcast) == 1 + ((broadcast - 1) % NumNodes)`, bracha.tla:24
        pub fn sender(&self, broadcast: i64) -> rt::Eval<i64> {
            rt::add(1, rt::modulo(rt::subtract(broadcast, 1)?, self.num_nodes)?)
        }

        /// `Quorum == (NumNodes + Faults) \div 2 + 1`, bracha.tla:27
        pub fn quorum(&self) -> rt::Eval<i64> {
            rt::add(rt::divide(rt::add(self.num_nodes, self.faults()?)?, 2)?, 1)
        }

        /// `Faults == (NumNodes - 1) \div 3`, bracha.tla:17
        pub fn faults(&self) -> rt::Eval<i64> {
            rt::divide(rt::subtract(self.num_nodes, 1)?, 3)
        }

        /// `Named`, bracha.tla:35
        pub fn named(
            &self,
            heard: &rt::Function<i64, rt::Str>,
            count: i64,
        ) -> rt::Eval<rt::Set<rt::Str>> {
            rt::filter(
                &rt::map(
                    &rt::domain(heard),
                    |node| -> rt::Eval<rt::Str> { Ok(heard.at(node)?.clone()) },
                )?,
                |value| Ok(
                    rt::cardinality(
                        &rt::filter(
                            &rt::domain(heard),
                            |node| Ok(*heard.at(node)? == *value),
                        )?,
                    ) >= count,
                ),
            )
        }
    }
    rt::identity!(Constants);

    /// Mapping macro `SignedLink`, bracha.tla:43. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `SignedLink`",
        label = "the parameter is mapped via `SignedLink`",
        note = "if the resource behaves like the macro, declare that with `impl SignedLink for …`"
    )]
    pub trait SignedLink: rt::MappingMacro {}

    /// Mapping macro `Wish`, bracha.tla:55. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Wish`",
        label = "the parameter is mapped via `Wish`",
        note = "if the resource behaves like the macro, declare that with `impl Wish for …`"
    )]
    pub trait Wish: rt::MappingMacro {}

    /// Mapping macro `Delivery`, bracha.tla:67. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Delivery`",
        label = "the parameter is mapped via `Delivery`",
        note = "if the resource behaves like the macro, declare that with `impl Delivery for …`"
    )]
    pub trait Delivery: rt::MappingMacro {}

    pub mod node {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `listen`, bracha.tla:79
            Listen,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `broadcast`, bracha.tla:76
            pub broadcast: i64,
            /// `started = FALSE`, bracha.tla:77
            pub started: bool,
            /// `echoed = FALSE`, bracha.tla:77
            pub echoed: bool,
            /// `ready = FALSE`, bracha.tla:77
            pub ready: bool,
            /// `done = FALSE`, bracha.tla:77
            pub done: bool,
        }

        /// Archetype `Node`, bracha.tla:76
        pub struct Node {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            said: rt::Resource<(i64, rt::Str), rt::Function<i64, rt::Str>, rt::Str>,
            wish: rt::Resource<(), rt::Str>,
            delivered: rt::Resource<i64, rt::Str>,
        }

        /// The resources and values that `Node::new` takes.
        pub struct NodeParameters<Said, WishResource, Delivered> {
            pub said: Said,
            pub wish: WishResource,
            pub delivered: Delivered,
            pub broadcast: i64,
        }

        impl Node {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: NodeParameters<
                    impl rt::Bound<
                        (i64, rt::Str),
                        rt::Function<i64, rt::Str>,
                        rt::Str,
                    > + SignedLink,
                    impl rt::Bound<(), rt::Str> + Wish,
                    impl rt::Bound<i64, rt::Str> + Delivery,
                >,
            ) -> rt::Eval<Self> {
                let broadcast = parameters.broadcast;
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Listen,
                        broadcast,
                        started: false,
                        echoed: false,
                        ready: false,
                        done: false,
                    },
                    said: rt::Resource::of("said", parameters.said),
                    wish: rt::Resource::of("wish", parameters.wish),
                    delivered: rt::Resource::of("delivered", parameters.delivered),
                })
            }

            /// `listen`, bracha.tla:79
            //   while (~done) {
            //     either {
            //       await self = Sender(broadcast) /\ ~started;
            //       started := TRUE;
            //       said[broadcast][Initial] := wish;
            //     } or {
            //       await ~echoed;
            //       with (heard = said[broadcast][Initial]) {
            //         await Sender(broadcast) \in DOMAIN heard;
            //         echoed := TRUE;
            //         said[broadcast][Echo] := heard[Sender(broadcast)];
            //       };
            //     } or {
            //       await ~ready;
            //       with (value \in Named(said[broadcast][Echo], Quorum)) {
            //         ready := TRUE;
            //         said[broadcast][Ready] := value;
            //       };
            //     } or {
            //       await ~ready;
            //       \* At least one of these nodes is honest.
            //       with (value \in Named(said[broadcast][Ready], Faults + 1)) {
            //         ready := TRUE;
            //         said[broadcast][Ready] := value;
            //       };
            //     } or {
            //       await ready;
            //       \* Enough of these nodes are honest that every other honest node will become ready too.
            //       with (value \in Named(said[broadcast][Ready], 2 * Faults + 1)) {
            //         done := TRUE;
            //         delivered[self] := value;
            fn listen(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                if !self.state.done {
                    match section
                        .either_enabled(
                            &[
                                true,
                                !self.state.echoed,
                                !self.state.ready,
                                !self.state.ready,
                                self.state.ready,
                            ],
                        )
                    {
                        0 => {
                            let condition = self.id
                                == self.constants.sender(self.state.broadcast)?
                                && !self.state.started;
                            section.wait_for(condition)?;
                            self.state.started = true;
                            let wish_read = self.wish.read(section, &())?;
                            self.said
                                .write(
                                    section,
                                    &(self.state.broadcast, INITIAL.clone()),
                                    wish_read,
                                )?;
                        }
                        1 => {
                            section.wait_for(!self.state.echoed)?;
                            let said_read = self
                                .said
                                .read(section, &(self.state.broadcast, INITIAL.clone()))?;
                            let heard = said_read;
                            let condition = heard
                                .get(&self.constants.sender(self.state.broadcast)?)
                                .is_some();
                            section.wait_for(condition)?;
                            self.state.echoed = true;
                            let value = heard
                                .at(&self.constants.sender(self.state.broadcast)?)?
                                .clone();
                            self.said
                                .write(
                                    section,
                                    &(self.state.broadcast, ECHO.clone()),
                                    value,
                                )?;
                        }
                        2 => {
                            section.wait_for(!self.state.ready)?;
                            let said_read = self
                                .said
                                .read(section, &(self.state.broadcast, ECHO.clone()))?;
                            let value_2 = section
                                .pick(
                                    &self.constants.named(&said_read, self.constants.quorum()?)?,
                                )?;
                            self.state.ready = true;
                            self.said
                                .write(
                                    section,
                                    &(self.state.broadcast, READY.clone()),
                                    value_2.clone(),
                                )?;
                        }
                        3 => {
                            section.wait_for(!self.state.ready)?;
                            let said_read = self
                                .said
                                .read(section, &(self.state.broadcast, READY.clone()))?;
                            let value_2 = section
                                .pick(
                                    &self
                                        .constants
                                        .named(&said_read, rt::add(self.constants.faults()?, 1)?)?,
                                )?;
                            self.state.ready = true;
                            self.said
                                .write(
                                    section,
                                    &(self.state.broadcast, READY.clone()),
                                    value_2.clone(),
                                )?;
                        }
                        _ => {
                            section.wait_for(self.state.ready)?;
                            let said_read = self
                                .said
                                .read(section, &(self.state.broadcast, READY.clone()))?;
                            let value_2 = section
                                .pick(
                                    &self
                                        .constants
                                        .named(
                                            &said_read,
                                            rt::add(rt::multiply(2, self.constants.faults()?)?, 1)?,
                                        )?,
                                )?;
                            self.state.done = true;
                            self.delivered.write(section, &self.id, value_2.clone())?;
                        }
                    }
                    Ok(Label::Listen)
                } else {
                    Ok(Label::Done)
                }
            }
        }
        rt::archetype!(Node(broadcast, started, echoed, ready, done) { Listen => listen }; refs(said, wish, delivered));
        rt::builder!(Node(i64), NodeParameters<Said, WishResource, Delivered> { said: Said, wish: WishResource, delivered: Delivered, broadcast: i64 } where Said: rt::Bound<(i64, rt::Str,), rt::Function<i64, rt::Str>, rt::Str> + SignedLink, WishResource: rt::Bound<(), rt::Str> + Wish, Delivered: rt::Bound<i64, rt::Str> + Delivery);
    }
    pub use node::{Node, NodeParameters};

    pub mod silence {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `fall`, bracha.tla:129
            Fall,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
        }

        /// Archetype `silence`, bracha.tla:127
        pub struct Silence {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            said: rt::Resource<
                (),
                rt::Function<i64, rt::Function<rt::Str, rt::Function<i64, rt::Str>>>,
            >,
        }

        /// The resources and values that `Silence::new` takes.
        pub struct SilenceParameters<Said> {
            pub said: Said,
        }

        impl Silence {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: SilenceParameters<
                    impl rt::Bound<
                        (),
                        rt::Function<
                            i64,
                            rt::Function<rt::Str, rt::Function<i64, rt::Str>>,
                        >,
                    > + rt::PlainVariable,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State { label: Label::Fall },
                    said: rt::Resource::of("said", parameters.said),
                })
            }

            /// `fall`, bracha.tla:129
            //   said := [broadcast \in Broadcasts |-> [kind \in {Initial, Echo, Ready} |->
            //              [node \in (DOMAIN said[broadcast][kind]) \ Liars |-> said[broadcast][kind][node]]]];
            fn fall(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let said_read = self.said.read(section, &())?;
                let value = rt::function(
                    &self.constants.broadcasts()?,
                    |
                        broadcast,
                    | -> rt::Eval<rt::Function<rt::Str, rt::Function<i64, rt::Str>>> {
                        rt::function(
                            &rt::Set::<
                                rt::Str,
                            >::from([INITIAL.clone(), ECHO.clone(), READY.clone()]),
                            |kind| -> rt::Eval<rt::Function<i64, rt::Str>> {
                                rt::function(
                                    &rt::difference(
                                        &rt::domain(said_read.at(broadcast)?.at(kind)?),
                                        &self.constants.liars,
                                    ),
                                    |node| -> rt::Eval<rt::Str> {
                                        Ok(said_read.at(broadcast)?.at(kind)?.at(node)?.clone())
                                    },
                                )
                            },
                        )
                    },
                )?;
                self.said.write(section, &(), value)?;
                Ok(Label::Done)
            }
        }
        rt::archetype!(Silence = "silence" { Fall => fall }; refs(said));
        rt::builder!(Silence(i64), SilenceParameters<Said> { said: Said } where Said: rt::Bound<(), rt::Function<i64, rt::Function<rt::Str, rt::Function<i64, rt::Str>>>> + rt::PlainVariable);
    }
    pub use silence::{Silence, SilenceParameters};

    /// An in-memory resource that runs the mapping macro `SignedLink` over the variable `said`.
    pub struct SignedLinkOverSaid {
        variable: rt::Shared<
            rt::Function<i64, rt::Function<rt::Str, rt::Function<i64, rt::Str>>>,
        >,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for SignedLinkOverSaid {
        type Index = (i64, rt::Str);
        type Read = rt::Function<i64, rt::Str>;
        type Write = rt::Str;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &(i64, rt::Str),
        ) -> rt::Step<rt::Function<i64, rt::Str>> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let variable = self
                .variable
                .view(section)?
                .at((&index.0))?
                .at((&index.1))?
                .clone();
            let heard = section.pick(&rt::power_set(&rt::domain(&variable))?)?;
            let lies = section
                .pick(
                    &rt::function_set(&self.constants.liars, &self.constants.values)?,
                )?;
            let result = rt::function(
                &heard,
                |node| -> rt::Eval<rt::Str> {
                    Ok(
                        if self.constants.liars.contains(node) {
                            lies.at(node)?.clone()
                        } else {
                            variable.at(node)?.clone()
                        },
                    )
                },
            )?;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &(i64, rt::Str),
            value_2: rt::Str,
        ) -> rt::Step<()> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self
                .variable
                .view(section)?
                .at((&index.0))?
                .at((&index.1))?
                .clone();
            variable = rt::with_entry(process, value_2.clone(), variable.clone());
            *self.variable.get_mut(section).at_mut((&index.0))?.at_mut((&index.1))? = variable;
            Ok(())
        }
    }
    rt::over_variable!(SignedLinkOverSaid: SignedLink, rt::Function<i64, rt::Function<rt::Str, rt::Function<i64, rt::Str>>>);

    /// An in-memory resource that runs the mapping macro `Wish` over the variable `wish`.
    pub struct WishOverWish {
        variable: rt::Shared<bool>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for WishOverWish {
        type Index = ();
        type Read = rt::Str;
        type Write = rt::Str;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<rt::Str> {
            let variable = self.variable.view(section)?.clone();
            let value_2 = section.pick(&self.constants.values)?;
            Ok(value_2.clone())
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value_2: rt::Str,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            section.assert(false, "FALSE", "bracha.tla:62:14")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(WishOverWish: Wish, bool);

    /// An in-memory resource that runs the mapping macro `Delivery` over the variable `delivered`.
    pub struct DeliveryOverDelivered {
        variable: rt::Shared<rt::Function<i64, rt::Str>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for DeliveryOverDelivered {
        type Index = i64;
        type Read = rt::Str;
        type Write = rt::Str;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<rt::Str> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "bracha.tla:69:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value_2: rt::Str,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = value_2.clone();
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(DeliveryOverDelivered: Delivery, rt::Function<i64, rt::Str>);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `said = [broadcast \in Broadcasts |-> [kind \in {Initial, Echo, Ready} |-> [liar \in Liars |-> ""]]]`, bracha.tla:117
        pub said: rt::Shared<
            rt::Function<i64, rt::Function<rt::Str, rt::Function<i64, rt::Str>>>,
        >,
        /// `wish = TRUE`, bracha.tla:118
        pub wish: rt::Shared<bool>,
        /// `delivered = [node \in Honest |-> ""]`, bracha.tla:119
        pub delivered: rt::Shared<rt::Function<i64, rt::Str>>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let said = rt::function(
                &constants.broadcasts()?,
                |
                    broadcast,
                | -> rt::Eval<rt::Function<rt::Str, rt::Function<i64, rt::Str>>> {
                    rt::function(
                        &rt::Set::<
                            rt::Str,
                        >::from([INITIAL.clone(), ECHO.clone(), READY.clone()]),
                        |kind| -> rt::Eval<rt::Function<i64, rt::Str>> {
                            rt::function(
                                &constants.liars,
                                |liar| Ok(rt::Str::literal("")),
                            )
                        },
                    )
                },
            )?;
            let wish = true;
            let delivered = rt::function(
                &constants.honest()?,
                |node| Ok(rt::Str::literal("")),
            )?;
            Ok(Self {
                said: rt::Shared::new(said),
                wish: rt::Shared::new(wish),
                delivered: rt::Shared::new(delivered),
            })
        }

        /// Starts all processes that TLC checks. Fails if `Constants::check` or a process's `new` fails.
        pub fn spawn(
            &self,
            node: &mut impl rt::Spawn,
            constants: &::std::sync::Arc<Constants>,
        ) -> rt::Eval<()> {
            constants.check()?;
            for id in (&constants.honest()?).iter().cloned() {
                let parameters = NodeParameters {
                    said: SignedLinkOverSaid::new(&self.said, constants),
                    wish: WishOverWish::new(&self.wish, constants),
                    delivered: DeliveryOverDelivered::new(&self.delivered, constants),
                    broadcast: 1,
                };
                node.spawn_fair(Node::new(id, constants, parameters)?);
            }
            let parameters = SilenceParameters {
                said: self.said.clone(),
            };
            node.spawn(Silence::new(0, constants, parameters)?);
            Ok(())
        }
    }

    /// A snapshot of the values of all fields of `Variables`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct VariablesSnapshot {
        pub said: rt::Function<i64, rt::Function<rt::Str, rt::Function<i64, rt::Str>>>,
        pub wish: bool,
        pub delivered: rt::Function<i64, rt::Str>,
    }
    rt::variables!(Variables, VariablesSnapshot { said, wish, delivered });
}

#[allow(unused_imports)]
pub use model::*;
