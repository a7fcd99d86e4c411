/// `GrowSet`, generated from growset.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0x7a27_ec2f_6df9_0788);

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `NumReplicas`, growset.tla:14
        pub num_replicas: i64,
        /// `Elements`, growset.tla:16
        pub elements: rt::Set<rt::Str>,
        /// `Additions`, growset.tla:16
        pub additions: i64,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked() -> Self {
            Self {
                num_replicas: 2,
                elements: rt::Set::from([
                    rt::Str::literal("one"),
                    rt::Str::literal("two"),
                ]),
                additions: 1,
            }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_replicas > 0,
                "ASSUME NumReplicas > 0 (growset.tla:18:8)",
            )
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_replicas: i64) -> Self {
            Self {
                num_replicas,
                elements: rt::Set::from([
                    rt::Str::literal("one"),
                    rt::Str::literal("two"),
                ]),
                additions: 1,
            }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_replicas > 0,
                "ASSUME NumReplicas > 0 (growset.tla:18:8)",
            )
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(MODEL_HASH, &(&self.num_replicas,))
        }

        /// `Replicas == 1..NumReplicas`, growset.tla:20
        pub fn replicas(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_replicas)
        }
    }
    rt::identity!(Constants);

    /// A record `[added, left]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct RequestsRecord {
        #[serde(deserialize_with = "rt::field_of::<RequestsRecord, _, _>")]
        pub added: rt::Set<rt::Str>,
        pub left: i64,
    }
    rt::record!(RequestsRecord { added = "added", left = "left" });

    /// A record `[elements, kind, number]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Request {
        #[serde(deserialize_with = "rt::field_of::<Request, _, _>")]
        pub elements: rt::Set<rt::Str>,
        pub kind: RequestKind,
        pub number: i64,
    }
    rt::record!(Request { elements = "elements", kind = "kind", number = "number" });

    /// A record `[elements, number]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct AnswersRecord {
        #[serde(deserialize_with = "rt::field_of::<AnswersRecord, _, _>")]
        pub elements: rt::Set<rt::Str>,
        pub number: i64,
    }
    rt::record!(AnswersRecord { elements = "elements", number = "number" });

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum RequestKind {
        /// `"add"`
        Add,
        /// `"read"`
        Read,
    }
    rt::tags!(RequestKind { Add = "add", Read = "read" });

    /// Mapping macro `News`, growset.tla:29. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `News`",
        label = "the parameter is mapped via `News`",
        note = "if the resource behaves like the macro, declare that with `impl News for …`"
    )]
    pub trait News: rt::MappingMacro {}

    /// Mapping macro `Broadcast`, growset.tla:41. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Broadcast`",
        label = "the parameter is mapped via `Broadcast`",
        note = "if the resource behaves like the macro, declare that with `impl Broadcast for …`"
    )]
    pub trait Broadcast: rt::MappingMacro {}

    /// Mapping macro `Requests`, growset.tla:52. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Requests`",
        label = "the parameter is mapped via `Requests`",
        note = "if the resource behaves like the macro, declare that with `impl Requests for …`"
    )]
    pub trait Requests: rt::MappingMacro {}

    /// Mapping macro `Answers`, growset.tla:70. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Answers`",
        label = "the parameter is mapped via `Answers`",
        note = "if the resource behaves like the macro, declare that with `impl Answers for …`"
    )]
    pub trait Answers: rt::MappingMacro {}

    /// Mapping macro `Sometimes`, growset.tla:80. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Sometimes`",
        label = "the parameter is mapped via `Sometimes`",
        note = "if the resource behaves like the macro, declare that with `impl Sometimes for …`"
    )]
    pub trait Sometimes: rt::MappingMacro {}

    pub mod replica {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `serve`, growset.tla:92
            Serve,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `elements = {}`, growset.tla:90
            pub elements: rt::Set<rt::Str>,
        }

        /// Archetype `Replica`, growset.tla:89
        pub struct Replica {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            news: rt::Resource<i64, rt::Set<rt::Str>>,
            others: rt::Resource<(), rt::Function<i64, rt::Set<rt::Str>>>,
            requests: rt::Resource<i64, Request>,
            answers: rt::Resource<i64, AnswersRecord>,
            tick: rt::Resource<(), bool>,
        }

        /// The resources and values that `Replica::new` takes.
        pub struct ReplicaParameters<
            NewsResource,
            Others,
            RequestsResource,
            AnswersResource,
            Tick,
        > {
            pub news: NewsResource,
            pub others: Others,
            pub requests: RequestsResource,
            pub answers: AnswersResource,
            pub tick: Tick,
        }

        impl Replica {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: ReplicaParameters<
                    impl rt::Bound<i64, rt::Set<rt::Str>> + News,
                    impl rt::Bound<(), rt::Function<i64, rt::Set<rt::Str>>> + Broadcast,
                    impl rt::Bound<i64, Request> + Requests,
                    impl rt::Bound<i64, AnswersRecord> + Answers,
                    impl rt::Bound<(), bool> + Sometimes,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Serve,
                        elements: rt::Set::<rt::Str>::new(),
                    },
                    news: rt::Resource::of("news", parameters.news),
                    others: rt::Resource::of("others", parameters.others),
                    requests: rt::Resource::of("requests", parameters.requests),
                    answers: rt::Resource::of("answers", parameters.answers),
                    tick: rt::Resource::of("tick", parameters.tick),
                })
            }

            /// `serve`, growset.tla:92
            //   while (TRUE) {
            //     either {
            //       with (request = requests[self]) {
            //         if (request.kind = Add) {
            //           elements := elements \cup request.elements;
            //         } else {
            //           answers[self] := [number |-> request.number, elements |-> elements];
            //         };
            //       };
            //     } or {
            //       elements := elements \cup news[self];
            //     } or {
            //       await tick;
            //       others := [other \in Replicas \ {self} |-> elements];
            fn serve(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                match section.either(3) {
                    0 => {
                        let requests_read = self.requests.read(section, &self.id)?;
                        let request = requests_read;
                        if request.kind == RequestKind::Add {
                            self.state.elements = rt::union(
                                &self.state.elements,
                                &request.elements,
                            );
                        } else {
                            let value = AnswersRecord {
                                number: request.number,
                                elements: self.state.elements.clone(),
                            };
                            self.answers.write(section, &self.id, value)?;
                        }
                    }
                    1 => {
                        let news_read = self.news.read(section, &self.id)?;
                        self.state.elements = rt::union(
                            &self.state.elements,
                            &news_read,
                        );
                    }
                    _ => {
                        let tick_read = self.tick.read(section, &())?;
                        section.wait_for(tick_read)?;
                        let value = rt::function(
                            &rt::difference(
                                &self.constants.replicas()?,
                                &rt::Set::<i64>::from([self.id]),
                            ),
                            |other| Ok(self.state.elements.clone()),
                        )?;
                        self.others.write(section, &(), value)?;
                    }
                }
                Ok(Label::Serve)
            }
        }
        rt::archetype!(Replica(elements) { Serve => serve }; refs(news, others, requests, answers, tick));
        rt::builder!(Replica(i64), ReplicaParameters<NewsResource, Others, RequestsResource, AnswersResource, Tick> { news: NewsResource, others: Others, requests: RequestsResource, answers: AnswersResource, tick: Tick } where NewsResource: rt::Bound<i64, rt::Set<rt::Str>> + News, Others: rt::Bound<(), rt::Function<i64, rt::Set<rt::Str>>> + Broadcast, RequestsResource: rt::Bound<i64, Request> + Requests, AnswersResource: rt::Bound<i64, AnswersRecord> + Answers, Tick: rt::Bound<(), bool> + Sometimes);
    }
    pub use replica::{Replica, ReplicaParameters};

    /// An in-memory resource that runs the mapping macro `News` over the variable `news`.
    pub struct NewsOverNews {
        variable: rt::Shared<rt::Function<i64, rt::Set<rt::Set<rt::Str>>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for NewsOverNews {
        type Index = i64;
        type Read = rt::Set<rt::Str>;
        type Write = rt::Set<rt::Str>;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
        ) -> rt::Step<rt::Set<rt::Str>> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let elements = section.pick(&variable)?;
            Ok(elements.clone())
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: rt::Set<rt::Str>,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            section.assert(false, "FALSE", "growset.tla:36:14")?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(NewsOverNews: News, rt::Function<i64, rt::Set<rt::Set<rt::Str>>>);

    /// An in-memory resource that runs the mapping macro `Broadcast` over the variable `news`.
    pub struct BroadcastOverNews {
        variable: rt::Shared<rt::Function<i64, rt::Set<rt::Set<rt::Str>>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for BroadcastOverNews {
        type Index = ();
        type Read = rt::Function<i64, rt::Set<rt::Str>>;
        type Write = rt::Function<i64, rt::Set<rt::Str>>;
        fn read(
            &mut self,
            section: &mut rt::Section,
            (): &(),
        ) -> rt::Step<rt::Function<i64, rt::Set<rt::Str>>> {
            let variable = self.variable.view(section)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "growset.tla:43:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: rt::Function<i64, rt::Set<rt::Str>>,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            variable = rt::function(
                &self.constants.replicas()?,
                |to| -> rt::Eval<rt::Set<rt::Set<rt::Str>>> {
                    Ok(
                        if value.get(to).is_some() {
                            rt::union(
                                variable.at(to)?,
                                &rt::Set::<rt::Set<rt::Str>>::from([value.at(to)?.clone()]),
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
    rt::over_variable!(BroadcastOverNews: Broadcast, rt::Function<i64, rt::Set<rt::Set<rt::Str>>>);

    /// An in-memory resource that runs the mapping macro `Requests` over the variable `requests`.
    pub struct RequestsOverRequests {
        variable: rt::Shared<rt::Function<i64, RequestsRecord>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for RequestsOverRequests {
        type Index = i64;
        type Read = Request;
        type Write = Request;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<Request> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            let mut result = None;
            match section.either(2) {
                0 => {
                    result = Some(Request {
                        kind: RequestKind::Read,
                        number: 1,
                        elements: rt::Set::<rt::Str>::new(),
                    });
                }
                _ => {
                    section.wait_for(variable.left > 0)?;
                    let element = section.pick(&self.constants.elements)?;
                    variable = RequestsRecord {
                        left: rt::subtract(variable.left, 1)?,
                        added: rt::union(
                            &variable.added,
                            &rt::Set::<rt::Str>::from([element.clone()]),
                        ),
                    };
                    result = Some(Request {
                        kind: RequestKind::Add,
                        number: 0,
                        elements: rt::Set::<rt::Str>::from([element.clone()]),
                    });
                }
            }
            *self.variable.get_mut(section).at_mut(index)? = variable;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: Request,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            section.assert(false, "FALSE", "growset.tla:65:14")?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(RequestsOverRequests: Requests, rt::Function<i64, RequestsRecord>);

    /// An in-memory resource that runs the mapping macro `Answers` over the variable `answers`.
    pub struct AnswersOverAnswers {
        variable: rt::Shared<rt::Function<i64, rt::Set<rt::Str>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for AnswersOverAnswers {
        type Index = i64;
        type Read = AnswersRecord;
        type Write = AnswersRecord;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
        ) -> rt::Step<AnswersRecord> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "growset.tla:72:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: AnswersRecord,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = value.elements.clone();
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(AnswersOverAnswers: Answers, rt::Function<i64, rt::Set<rt::Str>>);

    /// An in-memory resource that runs the mapping macro `Sometimes` over the variable `tick`.
    pub struct SometimesOverTick {
        variable: rt::Shared<bool>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for SometimesOverTick {
        type Index = ();
        type Read = bool;
        type Write = bool;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<bool> {
            let variable = self.variable.view(section)?.clone();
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
            section.assert(false, "FALSE", "growset.tla:85:14")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(SometimesOverTick: Sometimes, bool);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `news = [replica \in Replicas |-> {}]`, growset.tla:112
        pub news: rt::Shared<rt::Function<i64, rt::Set<rt::Set<rt::Str>>>>,
        /// `requests = [replica \in Replicas |-> [left |-> Additions, added |-> {}]]`, growset.tla:113
        pub requests: rt::Shared<rt::Function<i64, RequestsRecord>>,
        /// `answers = [replica \in Replicas |-> {}]`, growset.tla:114
        pub answers: rt::Shared<rt::Function<i64, rt::Set<rt::Str>>>,
        /// `tick` of `replica`, growset.tla:116
        pub tick: rt::OwnVariable<i64, bool>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let news = rt::function(
                &constants.replicas()?,
                |replica| Ok(rt::Set::<rt::Set<rt::Str>>::new()),
            )?;
            let requests = rt::function(
                &constants.replicas()?,
                |replica| Ok(RequestsRecord {
                    left: constants.additions,
                    added: rt::Set::<rt::Str>::new(),
                }),
            )?;
            let answers = rt::function(
                &constants.replicas()?,
                |replica| Ok(rt::Set::<rt::Str>::new()),
            )?;
            let tick = rt::OwnVariable::new(&constants.replicas()?, |id: i64| Ok(true))?;
            Ok(Self {
                news: rt::Shared::new(news),
                requests: rt::Shared::new(requests),
                answers: rt::Shared::new(answers),
                tick,
            })
        }

        /// Starts all processes that TLC checks. Fails if `Constants::check` or a process's `new` fails.
        pub fn spawn(
            &self,
            node: &mut impl rt::Spawn,
            constants: &::std::sync::Arc<Constants>,
        ) -> rt::Eval<()> {
            constants.check()?;
            for id in (&constants.replicas()?).iter().cloned() {
                let parameters = ReplicaParameters {
                    news: NewsOverNews::new(&self.news, constants),
                    others: BroadcastOverNews::new(&self.news, constants),
                    requests: RequestsOverRequests::new(&self.requests, constants),
                    answers: AnswersOverAnswers::new(&self.answers, constants),
                    tick: SometimesOverTick::new(&self.tick.of(&id)?, constants),
                };
                node.spawn_fair(Replica::new(id, constants, parameters)?);
            }
            Ok(())
        }
    }

    /// A snapshot of the values of all fields of `Variables`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct VariablesSnapshot {
        pub news: rt::Function<i64, rt::Set<rt::Set<rt::Str>>>,
        pub requests: rt::Function<i64, RequestsRecord>,
        pub answers: rt::Function<i64, rt::Set<rt::Str>>,
        pub tick: rt::Function<i64, bool>,
    }
    rt::variables!(Variables, VariablesSnapshot { news, requests, answers; tick });
}

#[allow(unused_imports)]
pub use model::*;
