/// `LoadBalancer`, generated from loadbalancer.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0xb0fb_9df2_f9ad_2f3b);

    /// `Balancer == 0`, loadbalancer.tla:23
    pub const BALANCER: i64 = 0;

    /// `NoVersion == "none"`, loadbalancer.tla:30
    pub const NO_VERSION: rt::Str = rt::Str::literal("none");

    /// `NoFile == ""`, loadbalancer.tla:27
    pub const NO_FILE: rt::Str = rt::Str::literal("");

    /// `AnyVersion == ""`, loadbalancer.tla:28
    pub const ANY_VERSION: rt::Str = rt::Str::literal("");

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `NumServers`, loadbalancer.tla:16
        pub num_servers: i64,
        /// `NumClients`, loadbalancer.tla:16
        pub num_clients: i64,
        /// `Tries`, loadbalancer.tla:17
        pub tries: i64,
        /// `Wishes`, loadbalancer.tla:19
        pub wishes: i64,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked() -> Self {
            Self {
                num_servers: 2,
                num_clients: 1,
                tries: 2,
                wishes: 1,
            }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_servers > 0 && self.num_clients > 0 && self.tries > 0,
                "ASSUME NumServers > 0 /\\ NumClients > 0 /\\ Tries > 0 (loadbalancer.tla:21:8)",
            )
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_servers: i64, num_clients: i64, tries: i64) -> Self {
            Self {
                num_servers,
                num_clients,
                tries,
                wishes: 1,
            }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_servers > 0,
                "ASSUME NumServers > 0 (loadbalancer.tla:21:8)",
            )?;
            rt::assume(
                self.num_clients > 0,
                "ASSUME NumClients > 0 (loadbalancer.tla:21:26)",
            )?;
            rt::assume(self.tries > 0, "ASSUME Tries > 0 (loadbalancer.tla:21:44)")
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(
                MODEL_HASH,
                &(&self.num_servers, &self.num_clients, &self.tries),
            )
        }

        /// `Servers == 1..NumServers`, loadbalancer.tla:24
        pub fn servers(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_servers)
        }

        /// `Clients == (NumServers + 1)..(NumServers + NumClients)`, loadbalancer.tla:25
        pub fn clients(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(
                rt::add(self.num_servers, 1)?,
                rt::add(self.num_servers, self.num_clients)?,
            )
        }

        /// `Old == [version |-> "old", parts |-> <<"one", "two">>]`, loadbalancer.tla:34
        pub fn old(&self) -> File {
            File {
                version: rt::Str::literal("old"),
                parts: rt::Seq::<
                    rt::Str,
                >::from([rt::Str::literal("one"), rt::Str::literal("two")]),
            }
        }

        /// `New == [version |-> "new", parts |-> <<"eins", "zwei", "drei">>]`, loadbalancer.tla:35
        pub fn new(&self) -> File {
            File {
                version: rt::Str::literal("new"),
                parts: rt::Seq::<
                    rt::Str,
                >::from([
                    rt::Str::literal("eins"),
                    rt::Str::literal("zwei"),
                    rt::Str::literal("drei"),
                ]),
            }
        }

        /// `NoSuchFile == [version |-> NoVersion, parts |-> <<"">>]`, loadbalancer.tla:31
        pub fn no_such_file(&self) -> File {
            File {
                version: NO_VERSION.clone(),
                parts: rt::Seq::<rt::Str>::from([rt::Str::literal("")]),
            }
        }
    }
    rt::identity!(Constants);

    /// A record `[at, file, from]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Question {
        #[serde(deserialize_with = "rt::field_of::<Question, _, _>")]
        pub at: i64,
        pub file: rt::Str,
        pub from: i64,
    }
    rt::record!(Question { at = "at", file = "file", from = "from" });

    /// A record `[at, file, from, last, text, version]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Answer {
        #[serde(deserialize_with = "rt::field_of::<Answer, _, _>")]
        pub at: i64,
        pub file: rt::Str,
        pub from: i64,
        pub last: bool,
        pub text: rt::Str,
        pub version: rt::Str,
    }
    rt::record!(
        Answer { at = "at", file = "file", from = "from", last = "last", text = "text",
        version = "version" }
    );

    /// A record `[parts, version]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct File {
        #[serde(deserialize_with = "rt::field_of::<File, _, _>")]
        pub parts: rt::Seq<rt::Str>,
        pub version: rt::Str,
    }
    rt::record!(File { parts = "parts", version = "version" });

    /// A record `[file, parts, version]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct ToldRecord {
        #[serde(deserialize_with = "rt::field_of::<ToldRecord, _, _>")]
        pub file: rt::Str,
        pub parts: rt::Seq<rt::Str>,
        pub version: rt::Str,
    }
    rt::record!(ToldRecord { file = "file", parts = "parts", version = "version" });

    /// Mapping macro `Letters`, loadbalancer.tla:41. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Letters`",
        label = "the parameter is mapped via `Letters`",
        note = "if the resource behaves like the macro, declare that with `impl Letters for …`"
    )]
    pub trait Letters: rt::MappingMacro {}

    /// Mapping macro `Disk`, loadbalancer.tla:54. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Disk`",
        label = "the parameter is mapped via `Disk`",
        note = "if the resource behaves like the macro, declare that with `impl Disk for …`"
    )]
    pub trait Disk: rt::MappingMacro {}

    /// Mapping macro `Wish`, loadbalancer.tla:66. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Wish`",
        label = "the parameter is mapped via `Wish`",
        note = "if the resource behaves like the macro, declare that with `impl Wish for …`"
    )]
    pub trait Wish: rt::MappingMacro {}

    /// Mapping macro `Told`, loadbalancer.tla:78. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Told`",
        label = "the parameter is mapped via `Told`",
        note = "if the resource behaves like the macro, declare that with `impl Told for …`"
    )]
    pub trait Told: rt::MappingMacro {}

    /// Mapping macro `Late`, loadbalancer.tla:88. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Late`",
        label = "the parameter is mapped via `Late`",
        note = "if the resource behaves like the macro, declare that with `impl Late for …`"
    )]
    pub trait Late: rt::MappingMacro {}

    /// Mapping macro `Detector`, loadbalancer.tla:98. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Detector`",
        label = "the parameter is mapped via `Detector`",
        note = "if the resource behaves like the macro, declare that with `impl Detector for …`"
    )]
    pub trait Detector: rt::MappingMacro {}

    pub mod balance {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `balance`, loadbalancer.tla:111
            Balance,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
        }

        /// Archetype `Balance`, loadbalancer.tla:109
        pub struct Balance {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            questions: rt::Resource<i64, Question>,
            dead: rt::Resource<i64, bool>,
        }

        /// The resources and values that `Balance::new` takes.
        pub struct BalanceParameters<Questions, Dead> {
            pub questions: Questions,
            pub dead: Dead,
        }

        impl Balance {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: BalanceParameters<
                    impl rt::Bound<i64, Question> + Letters,
                    impl rt::Bound<i64, bool> + Detector,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State { label: Label::Balance },
                    questions: rt::Resource::of("questions", parameters.questions),
                    dead: rt::Resource::of("dead", parameters.dead),
                })
            }

            /// `balance`, loadbalancer.tla:111
            //   while (TRUE) {
            //     \* The runtime resolves this choice fairly, which spreads the load over the servers.
            //     with (server \in Servers) {
            //       await ~dead[server];
            //       questions[server] := questions[self];
            fn balance(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let server = section.pick(&self.constants.servers()?)?;
                let dead_read = self.dead.read(section, &server)?;
                section.wait_for(!dead_read)?;
                let questions_read = self.questions.read(section, &self.id)?;
                self.questions.write(section, &server, questions_read)?;
                Ok(Label::Balance)
            }
        }
        rt::archetype!(Balance { Balance => balance }; refs(questions, dead));
        rt::builder!(Balance(i64), BalanceParameters<Questions, Dead> { questions: Questions, dead: Dead } where Questions: rt::Bound<i64, Question> + Letters, Dead: rt::Bound<i64, bool> + Detector);
    }
    pub use balance::{Balance, BalanceParameters};

    pub mod server {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `serve`, loadbalancer.tla:123
            Serve,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
        }

        /// Archetype `Server`, loadbalancer.tla:121
        pub struct Server {
            id: i64,
            state: State,
            questions: rt::Resource<i64, Question>,
            answers: rt::Resource<i64, Answer>,
            files: rt::Resource<rt::Str, File>,
        }

        /// The resources and values that `Server::new` takes.
        pub struct ServerParameters<Questions, Answers, Files> {
            pub questions: Questions,
            pub answers: Answers,
            pub files: Files,
        }

        impl Server {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: ServerParameters<
                    impl rt::Bound<i64, Question> + Letters,
                    impl rt::Bound<i64, Answer> + Letters,
                    impl rt::Bound<rt::Str, File> + Disk,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    state: State { label: Label::Serve },
                    questions: rt::Resource::of("questions", parameters.questions),
                    answers: rt::Resource::of("answers", parameters.answers),
                    files: rt::Resource::of("files", parameters.files),
                })
            }

            /// `serve`, loadbalancer.tla:123
            //   while (TRUE) {
            //     with (question = questions[self]; file = files[question.file]) {
            //       \* A shorter version may lack this part. The client sees the version in the answer and retries.
            //       answers[question.from] := [
            //         from |-> self, file |-> question.file, at |-> question.at, version |-> file.version,
            //         text |-> IF question.at \in DOMAIN file.parts THEN file.parts[question.at] ELSE "",
            //         last |-> question.at = Len(file.parts)
            //       ];
            fn serve(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let questions_read = self.questions.read(section, &self.id)?;
                let question = questions_read;
                let files_read = self.files.read(section, &question.file)?;
                let file = files_read;
                let value = Answer {
                    from: self.id,
                    file: question.file.clone(),
                    at: question.at,
                    version: file.version.clone(),
                    text: if rt::seq_domain(&file.parts).contains(&question.at) {
                        file.parts.at(question.at)?.clone()
                    } else {
                        rt::Str::literal("")
                    },
                    last: question.at == rt::len(&file.parts),
                };
                self.answers.write(section, &question.from, value)?;
                Ok(Label::Serve)
            }
        }
        rt::archetype!(Server { Serve => serve }; refs(questions, answers, files));
        rt::builder!(Server(i64), ServerParameters<Questions, Answers, Files> { questions: Questions, answers: Answers, files: Files } where Questions: rt::Bound<i64, Question> + Letters, Answers: rt::Bound<i64, Answer> + Letters, Files: rt::Bound<rt::Str, File> + Disk);
    }
    pub use server::{Server, ServerParameters};

    pub mod client {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `want`, loadbalancer.tla:139
            Want,
            /// `ask`, loadbalancer.tla:147
            Ask,
            /// `take`, loadbalancer.tla:152
            Take,
            /// `check`, loadbalancer.tla:179
            Check,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `file = NoFile`, loadbalancer.tla:137
            pub file: rt::Str,
            /// `version = AnyVersion`, loadbalancer.tla:137
            pub version: rt::Str,
            /// `parts = <<>>`, loadbalancer.tla:137
            pub parts: rt::Seq<rt::Str>,
            /// `tries = 0`, loadbalancer.tla:137
            pub tries: i64,
            /// `source = Balancer`, loadbalancer.tla:137
            pub source: i64,
        }

        /// Archetype `Client`, loadbalancer.tla:136
        pub struct Client {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            questions: rt::Resource<i64, Question>,
            answers: rt::Resource<i64, Answer>,
            wish: rt::Resource<(), rt::Str>,
            told: rt::Resource<(), ToldRecord>,
            late: rt::Resource<(), bool>,
        }

        /// The resources and values that `Client::new` takes.
        pub struct ClientParameters<
            Questions,
            Answers,
            WishResource,
            ToldResource,
            LateResource,
        > {
            pub questions: Questions,
            pub answers: Answers,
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
                    impl rt::Bound<i64, Question> + Letters,
                    impl rt::Bound<i64, Answer> + Letters,
                    impl rt::Bound<(), rt::Str> + Wish,
                    impl rt::Bound<(), ToldRecord> + Told,
                    impl rt::Bound<(), bool> + Late,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Want,
                        file: NO_FILE.clone(),
                        version: ANY_VERSION.clone(),
                        parts: rt::Seq::<rt::Str>::new(),
                        tries: 0,
                        source: BALANCER,
                    },
                    questions: rt::Resource::of("questions", parameters.questions),
                    answers: rt::Resource::of("answers", parameters.answers),
                    wish: rt::Resource::of("wish", parameters.wish),
                    told: rt::Resource::of("told", parameters.told),
                    late: rt::Resource::of("late", parameters.late),
                })
            }

            /// `want`, loadbalancer.tla:139
            //   while (TRUE) {
            //     file := wish;
            //     version := AnyVersion;
            //     parts := <<>>;
            //     tries := Tries;
            //     source := Balancer;
            fn want(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let wish_read = self.wish.read(section, &())?;
                self.state.file = wish_read;
                self.state.version = ANY_VERSION.clone();
                self.state.parts = rt::Seq::<rt::Str>::new();
                self.state.tries = self.constants.tries;
                self.state.source = BALANCER;
                Ok(Label::Ask)
            }

            /// `ask`, loadbalancer.tla:147
            //   while (file # NoFile) {
            //     questions[source] := [from |-> self, file |-> file, at |-> Len(parts) + 1];
            //     late := TRUE;
            fn ask(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                if self.state.file != NO_FILE {
                    let value = Question {
                        from: self.id,
                        file: self.state.file.clone(),
                        at: rt::add(rt::len(&self.state.parts), 1)?,
                    };
                    self.questions.write(section, &self.state.source, value)?;
                    self.late.write(section, &(), true)?;
                    Ok(Label::Take)
                } else {
                    Ok(Label::Want)
                }
            }

            /// `take`, loadbalancer.tla:152
            //   either {
            //     with (answer = answers[self]) {
            //       if (answer.file # file \/ answer.at # Len(parts) + 1) {
            //         \* Discard a stale or duplicate answer.
            //         goto take;
            //       } else if (version \notin {AnyVersion, answer.version}) {
            //         tries := tries - 1;
            //         source := Balancer;
            //       } else {
            //         \* Stay with this server, because the others may have another version.
            //         source := answer.from;
            //         version := answer.version;
            //         parts := Append(parts, answer.text);
            //         tries := Tries;
            //         if (answer.last) {
            //           told := [file |-> file, version |-> version, parts |-> parts];
            //           file := NoFile;
            //         };
            //       };
            //     };
            //   } or {
            //     await late;
            //     tries := tries - 1;
            //     source := Balancer;
            fn take(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                match section.either(2) {
                    0 => {
                        let answers_read = self.answers.read(section, &self.id)?;
                        let answer = answers_read;
                        if answer.file != self.state.file
                            || answer.at != rt::add(rt::len(&self.state.parts), 1)?
                        {
                            Ok(Label::Take)
                        } else {
                            if !(self.state.version == ANY_VERSION
                                || self.state.version == answer.version)
                            {
                                self.state.tries = rt::subtract(self.state.tries, 1)?;
                                self.state.source = BALANCER;
                            } else {
                                self.state.source = answer.from;
                                self.state.version = answer.version.clone();
                                self.state.parts.push(answer.text.clone());
                                self.state.tries = self.constants.tries;
                                if answer.last {
                                    let value = ToldRecord {
                                        file: self.state.file.clone(),
                                        version: self.state.version.clone(),
                                        parts: self.state.parts.clone(),
                                    };
                                    self.told.write(section, &(), value)?;
                                    self.state.file = NO_FILE.clone();
                                }
                            }
                            Ok(Label::Check)
                        }
                    }
                    _ => {
                        let late_read = self.late.read(section, &())?;
                        section.wait_for(late_read)?;
                        self.state.tries = rt::subtract(self.state.tries, 1)?;
                        self.state.source = BALANCER;
                        Ok(Label::Check)
                    }
                }
            }

            /// `check`, loadbalancer.tla:179
            //   if (file # NoFile /\ tries = 0) {
            //     told := [file |-> file, version |-> AnyVersion, parts |-> <<>>];
            //     file := NoFile;
            fn check(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                if self.state.file != NO_FILE && self.state.tries == 0 {
                    let value = ToldRecord {
                        file: self.state.file.clone(),
                        version: ANY_VERSION.clone(),
                        parts: rt::Seq::<rt::Str>::new(),
                    };
                    self.told.write(section, &(), value)?;
                    self.state.file = NO_FILE.clone();
                }
                Ok(Label::Ask)
            }
        }
        rt::archetype!(
            Client(file, version, parts, tries, source) { Want => want, Ask => ask, Take
            => take, Check => check }; refs(questions, answers, wish, told, late)
        );
        rt::builder!(Client(i64), ClientParameters<Questions, Answers, WishResource, ToldResource, LateResource> { questions: Questions, answers: Answers, wish: WishResource, told: ToldResource, late: LateResource } where Questions: rt::Bound<i64, Question> + Letters, Answers: rt::Bound<i64, Answer> + Letters, WishResource: rt::Bound<(), rt::Str> + Wish, ToldResource: rt::Bound<(), ToldRecord> + Told, LateResource: rt::Bound<(), bool> + Late);
    }
    pub use client::{Client, ClientParameters};

    /// An in-memory resource that runs the mapping macro `Letters` over the variable `questions`.
    pub struct LettersOverQuestions {
        variable: rt::Shared<rt::Function<i64, rt::Function<Question, i64>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for LettersOverQuestions {
        type Index = i64;
        type Read = Question;
        type Write = Question;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
        ) -> rt::Step<Question> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            let letter = section.pick(&rt::bag_to_set(&variable))?;
            variable = rt::bag_minus(
                &variable,
                &rt::set_to_bag(&rt::Set::<Question>::from([letter.clone()])),
            );
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(letter.clone())
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: Question,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = rt::bag_plus(
                &variable,
                &rt::set_to_bag(&rt::Set::<Question>::from([value.clone()])),
            )?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(LettersOverQuestions: Letters, rt::Function<i64, rt::Function<Question, i64>>);

    /// An in-memory resource that runs the mapping macro `Detector` over the variable `dead`.
    pub struct DetectorOverDead {
        variable: rt::Shared<rt::Function<i64, bool>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for DetectorOverDead {
        type Index = i64;
        type Read = bool;
        type Write = bool;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<bool> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let seems_dead = section.pick(&rt::Set::<bool>::from([false, true]))?;
            Ok(seems_dead)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: bool,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            section.assert(false, "FALSE", "loadbalancer.tla:105:14")?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(DetectorOverDead: Detector, rt::Function<i64, bool>);

    /// An in-memory resource that runs the mapping macro `Letters` over the variable `answers`.
    pub struct LettersOverAnswers {
        variable: rt::Shared<rt::Function<i64, rt::Function<Answer, i64>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for LettersOverAnswers {
        type Index = i64;
        type Read = Answer;
        type Write = Answer;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<Answer> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            let letter = section.pick(&rt::bag_to_set(&variable))?;
            variable = rt::bag_minus(
                &variable,
                &rt::set_to_bag(&rt::Set::<Answer>::from([letter.clone()])),
            );
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(letter.clone())
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: Answer,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = rt::bag_plus(
                &variable,
                &rt::set_to_bag(&rt::Set::<Answer>::from([value.clone()])),
            )?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(LettersOverAnswers: Letters, rt::Function<i64, rt::Function<Answer, i64>>);

    /// An in-memory resource that runs the mapping macro `Disk` over the variable `files`.
    pub struct DiskOverFiles {
        variable: rt::Shared<rt::Function<rt::Str, rt::Set<File>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for DiskOverFiles {
        type Index = rt::Str;
        type Read = File;
        type Write = File;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &rt::Str,
        ) -> rt::Step<File> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let file = section.pick(&variable)?;
            Ok(file.clone())
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &rt::Str,
            value: File,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            section.assert(false, "FALSE", "loadbalancer.tla:61:14")?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(DiskOverFiles: Disk, rt::Function<rt::Str, rt::Set<File>>);

    /// An in-memory resource that runs the mapping macro `Wish` over the variable `wishes`.
    pub struct WishOverWishes {
        variable: rt::Shared<i64>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for WishOverWishes {
        type Index = ();
        type Read = rt::Str;
        type Write = rt::Str;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<rt::Str> {
            let mut variable = self.variable.view(section)?.clone();
            section.wait_for(variable > 0)?;
            variable = rt::subtract(variable, 1)?;
            let result = rt::Str::literal("file");
            *self.variable.get_mut(section) = variable;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: rt::Str,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            section.assert(false, "FALSE", "loadbalancer.tla:73:14")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(WishOverWishes: Wish, i64);

    /// An in-memory resource that runs the mapping macro `Told` over the variable `told`.
    pub struct ToldOverTold {
        variable: rt::Shared<rt::Set<ToldRecord>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for ToldOverTold {
        type Index = ();
        type Read = ToldRecord;
        type Write = ToldRecord;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<ToldRecord> {
            let variable = self.variable.view(section)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "loadbalancer.tla:80:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: ToldRecord,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            variable = rt::union(
                &variable,
                &rt::Set::<ToldRecord>::from([value.clone()]),
            );
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(ToldOverTold: Told, rt::Set<ToldRecord>);

    /// An in-memory resource that runs the mapping macro `Late` over the variable `late`.
    pub struct LateOverLate {
        variable: rt::Shared<bool>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for LateOverLate {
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
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(LateOverLate: Late, bool);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `questions = [process \in Servers \cup {Balancer} |-> EmptyBag]`, loadbalancer.tla:189
        pub questions: rt::Shared<rt::Function<i64, rt::Function<Question, i64>>>,
        /// `answers = [client \in Clients |-> EmptyBag]`, loadbalancer.tla:190
        pub answers: rt::Shared<rt::Function<i64, rt::Function<Answer, i64>>>,
        /// `files = [file \in {"file"} |-> {Old, New, NoSuchFile}]`, loadbalancer.tla:191
        pub files: rt::Shared<rt::Function<rt::Str, rt::Set<File>>>,
        /// `dead = [server \in Servers |-> FALSE]`, loadbalancer.tla:192
        pub dead: rt::Shared<rt::Function<i64, bool>>,
        /// `wishes = Wishes`, loadbalancer.tla:193
        pub wishes: rt::Shared<i64>,
        /// `told = {}`, loadbalancer.tla:194
        pub told: rt::Shared<rt::Set<ToldRecord>>,
        /// `late` of `client`, loadbalancer.tla:209
        pub late: rt::OwnVariable<i64, bool>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let questions = rt::function(
                &rt::union(&constants.servers()?, &rt::Set::<i64>::from([BALANCER])),
                |process| Ok(<rt::Function<Question, i64>>::new()),
            )?;
            let answers = rt::function(
                &constants.clients()?,
                |client| Ok(<rt::Function<Answer, i64>>::new()),
            )?;
            let files = rt::function(
                &rt::Set::<rt::Str>::from([rt::Str::literal("file")]),
                |file| Ok(
                    rt::Set::<
                        File,
                    >::from([constants.old(), constants.new(), constants.no_such_file()]),
                ),
            )?;
            let dead = rt::function(&constants.servers()?, |server| Ok(false))?;
            let wishes = constants.wishes;
            let told = rt::Set::<ToldRecord>::new();
            let late = rt::OwnVariable::new(&constants.clients()?, |id: i64| Ok(true))?;
            Ok(Self {
                questions: rt::Shared::new(questions),
                answers: rt::Shared::new(answers),
                files: rt::Shared::new(files),
                dead: rt::Shared::new(dead),
                wishes: rt::Shared::new(wishes),
                told: rt::Shared::new(told),
                late,
            })
        }

        /// Starts all processes that TLC checks. Fails if `Constants::check` or a process's `new` fails.
        pub fn spawn(
            &self,
            node: &mut impl rt::Spawn,
            constants: &::std::sync::Arc<Constants>,
        ) -> rt::Eval<()> {
            constants.check()?;
            let parameters = BalanceParameters {
                questions: LettersOverQuestions::new(&self.questions, constants),
                dead: DetectorOverDead::new(&self.dead, constants),
            };
            node.spawn_fair(Balance::new(BALANCER, constants, parameters)?);
            for id in (&constants.servers()?).iter().cloned() {
                let parameters = ServerParameters {
                    questions: LettersOverQuestions::new(&self.questions, constants),
                    answers: LettersOverAnswers::new(&self.answers, constants),
                    files: DiskOverFiles::new(&self.files, constants),
                };
                node.spawn_fair(Server::new(id, constants, parameters)?);
            }
            for id in (&constants.clients()?).iter().cloned() {
                let parameters = ClientParameters {
                    questions: LettersOverQuestions::new(&self.questions, constants),
                    answers: LettersOverAnswers::new(&self.answers, constants),
                    wish: WishOverWishes::new(&self.wishes, constants),
                    told: ToldOverTold::new(&self.told, constants),
                    late: LateOverLate::new(&self.late.of(&id)?, constants),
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
        pub questions: rt::Function<i64, rt::Function<Question, i64>>,
        pub answers: rt::Function<i64, rt::Function<Answer, i64>>,
        pub files: rt::Function<rt::Str, rt::Set<File>>,
        pub dead: rt::Function<i64, bool>,
        pub wishes: i64,
        pub told: rt::Set<ToldRecord>,
        pub late: rt::Function<i64, bool>,
    }
    rt::variables!(
        Variables, VariablesSnapshot { questions, answers, files, dead, wishes, told;
        late }
    );
}

#[allow(unused_imports)]
pub use model::*;
