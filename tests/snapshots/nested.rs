/// `Petition`, generated from nested.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0x1908_1e4b_ce69_9a75);

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `NumDesks`, nested.tla:13
        pub num_desks: i64,
        /// `Names`, nested.tla:15
        pub names: rt::Set<rt::Str>,
        /// `Visits`, nested.tla:15
        pub visits: i64,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked() -> Self {
            Self {
                num_desks: 3,
                names: rt::Set::from([rt::Str::literal("ann"), rt::Str::literal("bob")]),
                visits: 3,
            }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            rt::assume(self.num_desks > 0, "ASSUME NumDesks > 0 (nested.tla:17:8)")
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_desks: i64) -> Self {
            Self {
                num_desks,
                names: rt::Set::from([rt::Str::literal("ann"), rt::Str::literal("bob")]),
                visits: 3,
            }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            rt::assume(self.num_desks > 0, "ASSUME NumDesks > 0 (nested.tla:17:8)")
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(MODEL_HASH, &(&self.num_desks,))
        }

        /// `Desks == 1..NumDesks`, nested.tla:19
        pub fn desks(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_desks)
        }
    }
    rt::identity!(Constants);

    /// Mapping macro `GrowOnlySet`, nested.tla:24. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `GrowOnlySet`",
        label = "the parameter is mapped via `GrowOnlySet`",
        note = "if the resource behaves like the macro, declare that with `impl GrowOnlySet for …`"
    )]
    pub trait GrowOnlySet: rt::MappingMacro {}

    /// Mapping macro `Visitor`, nested.tla:34. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Visitor`",
        label = "the parameter is mapped via `Visitor`",
        note = "if the resource behaves like the macro, declare that with `impl Visitor for …`"
    )]
    pub trait Visitor: rt::MappingMacro {}

    /// Mapping macro `Told`, nested.tla:48. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Told`",
        label = "the parameter is mapped via `Told`",
        note = "if the resource behaves like the macro, declare that with `impl Told for …`"
    )]
    pub trait Told: rt::MappingMacro {}

    pub mod desk {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `sign`, nested.tla:59
            Sign,
            /// `tell`, nested.tla:63
            Tell,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
        }

        /// Archetype `Desk`, nested.tla:57
        pub struct Desk {
            id: i64,
            state: State,
            signatures: rt::Resource<i64, rt::Set<rt::Str>>,
            visitor: rt::Resource<(), rt::Str>,
            told: rt::Resource<i64, i64>,
        }

        /// The resources and values that `Desk::new` takes.
        pub struct DeskParameters<Signatures, VisitorResource, ToldResource> {
            pub signatures: Signatures,
            pub visitor: VisitorResource,
            pub told: ToldResource,
        }

        impl Desk {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: DeskParameters<
                    impl rt::Bound<i64, rt::Set<rt::Str>> + GrowOnlySet,
                    impl rt::Bound<(), rt::Str> + Visitor,
                    impl rt::Bound<i64, i64> + Told,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    state: State { label: Label::Sign },
                    signatures: rt::Resource::of("signatures", parameters.signatures),
                    visitor: rt::Resource::of("visitor", parameters.visitor),
                    told: rt::Resource::of("told", parameters.told),
                })
            }

            /// `sign`, nested.tla:59
            //   while (TRUE) {
            //     signatures[self] := {visitor};
            fn sign(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let visitor_read = self.visitor.read(section, &())?;
                self.signatures
                    .write(section, &self.id, rt::Set::<rt::Str>::from([visitor_read]))?;
                Ok(Label::Tell)
            }

            /// `tell`, nested.tla:63
            //   told[self] := Cardinality(signatures[self]);
            fn tell(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let signatures_read = self.signatures.read(section, &self.id)?;
                self.told.write(section, &self.id, rt::cardinality(&signatures_read))?;
                Ok(Label::Sign)
            }
        }
        rt::archetype!(Desk { Sign => sign, Tell => tell }; refs(signatures, visitor, told));
        rt::builder!(Desk(i64), DeskParameters<Signatures, VisitorResource, ToldResource> { signatures: Signatures, visitor: VisitorResource, told: ToldResource } where Signatures: rt::Bound<i64, rt::Set<rt::Str>> + GrowOnlySet, VisitorResource: rt::Bound<(), rt::Str> + Visitor, ToldResource: rt::Bound<i64, i64> + Told);
    }
    pub use desk::{Desk, DeskParameters};

    pub mod hearing {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `hear`, nested.tla:81
            Hear,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
        }

        /// Archetype `hearing`, nested.tla:79
        pub struct Hearing {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            signatures: rt::Resource<(), rt::Function<i64, rt::Set<rt::Str>>>,
        }

        /// The resources and values that `Hearing::new` takes.
        pub struct HearingParameters<Signatures> {
            pub signatures: Signatures,
        }

        impl Hearing {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: HearingParameters<
                    impl rt::Bound<
                        (),
                        rt::Function<i64, rt::Set<rt::Str>>,
                    > + rt::PlainVariable,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State { label: Label::Hear },
                    signatures: rt::Resource::of("signatures", parameters.signatures),
                })
            }

            /// `hear`, nested.tla:81
            //   while (TRUE) {
            //     with (other \in Desks) {
            //       await ~(signatures[other] \subseteq signatures[-self]);
            //       signatures[-self] := signatures[-self] \cup signatures[other];
            fn hear(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let other = section.pick(&self.constants.desks()?)?;
                let signatures_read = self.signatures.read(section, &())?;
                let condition = !rt::subset_eq(
                    signatures_read.at(&other)?,
                    signatures_read.at(&rt::negate(self.id)?)?,
                );
                section.wait_for(condition)?;
                let value = {
                    let mut changed = signatures_read.clone();
                    *changed.at_mut(&rt::negate(self.id)?)? = rt::union(
                        signatures_read.at(&rt::negate(self.id)?)?,
                        signatures_read.at(&other)?,
                    );
                    changed
                };
                self.signatures.write(section, &(), value)?;
                Ok(Label::Hear)
            }
        }
        rt::archetype!(Hearing = "hearing" { Hear => hear }; refs(signatures));
        rt::builder!(Hearing(i64), HearingParameters<Signatures> { signatures: Signatures } where Signatures: rt::Bound<(), rt::Function<i64, rt::Set<rt::Str>>> + rt::PlainVariable);
    }
    pub use hearing::{Hearing, HearingParameters};

    /// An in-memory resource that runs the mapping macro `GrowOnlySet` over the variable `signatures`.
    pub struct GrowOnlySetOverSignatures {
        variable: rt::Shared<rt::Function<i64, rt::Set<rt::Str>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for GrowOnlySetOverSignatures {
        type Index = i64;
        type Read = rt::Set<rt::Str>;
        type Write = rt::Set<rt::Str>;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
        ) -> rt::Step<rt::Set<rt::Str>> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let result = variable.clone();
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: rt::Set<rt::Str>,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = rt::union(&variable, &value);
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(GrowOnlySetOverSignatures: GrowOnlySet, rt::Function<i64, rt::Set<rt::Str>>);

    /// An in-memory resource that runs the mapping macro `Visitor` over the variable `visits`.
    pub struct VisitorOverVisits {
        variable: rt::Shared<i64>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for VisitorOverVisits {
        type Index = ();
        type Read = rt::Str;
        type Write = rt::Str;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<rt::Str> {
            let mut variable = self.variable.view(section)?.clone();
            section.wait_for(variable > 0)?;
            variable = rt::subtract(variable, 1)?;
            let name = section.pick(&self.constants.names)?;
            *self.variable.get_mut(section) = variable;
            Ok(name.clone())
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: rt::Str,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            section.assert(false, "FALSE", "nested.tla:43:14")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(VisitorOverVisits: Visitor, i64);

    /// An in-memory resource that runs the mapping macro `Told` over the variable `told`.
    pub struct ToldOverTold {
        variable: rt::Shared<rt::Function<i64, i64>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for ToldOverTold {
        type Index = i64;
        type Read = i64;
        type Write = i64;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<i64> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "nested.tla:50:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: i64,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = value;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(ToldOverTold: Told, rt::Function<i64, i64>);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `signatures = [desk \in Desks |-> {}]`, nested.tla:69
        pub signatures: rt::Shared<rt::Function<i64, rt::Set<rt::Str>>>,
        /// `visits = Visits`, nested.tla:70
        pub visits: rt::Shared<i64>,
        /// `told = [desk \in Desks |-> 0]`, nested.tla:71
        pub told: rt::Shared<rt::Function<i64, i64>>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let signatures = rt::function(
                &constants.desks()?,
                |desk| Ok(rt::Set::<rt::Str>::new()),
            )?;
            let visits = constants.visits;
            let told = rt::function(&constants.desks()?, |desk| Ok(0))?;
            Ok(Self {
                signatures: rt::Shared::new(signatures),
                visits: rt::Shared::new(visits),
                told: rt::Shared::new(told),
            })
        }

        /// Starts all processes that TLC checks. Fails if `Constants::check` or a process's `new` fails.
        pub fn spawn(
            &self,
            node: &mut impl rt::Spawn,
            constants: &::std::sync::Arc<Constants>,
        ) -> rt::Eval<()> {
            constants.check()?;
            for id in (&constants.desks()?).iter().cloned() {
                let parameters = DeskParameters {
                    signatures: GrowOnlySetOverSignatures::new(
                        &self.signatures,
                        constants,
                    ),
                    visitor: VisitorOverVisits::new(&self.visits, constants),
                    told: ToldOverTold::new(&self.told, constants),
                };
                node.spawn_fair(Desk::new(id, constants, parameters)?);
            }
            for id in (&rt::map(
                &constants.desks()?,
                |desk| -> rt::Eval<i64> { rt::negate(*desk) },
            )?)
                .iter()
                .cloned()
            {
                let parameters = HearingParameters {
                    signatures: self.signatures.clone(),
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
        pub signatures: rt::Function<i64, rt::Set<rt::Str>>,
        pub visits: i64,
        pub told: rt::Function<i64, i64>,
    }
    rt::variables!(Variables, VariablesSnapshot { signatures, visits, told });
}

#[allow(unused_imports)]
pub use model::*;
