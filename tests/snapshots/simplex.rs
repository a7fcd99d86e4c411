/// `Simplex`, generated from simplex.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0x10c1_e406_bc1c_7b7f);

    /// `Proposal == "proposal"`, simplex.tla:36
    pub const PROPOSAL: rt::Str = rt::Str::literal("proposal");

    /// `Vote == "vote"`, simplex.tla:37
    pub const VOTE: rt::Str = rt::Str::literal("vote");

    /// `Skip == "skip"`, simplex.tla:38
    pub const SKIP: rt::Str = rt::Str::literal("skip");

    /// `Final == "final"`, simplex.tla:39
    pub const FINAL: rt::Str = rt::Str::literal("final");

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `NumNodes`, simplex.tla:15
        pub num_nodes: i64,
        /// `NumSlots`, simplex.tla:16
        pub num_slots: i64,
        /// `Liars`, simplex.tla:19
        pub liars: rt::Set<i64>,
        /// `Values`, simplex.tla:19
        pub values: rt::Set<rt::Str>,
        /// `Hasty`, simplex.tla:19
        pub hasty: rt::Set<i64>,
        /// `Silent`, simplex.tla:19
        pub silent: rt::Set<i64>,
        /// `NumReaders`, simplex.tla:19
        pub num_readers: i64,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked() -> Self {
            Self {
                num_nodes: 4,
                num_slots: 2,
                liars: rt::Set::from([2]),
                values: rt::Set::from([rt::Str::literal("news")]),
                hasty: rt::Set::from([1]),
                silent: rt::Set::from([]),
                num_readers: 0,
            }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_nodes > 0 && self.num_slots > 0
                    && rt::cardinality(&self.liars) <= self.faults()?,
                "ASSUME NumNodes > 0 /\\ NumSlots > 0 /\\ Cardinality(Liars) <= Faults (simplex.tla:24:8)",
            )
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(
            num_nodes: i64,
            num_slots: i64,
            liars: rt::Set<i64>,
            num_readers: i64,
        ) -> Self {
            Self {
                num_nodes,
                num_slots,
                liars,
                num_readers,
                values: rt::Set::from([rt::Str::literal("news")]),
                hasty: rt::Set::from([1]),
                silent: rt::Set::from([]),
            }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            rt::assume(self.num_nodes > 0, "ASSUME NumNodes > 0 (simplex.tla:24:8)")?;
            rt::assume(self.num_slots > 0, "ASSUME NumSlots > 0 (simplex.tla:24:24)")?;
            rt::assume(
                rt::cardinality(&self.liars) <= self.faults()?,
                "ASSUME Cardinality(Liars) <= Faults (simplex.tla:24:40)",
            )
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(
                MODEL_HASH,
                &(&self.num_nodes, &self.num_slots, &self.liars, &self.num_readers),
            )
        }

        /// `Slots == 1..NumSlots`, simplex.tla:29
        pub fn slots(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_slots)
        }

        /// `NoBlock == [parent |-> 0, value |-> ""]`, simplex.tla:44
        pub fn no_block(&self) -> Block {
            Block {
                parent: 0,
                value: rt::Str::literal(""),
            }
        }

        /// `Honest == Nodes \ Liars`, simplex.tla:27
        pub fn honest(&self) -> rt::Eval<rt::Set<i64>> {
            Ok(rt::difference(&self.nodes()?, &self.liars))
        }

        /// `Nodes == 1..NumNodes`, simplex.tla:26
        pub fn nodes(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_nodes)
        }

        /// `Readers == (NumNodes + 1)..(NumNodes + NumReaders)`, simplex.tla:28
        pub fn readers(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(
                rt::add(self.num_nodes, 1)?,
                rt::add(self.num_nodes, self.num_readers)?,
            )
        }

        /// `Blocks == [parent: 0..(NumSlots - 1), value: Values]`, simplex.tla:42
        pub fn blocks(&self) -> rt::Eval<rt::Set<Block>> {
            Ok({
                let set1 = rt::range(0, rt::subtract(self.num_slots, 1)?)?;
                let set2 = self.values.clone();
                rt::enumerable(&[set1.len(), set2.len()])?;
                let mut all_2 = Vec::new();
                for item1 in set1.iter() {
                    for item2 in set2.iter() {
                        all_2
                            .push(Block {
                                parent: *item1,
                                value: item2.clone(),
                            });
                    }
                }
                all_2.into_iter().collect::<rt::Set<Block>>()
            })
        }

        /// `Certificates`, simplex.tla:52
        pub fn certificates(
            &self,
            signed: &rt::Function<i64, rt::Function<i64, Block>>,
        ) -> rt::Eval<rt::Function<i64, Block>> {
            rt::function(
                &rt::filter(
                    &rt::domain(signed),
                    |slot| rt::exists(
                        &rt::domain(signed.at(slot)?),
                        |node| {
                            let signed_2 = rt::lazy(|| -> rt::Eval<
                                rt::Function<i64, Block>,
                            > { Ok(signed.at(slot)?.clone()) });
                            let node_2 = *node;
                            Ok(
                                !self.liars.contains(&node_2)
                                    && rt::cardinality(
                                        &rt::filter(
                                            &rt::domain(rt::needed(&signed_2)?),
                                            |other| Ok(
                                                self.liars.contains(other)
                                                    || *rt::needed(&signed_2)?.at(other)?
                                                        == *rt::needed(&signed_2)?.at(&node_2)?,
                                            ),
                                        )?,
                                    ) >= self.quorum()?,
                            )
                        },
                    ),
                )?,
                |slot| -> rt::Eval<Block> {
                    Ok(
                        signed
                            .at(slot)?
                            .at(
                                &rt::choose(
                                    &rt::domain(signed.at(slot)?),
                                    |node| {
                                        let signed_2 = rt::lazy(|| -> rt::Eval<
                                            rt::Function<i64, Block>,
                                        > { Ok(signed.at(slot)?.clone()) });
                                        let node_2 = *node;
                                        Ok(
                                            !self.liars.contains(&node_2)
                                                && rt::cardinality(
                                                    &rt::filter(
                                                        &rt::domain(rt::needed(&signed_2)?),
                                                        |other| Ok(
                                                            self.liars.contains(other)
                                                                || *rt::needed(&signed_2)?.at(other)?
                                                                    == *rt::needed(&signed_2)?.at(&node_2)?,
                                                        ),
                                                    )?,
                                                ) >= self.quorum()?,
                                        )
                                    },
                                )?,
                            )?
                            .clone(),
                    )
                },
            )
        }

        /// `Quorum == (NumNodes + Faults) \div 2 + 1`, simplex.tla:33
        pub fn quorum(&self) -> rt::Eval<i64> {
            rt::add(rt::divide(rt::add(self.num_nodes, self.faults()?)?, 2)?, 1)
        }

        /// `Faults == (NumNodes - 1) \div 3`, simplex.tla:22
        pub fn faults(&self) -> rt::Eval<i64> {
            rt::divide(rt::subtract(self.num_nodes, 1)?, 3)
        }

        /// `Leader(slot) == 1 + ((slot - 1) % NumNodes)`, simplex.tla:30
        pub fn leader(&self, slot: i64) -> rt::Eval<i64> {
            rt::add(1, rt::modulo(rt::subtract(slot, 1)?, self.num_nodes)?)
        }

        /// `Path`, simplex.tla:65
        pub fn path(
            &self,
            blocks: &rt::Function<i64, Block>,
            start: i64,
            slot: i64,
        ) -> rt::Eval<rt::Seq<i64>> {
            let _descent = rt::descend("Path")?;
            Ok(
                if slot <= start || !blocks.get(&slot).is_some() {
                    rt::Seq::<i64>::from([slot])
                } else {
                    rt::append(
                        self.path(blocks, start, blocks.at(&slot)?.parent)?,
                        &slot,
                    )
                },
            )
        }
    }
    rt::identity!(Constants);

    /// A record `[parent, value]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Block {
        #[serde(deserialize_with = "rt::field_of::<Block, _, _>")]
        pub parent: i64,
        pub value: rt::Str,
    }
    rt::record!(Block { parent = "parent", value = "value" });

    /// A record `[slot, value]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Entry {
        #[serde(deserialize_with = "rt::field_of::<Entry, _, _>")]
        pub slot: i64,
        pub value: rt::Str,
    }
    rt::record!(Entry { slot = "slot", value = "value" });

    /// Mapping macro `SignedLink`, simplex.tla:73. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `SignedLink`",
        label = "the parameter is mapped via `SignedLink`",
        note = "if the resource behaves like the macro, declare that with `impl SignedLink for …`"
    )]
    pub trait SignedLink: rt::MappingMacro {}

    /// Mapping macro `Certified`, simplex.tla:86. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Certified`",
        label = "the parameter is mapped via `Certified`",
        note = "if the resource behaves like the macro, declare that with `impl Certified for …`"
    )]
    pub trait Certified: rt::MappingMacro {}

    /// Mapping macro `Patience`, simplex.tla:100. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Patience`",
        label = "the parameter is mapped via `Patience`",
        note = "if the resource behaves like the macro, declare that with `impl Patience for …`"
    )]
    pub trait Patience: rt::MappingMacro {}

    /// Mapping macro `Wish`, simplex.tla:112. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Wish`",
        label = "the parameter is mapped via `Wish`",
        note = "if the resource behaves like the macro, declare that with `impl Wish for …`"
    )]
    pub trait Wish: rt::MappingMacro {}

    /// Mapping macro `Delivery`, simplex.tla:124. Implement this marker trait only for resources that behave like the macro.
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
            /// `listen`, simplex.tla:136
            Listen,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `slot = 1`, simplex.tla:134
            pub slot: i64,
            /// `tip = 0`, simplex.tla:134
            pub tip: i64,
            /// `voted = 0`, simplex.tla:134
            pub voted: i64,
            /// `skipped = 0`, simplex.tla:134
            pub skipped: i64,
        }

        /// Archetype `Node`, simplex.tla:133
        pub struct Node {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            said: rt::Resource<(rt::Str, i64), rt::Function<i64, Block>, Block>,
            certified: rt::Resource<rt::Str, rt::Function<i64, Block>>,
            late: rt::Resource<i64, bool>,
            wish: rt::Resource<(), rt::Str>,
        }

        /// The resources and values that `Node::new` takes.
        pub struct NodeParameters<Said, CertifiedResource, Late, WishResource> {
            pub said: Said,
            pub certified: CertifiedResource,
            pub late: Late,
            pub wish: WishResource,
        }

        impl Node {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: NodeParameters<
                    impl rt::Bound<
                        (rt::Str, i64),
                        rt::Function<i64, Block>,
                        Block,
                    > + SignedLink,
                    impl rt::Bound<rt::Str, rt::Function<i64, Block>> + Certified,
                    impl rt::Bound<i64, bool> + Patience,
                    impl rt::Bound<(), rt::Str> + Wish,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Listen,
                        slot: 1,
                        tip: 0,
                        voted: 0,
                        skipped: 0,
                    },
                    said: rt::Resource::of("said", parameters.said),
                    certified: rt::Resource::of("certified", parameters.certified),
                    late: rt::Resource::of("late", parameters.late),
                    wish: rt::Resource::of("wish", parameters.wish),
                })
            }

            /// `listen`, simplex.tla:136
            //   while (TRUE) {
            //     await slot <= NumSlots;
            //     either {
            //       await self = Leader(slot) /\ voted < slot;
            //       voted := slot;
            //       with (block = [parent |-> tip, value |-> wish]) {
            //         said[Proposal][slot] := block;
            //         said[Vote][slot] := block;
            //       };
            //     } or {
            //       \* A node votes for a valid proposal even if it has already voted to skip the slot.
            //       await voted < slot;
            //       with (heard = said[Proposal][slot]) {
            //         await Leader(slot) \in DOMAIN heard;
            //         with (block = heard[Leader(slot)]) {
            //           await IsValid(block, slot, certified[Vote], certified[Skip]);
            //           voted := slot;
            //           said[Vote][slot] := block;
            //         };
            //       };
            //     } or {
            //       await skipped < slot /\ late[self];
            //       skipped := slot;
            //       said[Skip][slot] := NoBlock;
            //     } or {
            //       with (blocks = certified[Vote]) {
            //         await slot \in DOMAIN blocks;
            //         \* A node that has voted to skip the slot must not vote to finalize it.
            //         if (skipped < slot) {
            //           said[Final][slot] := blocks[slot];
            //         };
            //         tip := slot;
            //         slot := slot + 1;
            //         late[self] := TRUE;
            //       };
            //     } or {
            //       await slot \in DOMAIN certified[Skip];
            //       slot := slot + 1;
            //       late[self] := TRUE;
            fn listen(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                section.wait_for(self.state.slot <= self.constants.num_slots)?;
                match section
                    .either_enabled(
                        &[true, self.state.voted < self.state.slot, true, true, true],
                    )
                {
                    0 => {
                        let condition = self.id
                            == self.constants.leader(self.state.slot)?
                            && self.state.voted < self.state.slot;
                        section.wait_for(condition)?;
                        self.state.voted = self.state.slot;
                        let wish_read = self.wish.read(section, &())?;
                        let block = Block {
                            parent: self.state.tip,
                            value: wish_read,
                        };
                        self.said
                            .write(
                                section,
                                &(PROPOSAL.clone(), self.state.slot),
                                block.clone(),
                            )?;
                        self.said
                            .write(
                                section,
                                &(VOTE.clone(), self.state.slot),
                                block.clone(),
                            )?;
                    }
                    1 => {
                        section.wait_for(self.state.voted < self.state.slot)?;
                        let said_read = self
                            .said
                            .read(section, &(PROPOSAL.clone(), self.state.slot))?;
                        let heard = said_read;
                        let condition = heard
                            .get(&self.constants.leader(self.state.slot)?)
                            .is_some();
                        section.wait_for(condition)?;
                        let block: rt::Eval<Block> = rt::deferred(|| Ok(
                            heard.at(&self.constants.leader(self.state.slot)?)?.clone(),
                        ));
                        let certified_read = rt::read_for_later(|| {
                            self.certified.read(section, &VOTE)
                        })?;
                        let certified_read_2 = rt::read_for_later(|| {
                            self.certified.read(section, &SKIP)
                        })?;
                        let condition = {
                            let block_2 = rt::needed(&block)?;
                            let slot = self.state.slot;
                            let blocks = rt::lazy(|| -> rt::Eval<
                                rt::Function<i64, Block>,
                            > { certified_read.clone() });
                            let skips = rt::lazy(|| -> rt::Eval<
                                rt::Function<i64, Block>,
                            > { certified_read_2.clone() });
                            block_2.parent < slot
                                && (block_2.parent == 0
                                    || rt::needed(&blocks)?.get(&block_2.parent).is_some())
                                && rt::for_all(
                                    &rt::range(
                                        rt::add(block_2.parent, 1)?,
                                        rt::subtract(slot, 1)?,
                                    )?,
                                    |between| Ok(rt::needed(&skips)?.get(between).is_some()),
                                )?
                        };
                        section.wait_for(condition)?;
                        self.state.voted = self.state.slot;
                        let value = block.clone()?;
                        self.said
                            .write(section, &(VOTE.clone(), self.state.slot), value)?;
                    }
                    2 => {
                        let late_read = rt::read_for_later(|| {
                            self.late.read(section, &self.id)
                        })?;
                        let condition = self.state.skipped < self.state.slot
                            && late_read.clone()?;
                        section.wait_for(condition)?;
                        self.state.skipped = self.state.slot;
                        self.said
                            .write(
                                section,
                                &(SKIP.clone(), self.state.slot),
                                self.constants.no_block(),
                            )?;
                    }
                    3 => {
                        let certified_read = self.certified.read(section, &VOTE)?;
                        let blocks = certified_read;
                        section.wait_for(blocks.get(&self.state.slot).is_some())?;
                        if self.state.skipped < self.state.slot {
                            let value = blocks.at(&self.state.slot)?.clone();
                            self.said
                                .write(section, &(FINAL.clone(), self.state.slot), value)?;
                        }
                        self.state.tip = self.state.slot;
                        self.state.slot = rt::add(self.state.slot, 1)?;
                        self.late.write(section, &self.id, true)?;
                    }
                    _ => {
                        let certified_read = self.certified.read(section, &SKIP)?;
                        section
                            .wait_for(certified_read.get(&self.state.slot).is_some())?;
                        self.state.slot = rt::add(self.state.slot, 1)?;
                        self.late.write(section, &self.id, true)?;
                    }
                }
                Ok(Label::Listen)
            }
        }
        rt::archetype!(Node(slot, tip, voted, skipped) { Listen => listen }; refs(said, certified, late, wish));
        rt::builder!(Node(i64), NodeParameters<Said, CertifiedResource, Late, WishResource> { said: Said, certified: CertifiedResource, late: Late, wish: WishResource } where Said: rt::Bound<(rt::Str, i64,), rt::Function<i64, Block>, Block> + SignedLink, CertifiedResource: rt::Bound<rt::Str, rt::Function<i64, Block>> + Certified, Late: rt::Bound<i64, bool> + Patience, WishResource: rt::Bound<(), rt::Str> + Wish);
    }
    pub use node::{Node, NodeParameters};

    pub mod reader {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `read`, simplex.tla:184
            Read,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `last = 0`, simplex.tla:182
            pub last: i64,
        }

        /// Archetype `Reader`, simplex.tla:181
        pub struct Reader {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            certified: rt::Resource<rt::Str, rt::Function<i64, Block>>,
            log: rt::Resource<i64, rt::Seq<Entry>>,
        }

        /// The resources and values that `Reader::new` takes.
        pub struct ReaderParameters<CertifiedResource, Log> {
            pub certified: CertifiedResource,
            pub log: Log,
        }

        impl Reader {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: ReaderParameters<
                    impl rt::Bound<rt::Str, rt::Function<i64, Block>> + Certified,
                    impl rt::Bound<i64, rt::Seq<Entry>> + Delivery,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Read,
                        last: 0,
                    },
                    certified: rt::Resource::of("certified", parameters.certified),
                    log: rt::Resource::of("log", parameters.log),
                })
            }

            /// `read`, simplex.tla:184
            //   while (TRUE) {
            //     with (blocks = certified[Vote]; slot \in {slot \in DOMAIN certified[Final] : slot > last}) {
            //       with (path = Path(blocks, last, slot)) {
            //         await Head(path) <= last;
            //         assert Head(path) = last;
            //         last := slot;
            //         log[self] := [i \in 1..(Len(path) - 1) |-> [slot |-> path[i + 1], value |-> blocks[path[i + 1]].value]];
            fn read(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let certified_read = self.certified.read(section, &VOTE)?;
                let blocks = certified_read;
                let certified_read_2 = self.certified.read(section, &FINAL)?;
                let slot = section
                    .pick(
                        &rt::filter(
                            &rt::domain(&certified_read_2),
                            |slot| Ok(*slot > self.state.last),
                        )?,
                    )?;
                let path = self.constants.path(&blocks, self.state.last, slot)?;
                section.wait_for(rt::head(&path)? <= self.state.last)?;
                section
                    .assert(
                        rt::head(&path)? == self.state.last,
                        "Head(path) = last",
                        "simplex.tla:189:20",
                    )?;
                self.state.last = slot;
                let value = rt::seq_function(
                    &rt::range(1, rt::subtract(rt::len(&path), 1)?)?,
                    |i| -> rt::Eval<Entry> {
                        Ok(Entry {
                            slot: *path.at(rt::add(*i, 1)?)?,
                            value: blocks.at(path.at(rt::add(*i, 1)?)?)?.value.clone(),
                        })
                    },
                )?;
                self.log.write(section, &self.id, value)?;
                Ok(Label::Read)
            }
        }
        rt::archetype!(Reader(last) { Read => read }; refs(certified, log));
        rt::builder!(Reader(i64), ReaderParameters<CertifiedResource, Log> { certified: CertifiedResource, log: Log } where CertifiedResource: rt::Bound<rt::Str, rt::Function<i64, Block>> + Certified, Log: rt::Bound<i64, rt::Seq<Entry>> + Delivery);
    }
    pub use reader::{Reader, ReaderParameters};

    /// An in-memory resource that runs the mapping macro `SignedLink` over the variable `said`.
    pub struct SignedLinkOverSaid {
        variable: rt::Shared<
            rt::Function<rt::Str, rt::Function<i64, rt::Function<i64, Block>>>,
        >,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for SignedLinkOverSaid {
        type Index = (rt::Str, i64);
        type Read = rt::Function<i64, Block>;
        type Write = Block;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &(rt::Str, i64),
        ) -> rt::Step<rt::Function<i64, Block>> {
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
                    &rt::function_set(&self.constants.liars, &self.constants.blocks()?)?,
                )?;
            let result = rt::function(
                &heard,
                |node| -> rt::Eval<Block> {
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
            index: &(rt::Str, i64),
            value_2: Block,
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
    rt::over_variable!(SignedLinkOverSaid: SignedLink, rt::Function<rt::Str, rt::Function<i64, rt::Function<i64, Block>>>);

    /// An in-memory resource that runs the mapping macro `Certified` over the variable `said`.
    pub struct CertifiedOverSaid {
        variable: rt::Shared<
            rt::Function<rt::Str, rt::Function<i64, rt::Function<i64, Block>>>,
        >,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for CertifiedOverSaid {
        type Index = rt::Str;
        type Read = rt::Function<i64, Block>;
        type Write = rt::Function<i64, Block>;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &rt::Str,
        ) -> rt::Step<rt::Function<i64, Block>> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let all = self.constants.certificates(&variable)?;
            let arrived = section.pick(&rt::power_set(&rt::domain(&all))?)?;
            let result = rt::function(
                &arrived,
                |slot| -> rt::Eval<Block> { Ok(all.at(slot)?.clone()) },
            )?;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &rt::Str,
            value_2: rt::Function<i64, Block>,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            section.assert(false, "FALSE", "simplex.tla:95:14")?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(CertifiedOverSaid: Certified, rt::Function<rt::Str, rt::Function<i64, rt::Function<i64, Block>>>);

    /// An in-memory resource that runs the mapping macro `Patience` over the variable `late`.
    pub struct PatienceOverLate {
        variable: rt::Shared<rt::Function<i64, i64>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for PatienceOverLate {
        type Index = i64;
        type Read = bool;
        type Write = bool;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<bool> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let fires = section
                .pick(
                    &rt::Set::<
                        bool,
                    >::from([false, self.constants.hasty.contains(&variable)]),
                )?;
            Ok(fires)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value_2: bool,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = rt::add(variable, 1)?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(PatienceOverLate: Patience, rt::Function<i64, i64>);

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
            section.assert(false, "FALSE", "simplex.tla:119:14")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(WishOverWish: Wish, bool);

    /// An in-memory resource that runs the mapping macro `Delivery` over the variable `log`.
    pub struct DeliveryOverLog {
        variable: rt::Shared<rt::Function<i64, rt::Seq<Entry>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for DeliveryOverLog {
        type Index = i64;
        type Read = rt::Seq<Entry>;
        type Write = rt::Seq<Entry>;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
        ) -> rt::Step<rt::Seq<Entry>> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "simplex.tla:126:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value_2: rt::Seq<Entry>,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = rt::concat(&variable, &value_2);
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(DeliveryOverLog: Delivery, rt::Function<i64, rt::Seq<Entry>>);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `said`, simplex.tla:198
        pub said: rt::Shared<
            rt::Function<rt::Str, rt::Function<i64, rt::Function<i64, Block>>>,
        >,
        /// `late = [node \in Honest |-> 1]`, simplex.tla:200
        pub late: rt::Shared<rt::Function<i64, i64>>,
        /// `wish = TRUE`, simplex.tla:201
        pub wish: rt::Shared<bool>,
        /// `log = [reader \in Readers |-> <<>>]`, simplex.tla:203
        pub log: rt::Shared<rt::Function<i64, rt::Seq<Entry>>>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let said = rt::initial(
                &rt::map(
                    &rt::power_set(&constants.silent)?,
                    |
                        silent,
                    | -> rt::Eval<
                        rt::Function<
                            rt::Str,
                            rt::Function<i64, rt::Function<i64, Block>>,
                        >,
                    > {
                        rt::function(
                            &rt::Set::<
                                rt::Str,
                            >::from([
                                PROPOSAL.clone(),
                                VOTE.clone(),
                                SKIP.clone(),
                                FINAL.clone(),
                            ]),
                            |
                                kind,
                            | -> rt::Eval<rt::Function<i64, rt::Function<i64, Block>>> {
                                rt::function(
                                    &constants.slots()?,
                                    |slot| -> rt::Eval<rt::Function<i64, Block>> {
                                        rt::function(
                                            &if silent.contains(slot) {
                                                rt::Set::<i64>::new()
                                            } else {
                                                constants.liars.clone()
                                            },
                                            |liar| Ok(constants.no_block()),
                                        )
                                    },
                                )
                            },
                        )
                    },
                )?,
            )?;
            let late = rt::function(&constants.honest()?, |node| Ok(1))?;
            let wish = true;
            let log = rt::function(
                &constants.readers()?,
                |reader| Ok(rt::Seq::<Entry>::new()),
            )?;
            Ok(Self {
                said: rt::Shared::new(said),
                late: rt::Shared::new(late),
                wish: rt::Shared::new(wish),
                log: rt::Shared::new(log),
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
                    certified: CertifiedOverSaid::new(&self.said, constants),
                    late: PatienceOverLate::new(&self.late, constants),
                    wish: WishOverWish::new(&self.wish, constants),
                };
                node.spawn_fair(Node::new(id, constants, parameters)?);
            }
            for id in (&constants.readers()?).iter().cloned() {
                let parameters = ReaderParameters {
                    certified: CertifiedOverSaid::new(&self.said, constants),
                    log: DeliveryOverLog::new(&self.log, constants),
                };
                node.spawn_fair(Reader::new(id, constants, parameters)?);
            }
            Ok(())
        }
    }

    /// A snapshot of the values of all fields of `Variables`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct VariablesSnapshot {
        pub said: rt::Function<rt::Str, rt::Function<i64, rt::Function<i64, Block>>>,
        pub late: rt::Function<i64, i64>,
        pub wish: bool,
        pub log: rt::Function<i64, rt::Seq<Entry>>,
    }
    rt::variables!(Variables, VariablesSnapshot { said, late, wish, log });
}

#[allow(unused_imports)]
pub use model::*;
