/// `ShopCart`, generated from shopcart.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0x0de8_55e0_a894_4644);

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `NumNodes`, shopcart.tla:14
        pub num_nodes: i64,
        /// `Items`, shopcart.tla:15
        pub items: rt::Set<rt::Str>,
        /// `Changes`, shopcart.tla:17
        pub changes: i64,
        /// `Crashes`, shopcart.tla:17
        pub crashes: i64,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked() -> Self {
            Self {
                num_nodes: 3,
                items: rt::Set::from([rt::Str::literal("apple")]),
                changes: 3,
                crashes: 1,
            }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            rt::assume(self.num_nodes > 0, "ASSUME NumNodes > 0 (shopcart.tla:19:8)")
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_nodes: i64) -> Self {
            Self {
                num_nodes,
                items: rt::Set::from([rt::Str::literal("apple")]),
                changes: 3,
                crashes: 1,
            }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            rt::assume(self.num_nodes > 0, "ASSUME NumNodes > 0 (shopcart.tla:19:8)")
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(MODEL_HASH, &(&self.num_nodes,))
        }

        /// `Nodes == 1..NumNodes`, shopcart.tla:21
        pub fn nodes(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_nodes)
        }

        /// `Empty == [holds |-> {}, heard |-> {}, removed |-> {}]`, shopcart.tla:32
        pub fn empty(&self) -> Replica {
            Replica {
                holds: rt::Set::<Addition>::new(),
                heard: rt::Set::<Addition>::new(),
                removed: rt::Set::<Addition>::new(),
            }
        }

        /// `Now(states) == states[Len(states)]`, shopcart.tla:53
        pub fn now(&self, states: &rt::Seq<Replica>) -> rt::Eval<Replica> {
            Ok(states.at(rt::len(states))?.clone())
        }

        /// `Content(replica) == {addition.item : addition \in replica.holds}`, shopcart.tla:34
        pub fn content(&self, replica: &Replica) -> rt::Eval<rt::Set<rt::Str>> {
            rt::map(&replica.holds, |addition| Ok(addition.item.clone()))
        }

        /// `Changed`, shopcart.tla:37
        pub fn changed(
            &self,
            replica: &Replica,
            node: i64,
            content: &rt::Set<rt::Str>,
        ) -> rt::Eval<Replica> {
            let number = rt::lazy(|| -> rt::Eval<i64> {
                rt::add(
                    rt::cardinality(
                        &rt::filter(&replica.heard, |addition| Ok(addition.by == node))?,
                    ),
                    1,
                )
            });
            let added = rt::map(
                &rt::difference(content, &self.content(replica)?),
                |item| -> rt::Eval<Addition> {
                    Ok(Addition {
                        item: item.clone(),
                        by: node,
                        number: number.clone()?,
                    })
                },
            )?;
            let dropped = rt::filter(
                &replica.holds,
                |addition| Ok(!content.contains(&addition.item)),
            )?;
            Ok(Replica {
                holds: rt::union(&rt::difference(&replica.holds, &dropped), &added),
                heard: rt::union(&replica.heard, &added),
                removed: rt::union(&replica.removed, &dropped),
            })
        }

        /// `Then(states, replica) == IF replica = Now(states) THEN states ELSE Append(states, replica)`, shopcart.tla:54
        pub fn then(
            &self,
            states: rt::Seq<Replica>,
            replica: &Replica,
        ) -> rt::Eval<rt::Seq<Replica>> {
            Ok(
                if *replica == self.now(&states)? {
                    states
                } else {
                    rt::append(states, replica)
                },
            )
        }

        /// `Merged`, shopcart.tla:47
        pub fn merged(&self, ours: &Replica, theirs: &Replica) -> Replica {
            Replica {
                holds: rt::union(
                    &rt::union(
                        &rt::intersection(&ours.holds, &theirs.holds),
                        &rt::difference(&ours.holds, &theirs.heard),
                    ),
                    &rt::difference(&theirs.holds, &ours.heard),
                ),
                heard: rt::union(&ours.heard, &theirs.heard),
                removed: rt::union(&ours.removed, &theirs.removed),
            }
        }
    }
    rt::identity!(Constants);

    /// A record `[by, item, number]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Addition {
        #[serde(deserialize_with = "rt::field_of::<Addition, _, _>")]
        pub by: i64,
        pub item: rt::Str,
        pub number: i64,
    }
    rt::record!(Addition { by = "by", item = "item", number = "number" });

    /// A record `[heard, holds, removed]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Replica {
        #[serde(deserialize_with = "rt::field_of::<Replica, _, _>")]
        pub heard: rt::Set<Addition>,
        pub holds: rt::Set<Addition>,
        pub removed: rt::Set<Addition>,
    }
    rt::record!(Replica { heard = "heard", holds = "holds", removed = "removed" });

    /// A record `[item, kind]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Change {
        #[serde(deserialize_with = "rt::field_of::<Change, _, _>")]
        pub item: rt::Str,
        pub kind: ChangeKind,
    }
    rt::record!(Change { item = "item", kind = "kind" });

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum ChangeKind {
        /// `"drop"`
        Drop,
        /// `"put"`
        Put,
    }
    rt::tags!(ChangeKind { Drop = "drop", Put = "put" });

    /// Mapping macro `AddWins`, shopcart.tla:59. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `AddWins`",
        label = "the parameter is mapped via `AddWins`",
        note = "if the resource behaves like the macro, declare that with `impl AddWins for …`"
    )]
    pub trait AddWins: rt::MappingMacro {}

    /// Mapping macro `Wish`, shopcart.tla:69. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Wish`",
        label = "the parameter is mapped via `Wish`",
        note = "if the resource behaves like the macro, declare that with `impl Wish for …`"
    )]
    pub trait Wish: rt::MappingMacro {}

    /// Mapping macro `Screen`, shopcart.tla:83. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Screen`",
        label = "the parameter is mapped via `Screen`",
        note = "if the resource behaves like the macro, declare that with `impl Screen for …`"
    )]
    pub trait Screen: rt::MappingMacro {}

    /// Mapping macro `Sometimes`, shopcart.tla:93. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Sometimes`",
        label = "the parameter is mapped via `Sometimes`",
        note = "if the resource behaves like the macro, declare that with `impl Sometimes for …`"
    )]
    pub trait Sometimes: rt::MappingMacro {}

    pub mod shopper {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `start`, shopcart.tla:107
            Start,
            /// `shop`, shopcart.tla:111
            Shop,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `seen = {}`, shopcart.tla:105
            pub seen: rt::Set<rt::Str>,
        }

        /// Archetype `Shopper`, shopcart.tla:104
        pub struct Shopper {
            id: i64,
            state: State,
            cart: rt::Resource<i64, rt::Set<rt::Str>>,
            wish: rt::Resource<(), Change>,
            screen: rt::Resource<i64, rt::Set<rt::Str>>,
            crash: rt::Resource<(), bool>,
        }

        /// The resources and values that `Shopper::new` takes.
        pub struct ShopperParameters<Cart, WishResource, ScreenResource, Crash> {
            pub cart: Cart,
            pub wish: WishResource,
            pub screen: ScreenResource,
            pub crash: Crash,
        }

        impl Shopper {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: ShopperParameters<
                    impl rt::Bound<i64, rt::Set<rt::Str>> + AddWins,
                    impl rt::Bound<(), Change> + Wish,
                    impl rt::Bound<i64, rt::Set<rt::Str>> + Screen,
                    impl rt::Bound<(), bool> + Sometimes,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    state: State {
                        label: Label::Start,
                        seen: rt::Set::<rt::Str>::new(),
                    },
                    cart: rt::Resource::of("cart", parameters.cart),
                    wish: rt::Resource::of("wish", parameters.wish),
                    screen: rt::Resource::of("screen", parameters.screen),
                    crash: rt::Resource::of("crash", parameters.crash),
                })
            }

            /// `start`, shopcart.tla:107
            //   seen := cart[self];
            //   screen[self] := seen;
            fn start(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let cart_read = self.cart.read(section, &self.id)?;
                self.state.seen = cart_read;
                self.screen.write(section, &self.id, self.state.seen.clone())?;
                Ok(Label::Shop)
            }

            /// `shop`, shopcart.tla:111
            //   while (TRUE) {
            //     either {
            //       with (change = wish) {
            //         if (change.kind = Put) {
            //           cart[self] := cart[self] \cup {change.item};
            //         } else {
            //           cart[self] := cart[self] \ {change.item};
            //         };
            //         seen := cart[self];
            //         screen[self] := seen;
            //         \* Read your writes: a user sees their own change immediately.
            //         assert (change.item \in seen) = (change.kind = Put);
            //       };
            //     } or {
            //       await cart[self] # seen;
            //       seen := cart[self];
            //       screen[self] := seen;
            //     } or {
            //       await crash;
            fn shop(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                match section.either(3) {
                    0 => {
                        let wish_read = self.wish.read(section, &())?;
                        let change = wish_read;
                        if change.kind == ChangeKind::Put {
                            let cart_read = self.cart.read(section, &self.id)?;
                            self.cart
                                .write(
                                    section,
                                    &self.id,
                                    rt::union(
                                        &cart_read,
                                        &rt::Set::<rt::Str>::from([change.item.clone()]),
                                    ),
                                )?;
                        } else {
                            let cart_read = self.cart.read(section, &self.id)?;
                            self.cart
                                .write(
                                    section,
                                    &self.id,
                                    rt::difference(
                                        &cart_read,
                                        &rt::Set::<rt::Str>::from([change.item.clone()]),
                                    ),
                                )?;
                        }
                        let cart_read = self.cart.read(section, &self.id)?;
                        self.state.seen = cart_read;
                        self.screen.write(section, &self.id, self.state.seen.clone())?;
                        section
                            .assert(
                                self.state.seen.contains(&change.item)
                                    == (change.kind == ChangeKind::Put),
                                "(change.item \\in seen) = (change.kind = Put)",
                                "shopcart.tla:123:20",
                            )?;
                        Ok(Label::Shop)
                    }
                    1 => {
                        let cart_read = self.cart.read(section, &self.id)?;
                        section.wait_for(cart_read != self.state.seen)?;
                        let cart_read_2 = self.cart.read(section, &self.id)?;
                        self.state.seen = cart_read_2;
                        self.screen.write(section, &self.id, self.state.seen.clone())?;
                        Ok(Label::Shop)
                    }
                    _ => {
                        let crash_read = self.crash.read(section, &())?;
                        section.wait_for(crash_read)?;
                        Ok(Label::Start)
                    }
                }
            }
        }
        rt::archetype!(Shopper(seen) { Start => start, Shop => shop }; refs(cart, wish, screen, crash));
        rt::builder!(Shopper(i64), ShopperParameters<Cart, WishResource, ScreenResource, Crash> { cart: Cart, wish: WishResource, screen: ScreenResource, crash: Crash } where Cart: rt::Bound<i64, rt::Set<rt::Str>> + AddWins, WishResource: rt::Bound<(), Change> + Wish, ScreenResource: rt::Bound<i64, rt::Set<rt::Str>> + Screen, Crash: rt::Bound<(), bool> + Sometimes);
    }
    pub use shopper::{Shopper, ShopperParameters};

    pub mod hearing {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `hear`, shopcart.tla:157
            Hear,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
        }

        /// Archetype `hearing`, shopcart.tla:155
        pub struct Hearing {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            carts: rt::Resource<(), rt::Function<i64, rt::Seq<Replica>>>,
        }

        /// The resources and values that `Hearing::new` takes.
        pub struct HearingParameters<Carts> {
            pub carts: Carts,
        }

        impl Hearing {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: HearingParameters<
                    impl rt::Bound<
                        (),
                        rt::Function<i64, rt::Seq<Replica>>,
                    > + rt::PlainVariable,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State { label: Label::Hear },
                    carts: rt::Resource::of("carts", parameters.carts),
                })
            }

            /// `hear`, shopcart.tla:157
            //   while (TRUE) {
            //     with (node = -self;
            //           other \in Nodes;
            //           at \in 1..Len(carts[other]);
            //           after = Merged(Now(carts[node]), carts[other][at])) {
            //       await after # Now(carts[node]);
            //       carts[node] := Append(carts[node], after);
            fn hear(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let node: rt::Eval<i64> = rt::deferred(|| rt::negate(self.id));
                let other = section.pick(&self.constants.nodes()?)?;
                let carts_read = self.carts.read(section, &())?;
                let at = section.pick(&rt::range(1, rt::len(carts_read.at(&other)?))?)?;
                let after = self
                    .constants
                    .merged(
                        &self.constants.now(carts_read.at(rt::needed(&node)?)?)?,
                        carts_read.at(&other)?.at(at)?,
                    );
                let condition = after
                    != self.constants.now(carts_read.at(rt::needed(&node)?)?)?;
                section.wait_for(condition)?;
                let value = {
                    let mut changed = carts_read.clone();
                    *changed.at_mut(rt::needed(&node)?)? = rt::append(
                        carts_read.at(rt::needed(&node)?)?,
                        &after,
                    );
                    changed
                };
                self.carts.write(section, &(), value)?;
                Ok(Label::Hear)
            }
        }
        rt::archetype!(Hearing = "hearing" { Hear => hear }; refs(carts));
        rt::builder!(Hearing(i64), HearingParameters<Carts> { carts: Carts } where Carts: rt::Bound<(), rt::Function<i64, rt::Seq<Replica>>> + rt::PlainVariable);
    }
    pub use hearing::{Hearing, HearingParameters};

    /// An in-memory resource that runs the mapping macro `AddWins` over the variable `carts`.
    pub struct AddWinsOverCarts {
        variable: rt::Shared<rt::Function<i64, rt::Seq<Replica>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for AddWinsOverCarts {
        type Index = i64;
        type Read = rt::Set<rt::Str>;
        type Write = rt::Set<rt::Str>;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
        ) -> rt::Step<rt::Set<rt::Str>> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let variable = self.variable.view(section)?.at(index)?.clone();
            let result = self.constants.content(&self.constants.now(&variable)?)?;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: rt::Set<rt::Str>,
        ) -> rt::Step<()> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = self
                .constants
                .then(
                    variable.clone(),
                    &self
                        .constants
                        .changed(&self.constants.now(&variable)?, process, &value)?,
                )?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(AddWinsOverCarts: AddWins, rt::Function<i64, rt::Seq<Replica>>);

    /// An in-memory resource that runs the mapping macro `Wish` over the variable `wishes`.
    pub struct WishOverWishes {
        variable: rt::Shared<i64>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for WishOverWishes {
        type Index = ();
        type Read = Change;
        type Write = Change;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<Change> {
            let mut variable = self.variable.view(section)?.clone();
            section.wait_for(variable > 0)?;
            variable = rt::subtract(variable, 1)?;
            let kind = section
                .pick(
                    &rt::Set::<ChangeKind>::from([ChangeKind::Put, ChangeKind::Drop]),
                )?;
            let item = section.pick(&self.constants.items)?;
            let result = Change { kind, item: item.clone() };
            *self.variable.get_mut(section) = variable;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: Change,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            section.assert(false, "FALSE", "shopcart.tla:78:14")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(WishOverWishes: Wish, i64);

    /// An in-memory resource that runs the mapping macro `Screen` over the variable `screens`.
    pub struct ScreenOverScreens {
        variable: rt::Shared<rt::Function<i64, rt::Set<rt::Str>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for ScreenOverScreens {
        type Index = i64;
        type Read = rt::Set<rt::Str>;
        type Write = rt::Set<rt::Str>;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
        ) -> rt::Step<rt::Set<rt::Str>> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "shopcart.tla:85:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: rt::Set<rt::Str>,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = value.clone();
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(ScreenOverScreens: Screen, rt::Function<i64, rt::Set<rt::Str>>);

    /// An in-memory resource that runs the mapping macro `Sometimes` over the variable `crashes`.
    pub struct SometimesOverCrashes {
        variable: rt::Shared<i64>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for SometimesOverCrashes {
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
            section.assert(false, "FALSE", "shopcart.tla:100:14")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(SometimesOverCrashes: Sometimes, i64);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `carts = [node \in Nodes |-> <<Empty>>]`, shopcart.tla:137
        pub carts: rt::Shared<rt::Function<i64, rt::Seq<Replica>>>,
        /// `screens = [node \in Nodes |-> {}]`, shopcart.tla:138
        pub screens: rt::Shared<rt::Function<i64, rt::Set<rt::Str>>>,
        /// `wishes = Changes`, shopcart.tla:139
        pub wishes: rt::Shared<i64>,
        /// `crashes = Crashes`, shopcart.tla:140
        pub crashes: rt::Shared<i64>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let carts = rt::function(
                &constants.nodes()?,
                |node| Ok(rt::Seq::<Replica>::from([constants.empty()])),
            )?;
            let screens = rt::function(
                &constants.nodes()?,
                |node| Ok(rt::Set::<rt::Str>::new()),
            )?;
            let wishes = constants.changes;
            let crashes = constants.crashes;
            Ok(Self {
                carts: rt::Shared::new(carts),
                screens: rt::Shared::new(screens),
                wishes: rt::Shared::new(wishes),
                crashes: rt::Shared::new(crashes),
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
                let parameters = ShopperParameters {
                    cart: AddWinsOverCarts::new(&self.carts, constants),
                    wish: WishOverWishes::new(&self.wishes, constants),
                    screen: ScreenOverScreens::new(&self.screens, constants),
                    crash: SometimesOverCrashes::new(&self.crashes, constants),
                };
                node.spawn_fair(Shopper::new(id, constants, parameters)?);
            }
            for id in (&rt::map(
                &constants.nodes()?,
                |node| -> rt::Eval<i64> { rt::negate(*node) },
            )?)
                .iter()
                .cloned()
            {
                let parameters = HearingParameters {
                    carts: self.carts.clone(),
                };
                node.spawn_fair(Hearing::new(id, constants, parameters)?);
            }
            Ok(())
        }
    }

    /// A snapshot of the values of all fields of `Variables`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct VariablesSnapshot {
        pub carts: rt::Function<i64, rt::Seq<Replica>>,
        pub screens: rt::Function<i64, rt::Set<rt::Str>>,
        pub wishes: i64,
        pub crashes: i64,
    }
    rt::variables!(Variables, VariablesSnapshot { carts, screens, wishes, crashes });
}

#[allow(unused_imports)]
pub use model::*;
