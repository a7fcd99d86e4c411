/// `Transfers`, generated from transfers.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0xb59a_61b7_6e5c_1153);

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug, PartialEq, Eq, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Constants {
        /// `NumBranches`, transfers.tla:15
        pub num_branches: i64,
        /// `Opening`, transfers.tla:16
        pub opening: i64,
        /// `Amounts`, transfers.tla:18
        pub amounts: rt::Set<i64>,
        /// `Payments`, transfers.tla:18
        pub payments: i64,
        /// `Crashes`, transfers.tla:18
        pub crashes: i64,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked() -> Self {
            Self {
                num_branches: 3,
                opening: 2,
                amounts: rt::Set::from([1, 2]),
                payments: 3,
                crashes: 2,
            }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_branches > 1 && self.opening >= 0,
                "ASSUME NumBranches > 1 /\\ Opening >= 0 (transfers.tla:20:8)",
            )
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(num_branches: i64, opening: i64) -> Self {
            Self {
                num_branches,
                opening,
                amounts: rt::Set::from([1, 2]),
                payments: 3,
                crashes: 2,
            }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_branches > 1,
                "ASSUME NumBranches > 1 (transfers.tla:20:8)",
            )?;
            rt::assume(self.opening >= 0, "ASSUME Opening >= 0 (transfers.tla:20:27)")
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(MODEL_HASH, &(&self.num_branches, &self.opening))
        }

        /// `Branches == 1..NumBranches`, transfers.tla:22
        pub fn branches(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_branches)
        }

        /// `Nothing == [to |-> 0, amount |-> 0]`, transfers.tla:25
        pub fn nothing(&self) -> Payment {
            Payment { to: 0, amount: 0 }
        }

        /// `Orders(b) == [to : Branches \ {b}, amount : Amounts]`, transfers.tla:28
        pub fn orders(&self, b: i64) -> rt::Eval<rt::Set<Payment>> {
            Ok({
                let set1 = rt::difference(&self.branches()?, &rt::Set::<i64>::from([b]));
                let set2 = self.amounts.clone();
                rt::enumerable(&[set1.len(), set2.len()])?;
                let mut all = Vec::new();
                for item1 in set1.iter() {
                    for item2 in set2.iter() {
                        all.push(Payment {
                            to: *item1,
                            amount: *item2,
                        });
                    }
                }
                all.into_iter().collect::<rt::Set<Payment>>()
            })
        }
    }
    rt::identity!(Constants);

    /// A record `[balance, paid, received]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Account {
        #[serde(deserialize_with = "rt::field_of::<Account, _, _>")]
        pub balance: i64,
        pub paid: i64,
        pub received: i64,
    }
    rt::record!(Account { balance = "balance", paid = "paid", received = "received" });

    /// A record `[amount, to]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Payment {
        #[serde(deserialize_with = "rt::field_of::<Payment, _, _>")]
        pub amount: i64,
        pub to: i64,
    }
    rt::record!(Payment { amount = "amount", to = "to" });

    /// A record `[amount, from]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Message {
        #[serde(deserialize_with = "rt::field_of::<Message, _, _>")]
        pub amount: i64,
        pub from: i64,
    }
    rt::record!(Message { amount = "amount", from = "from" });

    /// Mapping macro `Told`, transfers.tla:35. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Told`",
        label = "the parameter is mapped via `Told`",
        note = "if the resource behaves like the macro, declare that with `impl Told for …`"
    )]
    pub trait Told: rt::MappingMacro {}
    pub use rt::standard::DurableLink;
    pub use rt::standard::Requests;
    pub use rt::standard::Crash;

    pub mod branch {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `serve`, transfers.tla:55
            Serve,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `payment = Nothing`, transfers.tla:53
            pub payment: Payment,
        }

        /// Archetype `Branch`, transfers.tla:44
        pub struct Branch {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            network: rt::Resource<i64, Message>,
            wish: rt::Resource<(), Payment>,
            crash: rt::Resource<(), bool>,
            account: rt::Resource<i64, Account>,
            statement: rt::Resource<i64, Account>,
        }

        /// The resources and values that `Branch::new` takes.
        pub struct BranchParameters<
            Network,
            Wish,
            CrashResource,
            AccountResource,
            Statement,
        > {
            pub network: Network,
            pub wish: Wish,
            pub crash: CrashResource,
            pub account: AccountResource,
            pub statement: Statement,
        }

        impl Branch {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: BranchParameters<
                    impl rt::Bound<i64, Message> + DurableLink,
                    impl rt::Bound<(), Payment> + Requests,
                    impl rt::Bound<(), bool> + Crash,
                    impl rt::Bound<i64, Account> + rt::PlainVariable,
                    impl rt::Bound<i64, Account> + Told,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Serve,
                        payment: constants.nothing(),
                    },
                    network: rt::Resource::of("network", parameters.network),
                    wish: rt::Resource::of("wish", parameters.wish),
                    crash: rt::Resource::of("crash", parameters.crash),
                    account: rt::Resource::of("account", parameters.account),
                    statement: rt::Resource::of("statement", parameters.statement),
                })
            }

            /// `serve`, transfers.tla:55
            //   while (TRUE) {
            //     either {
            //       await payment = Nothing;
            //       payment := wish;
            //     } or {
            //       await payment # Nothing /\ payment.amount <= account[self].balance;
            //       with (after = [account[self] EXCEPT !.balance = @ - payment.amount, !.paid = @ + 1]) {
            //         account[self] := after;
            //         statement[self] := after;
            //       };
            //       network[payment.to] := [from |-> self, amount |-> payment.amount];
            //       payment := Nothing;
            //     } or {
            //       with (message = network[self];
            //             after = [account[self] EXCEPT !.balance = @ + message.amount, !.received = @ + 1]) {
            //         account[self] := after;
            //         statement[self] := after;
            //       };
            //     } or {
            //       await crash;
            fn serve(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                match section.either(4) {
                    0 => {
                        section
                            .wait_for(self.state.payment == self.constants.nothing())?;
                        let wish_read = self.wish.read(section, &())?;
                        self.state.payment = wish_read;
                        Ok(Label::Serve)
                    }
                    1 => {
                        let account_read = self.account.read(section, &self.id)?;
                        let condition = self.state.payment != self.constants.nothing()
                            && self.state.payment.amount <= account_read.balance;
                        section.wait_for(condition)?;
                        let after = Account {
                            balance: rt::subtract(
                                account_read.balance,
                                self.state.payment.amount,
                            )?,
                            paid: rt::add(account_read.paid, 1)?,
                            ..account_read.clone()
                        };
                        self.account.write(section, &self.id, after.clone())?;
                        self.statement.write(section, &self.id, after.clone())?;
                        let value = Message {
                            from: self.id,
                            amount: self.state.payment.amount,
                        };
                        self.network.write(section, &self.state.payment.to, value)?;
                        self.state.payment = self.constants.nothing();
                        Ok(Label::Serve)
                    }
                    2 => {
                        let network_read = self.network.read(section, &self.id)?;
                        let message = network_read;
                        let account_read = self.account.read(section, &self.id)?;
                        let after = Account {
                            balance: rt::add(account_read.balance, message.amount)?,
                            received: rt::add(account_read.received, 1)?,
                            ..account_read.clone()
                        };
                        self.account.write(section, &self.id, after.clone())?;
                        self.statement.write(section, &self.id, after.clone())?;
                        Ok(Label::Serve)
                    }
                    _ => {
                        let crash_read = self.crash.read(section, &())?;
                        section.wait_for(crash_read)?;
                        self.state.payment = self.constants.nothing();
                        Ok(Label::Serve)
                    }
                }
            }
        }
        rt::archetype!(Branch(payment) { Serve => serve }; refs(network, wish, crash, account, statement));
        rt::builder!(Branch(i64), BranchParameters<Network, Wish, CrashResource, AccountResource, Statement> { network: Network, wish: Wish, crash: CrashResource, account: AccountResource, statement: Statement } where Network: rt::Bound<i64, Message> + DurableLink, Wish: rt::Bound<(), Payment> + Requests, CrashResource: rt::Bound<(), bool> + Crash, AccountResource: rt::Bound<i64, Account> + rt::PlainVariable, Statement: rt::Bound<i64, Account> + Told);
    }
    pub use branch::{Branch, BranchParameters};

    /// An in-memory resource that runs the mapping macro `DurableLink` over the variable `network`.
    pub struct DurableLinkOverNetwork {
        variable: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for DurableLinkOverNetwork {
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
    rt::over_variable!(DurableLinkOverNetwork: DurableLink, rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>);

    /// An in-memory resource that runs the mapping macro `Requests` over the variable `wishes`.
    pub struct RequestsOverWishes {
        variable: rt::Shared<i64>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for RequestsOverWishes {
        type Index = ();
        type Read = Payment;
        type Write = Payment;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<Payment> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            let choices: rt::Eval<rt::Set<Payment>> = rt::deferred(|| {
                self.constants.orders(process)
            });
            section.wait_for(variable > 0)?;
            let request = section.pick(rt::needed(&choices)?)?;
            variable = rt::subtract(variable, 1)?;
            *self.variable.get_mut(section) = variable;
            Ok(request.clone())
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: Payment,
        ) -> rt::Step<()> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            section.assert(false, "Requests(Orders(self))", "transfers.tla:98:24")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(RequestsOverWishes: Requests, i64);

    /// An in-memory resource that runs the mapping macro `Crash` over the variable `down`.
    pub struct CrashOverDown {
        variable: rt::Shared<bool>,
        constants: ::std::sync::Arc<Constants>,
        global_crashes: rt::Shared<i64>,
    }

    impl rt::MappingMacro for CrashOverDown {
        type Index = ();
        type Read = bool;
        type Write = bool;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<bool> {
            let mut variable = self.variable.view(section)?.clone();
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
            *self.variable.get_mut(section) = variable;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value: bool,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            section.assert(!value, "Crash(ref crashes)", "transfers.tla:99:22")?;
            variable = false;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }

    impl CrashOverDown {
        /// Creates a resource that runs the mapping macro on the in-memory `variable`. The last parameters are
        /// the global variables that the macro's arguments use, in the order of their declarations.
        pub fn new(
            variable: &rt::Shared<bool>,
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

    impl Crash for CrashOverDown {}

    /// An in-memory resource that runs the mapping macro `Told` over the variable `statements`.
    pub struct ToldOverStatements {
        variable: rt::Shared<rt::Function<i64, Account>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for ToldOverStatements {
        type Index = i64;
        type Read = Account;
        type Write = Account;
        fn read(&mut self, section: &mut rt::Section, index: &i64) -> rt::Step<Account> {
            let variable = self.variable.view(section)?.at(index)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "transfers.tla:37:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value: Account,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            variable = value.clone();
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(ToldOverStatements: Told, rt::Function<i64, Account>);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `network = [b \in Branches |-> <<>>]`, transfers.tla:82
        pub network: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<Message>>>>,
        /// `accounts = [b \in Branches |-> [balance |-> Opening, paid |-> 0, received |-> 0]]`, transfers.tla:84
        pub accounts: rt::Shared<rt::Function<i64, Account>>,
        /// `statements = accounts`, transfers.tla:85
        pub statements: rt::Shared<rt::Function<i64, Account>>,
        /// `wishes = Payments`, transfers.tla:86
        pub wishes: rt::Shared<i64>,
        /// `down = FALSE`, transfers.tla:87
        pub down: rt::Shared<bool>,
        /// `crashes = Crashes`, transfers.tla:88
        pub crashes: rt::Shared<i64>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let network = rt::function(
                &constants.branches()?,
                |b| -> rt::Eval<rt::Function<i64, rt::Seq<Message>>> {
                    rt::convert::<
                        rt::Seq<rt::Value>,
                        rt::Function<i64, rt::Seq<Message>>,
                    >(&rt::Seq::<rt::Value>::new())
                },
            )?;
            let accounts = rt::function(
                &constants.branches()?,
                |b| Ok(Account {
                    balance: constants.opening,
                    paid: 0,
                    received: 0,
                }),
            )?;
            let statements = accounts.clone();
            let wishes = constants.payments;
            let down = false;
            let crashes = constants.crashes;
            Ok(Self {
                network: rt::Shared::new(network),
                accounts: rt::Shared::new(accounts),
                statements: rt::Shared::new(statements),
                wishes: rt::Shared::new(wishes),
                down: rt::Shared::new(down),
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
            for id in (&constants.branches()?).iter().cloned() {
                let parameters = BranchParameters {
                    network: DurableLinkOverNetwork::new(&self.network, constants),
                    wish: RequestsOverWishes::new(&self.wishes, constants),
                    crash: CrashOverDown::new(&self.down, constants, &self.crashes),
                    account: rt::Indexed::new(&self.accounts),
                    statement: ToldOverStatements::new(&self.statements, constants),
                };
                node.spawn_fair(Branch::new(id, constants, parameters)?);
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
        pub accounts: rt::Function<i64, Account>,
        pub statements: rt::Function<i64, Account>,
        pub wishes: i64,
        pub down: bool,
        pub crashes: i64,
    }
    rt::variables!(
        Variables, VariablesSnapshot { network, accounts, statements, wishes, down,
        crashes }
    );

    /// Returns the definition of the model's nodes. Add the bindings that it leaves open, and call `main`.
    pub fn deployment() -> Deployment {
        Deployment(rt::deploy::Deployment::default())
    }

    /// The nodes of `Transfers`, with the bindings and services that the program adds.
    #[derive(Clone)]
    pub struct Deployment(rt::deploy::Deployment<Variables>);
    rt::wiring::deployment!(Deployment);

    impl Deployment {
        /// Replaces the standard resource of `network`, a `DurableLink`.
        #[must_use]
        pub fn bind_network<
            T: DurableLink<Index = i64, Read = Message, Write = Message>,
        >(
            self,
            make: impl Fn(
                &rt::deploy::BindContext<Constants, i64>,
            ) -> Result<T, rt::deploy::BoxError> + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.bind("network", make))
        }

        /// Replaces the standard resource of `wish`, a `Requests`.
        #[must_use]
        pub fn bind_wish<T: Requests<Index = (), Read = Payment, Write = Payment>>(
            self,
            make: impl Fn(
                &rt::deploy::BindContext<Constants, i64>,
            ) -> Result<T, rt::deploy::BoxError> + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.bind("wish", make))
        }

        /// Replaces the standard resource of `crash`, a `Crash`.
        #[must_use]
        pub fn bind_crash<T: Crash<Index = (), Read = bool, Write = bool>>(
            self,
            make: impl Fn(
                &rt::deploy::BindContext<Constants, i64>,
            ) -> Result<T, rt::deploy::BoxError> + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.bind("crash", make))
        }

        /// Replaces the storage of the plain variable `account`. It needs no index, as only `self` is used.
        #[must_use]
        pub fn bind_account<
            T: rt::PlainVariable<
                    Index: rt::wiring::OwnIndex<i64>,
                    Read = Account,
                    Write = Account,
                >,
        >(
            self,
            make: impl Fn(
                &rt::deploy::BindContext<Constants, i64>,
            ) -> Result<T, rt::deploy::BoxError> + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.bind_own("account", make))
        }

        /// Supplies the resource of `statement`, which is mapped via `Told`. It needs no index, as only `self` is used.
        #[must_use]
        pub fn bind_statement<
            T: Told<Index: rt::wiring::OwnIndex<i64>, Read = Account, Write = Account>,
        >(
            self,
            make: impl Fn(
                &rt::deploy::BindContext<Constants, i64>,
            ) -> Result<T, rt::deploy::BoxError> + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.bind_own("statement", make))
        }

        /// Runs `service` as a task beside each process `branch`. An error stops the node.
        #[must_use]
        pub fn serve_branch<T: rt::deploy::Task<()>>(
            self,
            service: impl Fn(BranchHandle) -> T + Send + Sync + 'static,
        ) -> Self {
            Self(self.0.serve_process(service))
        }
    }

    /// A handle to a running process `branch`, transfers.tla:90
    #[derive(Clone)]
    pub struct BranchHandle(rt::deploy::Process<Constants, i64>);
    rt::wiring::handle!(BranchHandle, "branch", i64);

    impl BranchHandle {
        /// Returns the sender of `wish`. Fails if the program has replaced the resource.
        pub fn wish(&self) -> rt::deploy::Result<rt::wiring::InputSender<Payment>> {
            self.0.handle("wish")
        }

        /// Returns the process's entry of the variable `account`. Fails if the program has replaced the resource.
        pub fn account(&self) -> rt::deploy::Result<rt::deploy::Variable<Account>> {
            self.0.handle("account")
        }
    }

    impl<I: rt::Data, R: rt::Data, W: rt::Data> self::Told
    for rt::wiring::Erased<I, R, W> {}

    impl rt::wiring::Wiring for Variables {
        const NAME: &'static str = "Transfers";
        fn checked() -> Option<Constants> {
            Some(Constants::for_production(3, 2))
        }

        fn constants(
            source: &mut impl rt::wiring::ConstantSource,
            base: Option<&Constants>,
        ) -> rt::deploy::Result<Constants> {
            Ok(
                Constants::for_production(
                    source.value("NumBranches", base.map(|base| &base.num_branches))?,
                    source.value("Opening", base.map(|base| &base.opening))?,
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
            for id in (&constants.branches()?).iter().cloned() {
                if let Some(mut process) = node.process("branch", &id) {
                    let parameters = BranchParameters {
                        network: process
                            .parameter("network")
                            .over("network")
                            .at(&id)
                            .link::<
                                i64,
                                Message,
                            >(rt::wiring::Delivery::Durable, &self.network)?,
                        wish: process.parameter("wish").over("wishes").requests()?,
                        crash: process.parameter("crash").over("down").crash()?,
                        account: process
                            .parameter("account")
                            .over("accounts")
                            .at(&id)
                            .written()
                            .durable_entries::<Account, _>(&self.accounts, 1)?,
                        statement: process
                            .parameter("statement")
                            .over("statements")
                            .at(&id)
                            .written()
                            .custom(
                                "Told",
                                ToldOverStatements::new(&self.statements, constants),
                            )?,
                    };
                    process.spawn(Branch::new(id, constants, parameters)?);
                }
            }
            Ok(())
        }
    }
}

#[allow(unused_imports)]
pub use model::*;
