/// `Raft`, generated from raftkv.tla.
#[allow(unused, unused_qualifications, non_camel_case_types, missing_docs)]
#[allow(clippy::all, clippy::pedantic)]
mod model {
    use ::mpcal_runtime::generated as rt;

    const _: () = rt::assert_version("0.1.0");

    /// The hash that identifies this model. A node rejects peers whose hash differs.
    pub const MODEL_HASH: rt::ModelHash = rt::model_hash(0x55ee_5d03_3e06_a171);

    /// `Put == "put"`, store.tla:38
    pub const PUT: rt::Str = rt::Str::literal("put");

    /// `Get == "get"`, store.tla:40
    pub const GET: rt::Str = rt::Str::literal("get");

    /// `Delete == "delete"`, store.tla:39
    pub const DELETE: rt::Str = rt::Str::literal("delete");

    /// `Swap == "swap"`, raftkv.tla:56
    pub const SWAP: rt::Str = rt::Str::literal("swap");

    /// `Grant == "grant"`, store.tla:41
    pub const GRANT: rt::Str = rt::Str::literal("grant");

    /// `Compact == "compact"`, store.tla:45
    pub const COMPACT: rt::Str = rt::Str::literal("compact");

    /// `Nobody == 0`, store.tla:26
    pub const NOBODY: i64 = 0;

    /// The model's constants, with its operators as methods. A method fails wherever TLC reports an error.
    #[derive(Clone, Debug)]
    pub struct Constants {
        /// `Between`, store.tla:20
        pub between: fn(
            &rt::Function<rt::Str, Content>,
            &rt::Str,
            &rt::Str,
        ) -> rt::Eval<rt::Function<rt::Str, Content>>,
        /// `History`, store.tla:21
        pub history: i64,
        /// `Sessions`, store.tla:22
        pub sessions: i64,
        /// `NumServers`, raftkv.tla:22
        pub num_servers: i64,
        /// `NumClients`, raftkv.tla:23
        pub num_clients: i64,
        /// `PreVote`, raftkv.tla:24
        pub pre_vote: bool,
        /// `LeaseReads`, raftkv.tla:25
        pub lease_reads: bool,
        /// `Window`, raftkv.tla:26
        pub window: i64,
        /// `Batch`, raftkv.tla:27
        pub batch: i64,
        /// `Keep`, raftkv.tla:28
        pub keep: i64,
        /// `Asking`, raftkv.tla:31
        pub asking: rt::Set<rt::Str>,
        /// `Keys`, raftkv.tla:31
        pub keys: rt::Set<rt::Str>,
        /// `Values`, raftkv.tla:31
        pub values: rt::Set<rt::Str>,
        /// `Rounds`, raftkv.tla:31
        pub rounds: i64,
        /// `Capacity`, raftkv.tla:31
        pub capacity: i64,
        /// `Lossy`, raftkv.tla:31
        pub lossy: bool,
        /// `Timeouts`, raftkv.tla:31
        pub timeouts: i64,
        /// `Heartbeats`, raftkv.tla:31
        pub heartbeats: i64,
        /// `Impatience`, raftkv.tla:31
        pub impatience: i64,
        /// `Crashes`, raftkv.tla:31
        pub crashes: i64,
        /// `Changes`, raftkv.tla:31
        pub changes: i64,
        /// `Transfers`, raftkv.tla:31
        pub transfers: i64,
    }

    impl Constants {
        /// Returns the constants from the model's TLC configuration.
        pub fn checked(
            between: fn(
                &rt::Function<rt::Str, Content>,
                &rt::Str,
                &rt::Str,
            ) -> rt::Eval<rt::Function<rt::Str, Content>>,
        ) -> Self {
            Self {
                between,
                history: 9,
                sessions: 9,
                num_servers: 3,
                num_clients: 0,
                pre_vote: false,
                lease_reads: false,
                window: 2,
                batch: 2,
                keep: 99,
                asking: rt::Set::from([
                    rt::Str::literal("put"),
                    rt::Str::literal("get"),
                ]),
                keys: rt::Set::from([rt::Str::literal("k")]),
                values: rt::Set::from([rt::Str::literal("v")]),
                rounds: 1,
                capacity: 1,
                lossy: false,
                timeouts: 2,
                heartbeats: 0,
                impatience: 0,
                crashes: 1,
                changes: 0,
                transfers: 0,
            }
        }

        /// Checks every `ASSUME` of the model, and returns an error for the first that does not hold.
        pub fn check(&self) -> rt::Eval<()> {
            rt::assume(
                self.num_servers > 1 && self.num_clients >= 0 && self.window > 0
                    && self.batch > 0 && self.keep >= 0 && self.sessions >= self.batch,
                "ASSUME NumServers > 1 /\\ NumClients >= 0 /\\ Window > 0 /\\ Batch > 0 /\\ Keep >= 0 /\\ Sessions >= Batch (raftkv.tla:33:8)",
            )
        }

        /// Creates the constants from those that production uses. The others are for the model checker only.
        pub fn for_production(
            between: fn(
                &rt::Function<rt::Str, Content>,
                &rt::Str,
                &rt::Str,
            ) -> rt::Eval<rt::Function<rt::Str, Content>>,
            history: i64,
            sessions: i64,
            num_servers: i64,
            num_clients: i64,
            pre_vote: bool,
            lease_reads: bool,
            window: i64,
            batch: i64,
            keep: i64,
        ) -> Self {
            Self {
                between,
                history,
                sessions,
                num_servers,
                num_clients,
                pre_vote,
                lease_reads,
                window,
                batch,
                keep,
                asking: rt::Set::from([
                    rt::Str::literal("put"),
                    rt::Str::literal("get"),
                ]),
                keys: rt::Set::from([rt::Str::literal("k")]),
                values: rt::Set::from([rt::Str::literal("v")]),
                rounds: 1,
                capacity: 1,
                lossy: false,
                timeouts: 2,
                heartbeats: 0,
                impatience: 0,
                crashes: 1,
                changes: 0,
                transfers: 0,
            }
        }

        /// Checks the parts of each `ASSUME` that mention no checker-only constant.
        pub fn check_production(&self) -> rt::Eval<()> {
            rt::assume(self.num_servers > 1, "ASSUME NumServers > 1 (raftkv.tla:33:8)")?;
            rt::assume(
                self.num_clients >= 0,
                "ASSUME NumClients >= 0 (raftkv.tla:33:26)",
            )?;
            rt::assume(self.window > 0, "ASSUME Window > 0 (raftkv.tla:33:45)")?;
            rt::assume(self.batch > 0, "ASSUME Batch > 0 (raftkv.tla:33:59)")?;
            rt::assume(self.keep >= 0, "ASSUME Keep >= 0 (raftkv.tla:33:72)")?;
            rt::assume(
                self.sessions >= self.batch,
                "ASSUME Sessions >= Batch (raftkv.tla:33:85)",
            )
        }

        /// Returns a fingerprint of the model and of the constants that production uses.
        pub fn production_identity(&self) -> rt::Identity {
            rt::identity_of(
                MODEL_HASH,
                &(
                    &self.history,
                    &self.sessions,
                    &self.num_servers,
                    &self.num_clients,
                    &self.pre_vote,
                    &self.lease_reads,
                    &self.window,
                    &self.batch,
                    &self.keep,
                ),
            )
        }

        /// `Servers == 1..NumServers`, raftkv.tla:35
        pub fn servers(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(1, self.num_servers)
        }

        /// `Clients == (NumServers + 1)..(NumServers + NumClients)`, raftkv.tla:36
        pub fn clients(&self) -> rt::Eval<rt::Set<i64>> {
            rt::range(
                rt::add(self.num_servers, 1)?,
                rt::add(self.num_servers, self.num_clients)?,
            )
        }

        /// `Commands == UNION {CommandsOf(kind) : kind \in Asking}`, raftkv.tla:74
        pub fn commands(&self) -> rt::Eval<rt::Set<Command>> {
            Ok(
                rt::big_union(
                    &rt::map(
                        &self.asking,
                        |kind| -> rt::Eval<rt::Set<Command>> { self.commands_of(kind) },
                    )?,
                ),
            )
        }

        /// `CommandsOf`, raftkv.tla:58
        pub fn commands_of(&self, kind: &rt::Str) -> rt::Eval<rt::Set<Command>> {
            Ok(
                if *kind == PUT {
                    rt::map(
                        &rt::product((&self.keys, &self.values)),
                        |(key, value)| Ok(
                            self
                                .r#do(
                                    &Action::Put {
                                        key: key.clone(),
                                        value: value.clone(),
                                        lease: 0,
                                    },
                                ),
                        ),
                    )?
                } else if *kind == GET {
                    rt::map(
                        &self.keys,
                        |key| Ok(
                            self
                                .r#do(
                                    &Action::Get {
                                        from: key.clone(),
                                        to: key.clone(),
                                    },
                                ),
                        ),
                    )?
                } else if *kind == DELETE {
                    rt::map(
                        &self.keys,
                        |key| Ok(
                            self
                                .r#do(
                                    &Action::Delete {
                                        from: key.clone(),
                                        to: key.clone(),
                                    },
                                ),
                        ),
                    )?
                } else if *kind == SWAP {
                    rt::map(
                        &rt::product((&self.keys, &self.values)),
                        |(key, value)| Ok(Command {
                            reads: false,
                            conditions: rt::Seq::<
                                Condition,
                            >::from([
                                Condition {
                                    key: key.clone(),
                                    part: ConditionPart::Value,
                                    relation: ConditionRelation::Equal,
                                    value: value.clone(),
                                    number: 0,
                                },
                            ]),
                            then: rt::Seq::<
                                Action,
                            >::from([
                                Action::Put {
                                    key: key.clone(),
                                    value: rt::Str::literal(""),
                                    lease: 0,
                                },
                            ]),
                            otherwise: rt::Seq::<
                                Action,
                            >::from([
                                Action::Put {
                                    key: key.clone(),
                                    value: value.clone(),
                                    lease: 0,
                                },
                            ]),
                        }),
                    )?
                } else if *kind == GRANT {
                    rt::union(
                        &rt::Set::<
                            Command,
                        >::from([
                            self.r#do(&Action::Grant { lease: 1, ttl: 1 }),
                            self.r#do(&Action::Renew { lease: 1 }),
                            self.r#do(&Action::Revoke { lease: 1 }),
                            self
                                .r#do(
                                    &Action::Expire {
                                        lease: 1,
                                        renewals: 0,
                                    },
                                ),
                            Command {
                                then: rt::Seq::<
                                    Action,
                                >::from([
                                    Action::Revoke { lease: 1 },
                                    Action::Revoke { lease: 1 },
                                ]),
                                ..self.no_command()
                            },
                        ]),
                        &rt::map(
                            &self.keys,
                            |key| Ok(
                                self
                                    .r#do(
                                        &Action::Put {
                                            key: key.clone(),
                                            value: rt::Str::literal(""),
                                            lease: 1,
                                        },
                                    ),
                            ),
                        )?,
                    )
                } else if *kind == COMPACT {
                    rt::map(
                        &rt::range(1, 3)?,
                        |revision| Ok(
                            self
                                .r#do(
                                    &Action::Compact {
                                        revision: *revision,
                                    },
                                ),
                        ),
                    )?
                } else {
                    return Err(
                        rt::EvalError("no arm of a CASE is true".to_owned()).into(),
                    )
                },
            )
        }

        /// `Do(action) == [NoCommand EXCEPT !.reads = action.op = Get, !.then = <<action>>]`, store.tla:164
        pub fn r#do(&self, action: &Action) -> Command {
            Command {
                reads: action.op() == ActionOp::Get,
                then: rt::Seq::<Action>::from([action.clone()]),
                ..self.no_command()
            }
        }

        /// `NoCommand == [reads |-> FALSE, conditions |-> <<>>, then |-> <<>>, otherwise |-> <<>>]`, store.tla:163
        pub fn no_command(&self) -> Command {
            Command {
                reads: false,
                conditions: rt::Seq::<Condition>::new(),
                then: rt::Seq::<Action>::new(),
                otherwise: rt::Seq::<Action>::new(),
            }
        }

        /// `NoOutcome == [met |-> FALSE, possible |-> FALSE, revision |-> 0, results |-> <<>>]`, store.tla:170
        pub fn no_outcome(&self) -> Outcome {
            Outcome {
                met: false,
                possible: false,
                revision: 0,
                results: rt::Seq::<rt::Function<rt::Str, Content>>::new(),
            }
        }

        /// `LastTerm(snapshot, log) == TermAt(snapshot, log, Last(snapshot, log))`, raftkv.tla:91
        pub fn last_term(
            &self,
            snapshot: &Snapshot,
            log: &rt::Seq<Entry>,
        ) -> rt::Eval<i64> {
            self.term_at(snapshot, log, self.last(snapshot, log)?)
        }

        /// `Last(snapshot, log) == snapshot.from + Len(log)`, raftkv.tla:89
        pub fn last(&self, snapshot: &Snapshot, log: &rt::Seq<Entry>) -> rt::Eval<i64> {
            rt::add(snapshot.from, rt::len(log))
        }

        /// `TermAt`, raftkv.tla:90
        pub fn term_at(
            &self,
            snapshot: &Snapshot,
            log: &rt::Seq<Entry>,
            index: i64,
        ) -> rt::Eval<i64> {
            Ok(
                if index == snapshot.from {
                    snapshot.term
                } else {
                    log.at(rt::subtract(index, snapshot.from)?)?.term
                },
            )
        }

        /// `Members(snapshot, log) == MembersAt(snapshot, log, Last(snapshot, log))`, raftkv.tla:97
        pub fn members(
            &self,
            snapshot: &Snapshot,
            log: &rt::Seq<Entry>,
        ) -> rt::Eval<rt::Set<i64>> {
            self.members_at(snapshot, log, self.last(snapshot, log)?)
        }

        /// `MembersAt`, raftkv.tla:95
        pub fn members_at(
            &self,
            snapshot: &Snapshot,
            log: &rt::Seq<Entry>,
            index: i64,
        ) -> rt::Eval<rt::Set<i64>> {
            Ok(
                if index == snapshot.from {
                    snapshot.members.clone()
                } else {
                    log.at(rt::subtract(index, snapshot.from)?)?.members.clone()
                },
            )
        }

        /// `IsQuorum(servers, members) == 2 * Cardinality(servers \cap members) > Cardinality(members)`, raftkv.tla:79
        pub fn is_quorum(
            &self,
            servers: &rt::Set<i64>,
            members: &rt::Set<i64>,
        ) -> rt::Eval<bool> {
            Ok(
                rt::multiply(2, rt::cardinality(&rt::intersection(servers, members)))?
                    > rt::cardinality(members),
            )
        }

        /// `NoRequest == [client |-> Nobody, number |-> 0, seen |-> 0, command |-> NoCommand]`, store.tla:208
        pub fn no_request(&self) -> Request {
            Request {
                client: NOBODY,
                number: 0,
                seen: 0,
                command: self.no_command(),
            }
        }

        /// `Min(a, b) == IF a < b THEN a ELSE b`, raftkv.tla:76
        pub fn min(&self, a: i64, b: i64) -> i64 {
            if a < b { a } else { b }
        }

        /// `Behind`, raftkv.tla:107
        pub fn behind(
            &self,
            snapshot: Snapshot,
            log: &rt::Seq<Entry>,
            from: i64,
        ) -> rt::Eval<Snapshot> {
            Ok(Snapshot {
                from,
                term: self.term_at(&snapshot, log, from)?,
                members: self.members_at(&snapshot, log, from)?,
                ..snapshot
            })
        }

        /// `Entries(snapshot, log, from, to) == SubSeq(log, from - snapshot.from, to - snapshot.from)`, raftkv.tla:92
        pub fn entries(
            &self,
            snapshot: &Snapshot,
            log: &rt::Seq<Entry>,
            from: i64,
            to: i64,
        ) -> rt::Eval<rt::Seq<Entry>> {
            rt::sub_seq(
                log,
                rt::subtract(from, snapshot.from)?,
                rt::subtract(to, snapshot.from)?,
            )
        }

        /// `Max(a, b) == IF a > b THEN a ELSE b`, raftkv.tla:77
        pub fn max(&self, a: i64, b: i64) -> i64 {
            if a > b { a } else { b }
        }

        /// `Holds`, raftkv.tla:100
        pub fn holds(
            &self,
            snapshot: &Snapshot,
            log: &rt::Seq<Entry>,
            index: i64,
            entries: &rt::Seq<Entry>,
        ) -> rt::Eval<bool> {
            Ok(
                rt::add(index, rt::len(entries))? <= self.last(snapshot, log)?
                    && rt::for_all(
                        &rt::range(1, rt::len(entries))?,
                        |i| Ok(
                            log
                                .at(rt::add(rt::subtract(index, snapshot.from)?, *i)?)?
                                .term == entries.at(*i)?.term,
                        ),
                    )?,
            )
        }

        /// `ByQuorum`, raftkv.tla:82
        pub fn by_quorum(
            &self,
            reached: &rt::Function<i64, i64>,
            members: &rt::Set<i64>,
        ) -> rt::Eval<i64> {
            let has = |n: &i64| -> rt::Eval<bool> {
                self.is_quorum(
                    &rt::filter(&self.servers()?, |s| Ok(*reached.at(s)? >= *n))?,
                    members,
                )
            };
            let all = rt::map(members, |s| -> rt::Eval<i64> { Ok(*reached.at(s)?) })?;
            rt::choose(
                &all,
                |n| Ok(
                    has(n)?
                        && rt::for_all(&all, |other| Ok(!has(other)? || *other <= *n))?,
                ),
            )
        }

        /// `IsWrite(request) == ~request.command.reads`, raftkv.tla:112
        pub fn is_write(&self, request: &Request) -> bool {
            !request.command.reads
        }

        /// `IsRead(request) == request.command.reads`, raftkv.tla:111
        pub fn is_read(&self, request: &Request) -> bool {
            request.command.reads
        }

        /// `RedirectFor`, raftkv.tla:115
        pub fn redirect_for(&self, request: &Request, leader: i64) -> ReplyRecord {
            ReplyRecord::Redirect {
                client: request.client,
                number: request.number,
                leader,
            }
        }

        /// `CarryOutAll`, store.tla:220
        pub fn carry_out_all(
            &self,
            machine: Machine,
            index: i64,
            entries: &rt::Seq<Entry>,
        ) -> rt::Eval<Machine> {
            let _descent = rt::descend("CarryOutAll")?;
            Ok(
                if entries.is_empty() {
                    machine
                } else {
                    self.carry_out_all(
                        self.carry_out(machine, index, &rt::head(entries)?.request)?,
                        rt::add(index, 1)?,
                        &rt::tail(entries)?,
                    )?
                },
            )
        }

        /// `CarryOut`, store.tla:213
        pub fn carry_out(
            &self,
            machine: Machine,
            index: i64,
            request: &Request,
        ) -> rt::Eval<Machine> {
            Ok(
                if request.client == NOBODY || self.is_done(&machine, request)
                    || request.seen < machine.forgotten
                {
                    machine
                } else {
                    let done = self.run(machine.store, &request.command)?;
                    let after = Machine {
                        store: done.store,
                        ..machine
                    };
                    self.remember(
                        after,
                        index,
                        request.client,
                        &Session {
                            number: request.number,
                            outcome: done.outcome,
                        },
                    )
                },
            )
        }

        /// `IsDone(machine, request) == Session(machine, request.client).number >= request.number`, store.tla:210
        pub fn is_done(&self, machine: &Machine, request: &Request) -> bool {
            self.session(machine, request.client).number >= request.number
        }

        /// `Session`, store.tla:195
        pub fn session(&self, machine: &Machine, client: i64) -> Session {
            match machine.younger.get(&client) {
                Some(tested) => tested.clone(),
                None => {
                    match machine.older.get(&client) {
                        Some(tested) => tested.clone(),
                        None => {
                            Session {
                                number: 0,
                                outcome: self.no_outcome(),
                            }
                        }
                    }
                }
            }
        }

        /// `Run`, store.tla:173
        pub fn run(&self, store: Store, command: &Command) -> rt::Eval<DoneRecord> {
            let met = rt::for_all(
                &rt::range(1, rt::len(&command.conditions))?,
                |i| self.is_met(&store.keys, command.conditions.at(*i)?),
            )?;
            let actions = if met {
                command.then.clone()
            } else {
                command.otherwise.clone()
            };
            let possible = self.are_possible(&store, &actions)?;
            let next = rt::add(self.revision(&store)?, 1)?;
            let done = self
                .perform(
                    store,
                    if possible { actions } else { rt::Seq::<Action>::new() },
                    next,
                    self.no_changes()?,
                    rt::Seq::<rt::Function<rt::Str, Content>>::new(),
                )?;
            let after = if done.changes.is_empty() {
                done.store
            } else {
                Store {
                    history: rt::append(done.store.history, &done.changes),
                    ..done.store
                }
            };
            let revision = self.revision(&after)?;
            let is_long = rt::len(&after.history)
                > rt::add(self.history, rt::divide(self.history, 16)?)?;
            Ok(DoneRecord {
                store: if is_long {
                    self.forget(after, rt::subtract(revision, self.history)?)?
                } else {
                    after
                },
                outcome: Outcome {
                    met,
                    possible,
                    revision,
                    results: done.results,
                },
            })
        }

        /// `IsMet`, store.tla:76
        pub fn is_met(
            &self,
            keys: &rt::Function<rt::Str, Content>,
            condition: &Condition,
        ) -> rt::Eval<bool> {
            let content = self.lookup(keys, &condition.key);
            let number = rt::lazy(|| -> rt::Eval<i64> {
                Ok(
                    if condition.part == ConditionPart::Version {
                        content.version
                    } else if condition.part == ConditionPart::Created {
                        content.created
                    } else if condition.part == ConditionPart::Modified {
                        content.modified
                    } else if condition.part == ConditionPart::Lease {
                        content.lease
                    } else {
                        return Err(
                            rt::EvalError("no arm of a CASE is true".to_owned()).into(),
                        )
                    },
                )
            });
            Ok(
                if condition.part == ConditionPart::Value {
                    content.version > 0
                        && ({
                            let relation = condition.relation;
                            let is_equal = content.value == condition.value;
                            let is_less = rt::lazy(|| -> rt::Eval<bool> {
                                self.is_before(&content.value, &condition.value)
                            });
                            if relation == ConditionRelation::Equal {
                                is_equal
                            } else if relation == ConditionRelation::Unequal {
                                !is_equal
                            } else if relation == ConditionRelation::Less {
                                is_less.clone()?
                            } else if relation == ConditionRelation::Greater {
                                !is_less.clone()? && !is_equal
                            } else {
                                return Err(
                                    rt::EvalError("no arm of a CASE is true".to_owned()).into(),
                                )
                            }
                        })
                } else {
                    let relation = condition.relation;
                    let is_equal = rt::lazy(|| -> rt::Eval<bool> {
                        Ok(number.clone()? == condition.number)
                    });
                    let is_less = rt::lazy(|| -> rt::Eval<bool> {
                        Ok(number.clone()? < condition.number)
                    });
                    if relation == ConditionRelation::Equal {
                        is_equal.clone()?
                    } else if relation == ConditionRelation::Unequal {
                        !is_equal.clone()?
                    } else if relation == ConditionRelation::Less {
                        is_less.clone()?
                    } else if relation == ConditionRelation::Greater {
                        !is_less.clone()? && !is_equal.clone()?
                    } else {
                        return Err(
                            rt::EvalError("no arm of a CASE is true".to_owned()).into(),
                        )
                    }
                },
            )
        }

        /// `Lookup(keys, key) == IF key \in DOMAIN keys THEN keys[key] ELSE Absent`, store.tla:35
        pub fn lookup(
            &self,
            keys: &rt::Function<rt::Str, Content>,
            key: &rt::Str,
        ) -> Content {
            match keys.get(key) {
                Some(tested) => tested.clone(),
                None => self.absent(),
            }
        }

        /// `Absent == [value |-> "", version |-> 0, created |-> 0, modified |-> 0, lease |-> 0]`, store.tla:31
        pub fn absent(&self) -> Content {
            Content {
                value: rt::Str::literal(""),
                version: 0,
                created: 0,
                modified: 0,
                lease: 0,
            }
        }

        /// `IsBefore(a, b) == DOMAIN Between(a :> Absent, "", b) # {}`, store.tla:68
        pub fn is_before(&self, a: &rt::Str, b: &rt::Str) -> rt::Eval<bool> {
            Ok(
                !(self
                    .between)(&rt::single(a, &self.absent()), &rt::Str::literal(""), b)?
                    .is_empty(),
            )
        }

        /// `ArePossible`, store.tla:99
        pub fn are_possible(
            &self,
            store: &Store,
            actions: &rt::Seq<Action>,
        ) -> rt::Eval<bool> {
            rt::for_all(
                &rt::range(1, rt::len(actions))?,
                |i| Ok(
                    self.is_possible(store, actions.at(*i)?)?
                        && (rt::len(actions) == 1
                            || actions.at(*i)?.op() == ActionOp::Put
                            || actions.at(*i)?.op() == ActionOp::Delete
                            || actions.at(*i)?.op() == ActionOp::Get),
                ),
            )
        }

        /// `IsPossible`, store.tla:88
        pub fn is_possible(&self, store: &Store, action: &Action) -> rt::Eval<bool> {
            Ok(
                if action.op() == ActionOp::Put {
                    *action.lease()? == 0 || store.leases.get(action.lease()?).is_some()
                } else if action.op() == ActionOp::Grant {
                    !store.leases.get(action.lease()?).is_some()
                } else if action.op() == ActionOp::Renew
                    || action.op() == ActionOp::Revoke
                {
                    store.leases.get(action.lease()?).is_some()
                } else if action.op() == ActionOp::Expire {
                    store.leases.get(action.lease()?).is_some()
                        && store.leases.at(action.lease()?)?.renewals
                            == *action.renewals()?
                } else if action.op() == ActionOp::Compact {
                    *action.revision()? > store.compacted
                        && *action.revision()? <= self.revision(store)?
                } else {
                    true
                },
            )
        }

        /// `Revision(store) == store.compacted + Len(store.history)`, store.tla:65
        pub fn revision(&self, store: &Store) -> rt::Eval<i64> {
            rt::add(store.compacted, rt::len(&store.history))
        }

        /// `NoChanges == [key \in {} |-> [before |-> Absent, after |-> Absent]]`, store.tla:33
        pub fn no_changes(&self) -> rt::Eval<rt::Function<rt::Str, Change>> {
            rt::function(
                &rt::Set::<rt::Str>::new(),
                |key| Ok(Change {
                    before: self.absent(),
                    after: self.absent(),
                }),
            )
        }

        /// `Perform`, store.tla:146
        pub fn perform(
            &self,
            store: Store,
            actions: rt::Seq<Action>,
            revision: i64,
            changes: rt::Function<rt::Str, Change>,
            results: rt::Seq<rt::Function<rt::Str, Content>>,
        ) -> rt::Eval<Done> {
            let _descent = rt::descend("Perform")?;
            Ok(
                if actions.is_empty() {
                    Done { store, changes, results }
                } else {
                    let action = rt::head(&actions)?;
                    let found = self.found(&store, &action)?;
                    let written = self.written(&action, &found, revision)?;
                    let changed = rt::function(
                        &rt::domain(&written),
                        |key| -> rt::Eval<Change> {
                            Ok(Change {
                                before: if changes.get(key).is_some() {
                                    changes.at(key)?.before.clone()
                                } else {
                                    self.lookup(&found, key)
                                },
                                after: written.at(key)?.clone(),
                            })
                        },
                    )?;
                    let leases = self
                        .leases(
                            self.attached(&store.leases, &found, &written)?,
                            &action,
                        )?;
                    let after = Store {
                        keys: self.updated(store.keys, &action, written),
                        leases,
                        ..store
                    };
                    let told = if found.is_empty() || action.op() == ActionOp::Revoke
                        || action.op() == ActionOp::Expire
                    {
                        self.nothing()?
                    } else {
                        found
                    };
                    self.perform(
                        if let Action::Compact { revision: action_revision, .. } = &action {
                            self.forget(after, *action_revision)?
                        } else {
                            after
                        },
                        rt::tail(actions)?,
                        revision,
                        rt::merge(changed, changes),
                        rt::append(results, &told),
                    )?
                },
            )
        }

        /// `Found`, store.tla:104
        pub fn found(
            &self,
            store: &Store,
            action: &Action,
        ) -> rt::Eval<rt::Function<rt::Str, Content>> {
            Ok(
                if action.op() == ActionOp::Put {
                    self.selected(&store.keys, action.key()?, action.key()?)?
                } else if action.op() == ActionOp::Delete || action.op() == ActionOp::Get
                {
                    self.selected(&store.keys, action.from()?, action.to()?)?
                } else if action.op() == ActionOp::Revoke
                    || action.op() == ActionOp::Expire
                {
                    rt::function(
                        &store.leases.at(action.lease()?)?.keys,
                        |key| -> rt::Eval<Content> { Ok(store.keys.at(key)?.clone()) },
                    )?
                } else {
                    self.nothing()?
                },
            )
        }

        /// `Selected`, store.tla:48
        pub fn selected(
            &self,
            keys: &rt::Function<rt::Str, Content>,
            from: &rt::Str,
            to: &rt::Str,
        ) -> rt::Eval<rt::Function<rt::Str, Content>> {
            Ok(
                if *from == *to {
                    let content = self.lookup(keys, from);
                    if content.version == 0 {
                        self.nothing()?
                    } else {
                        rt::single(from, &content)
                    }
                } else {
                    (self.between)(keys, from, to)?
                },
            )
        }

        /// `Nothing == [key \in {} |-> Absent]`, store.tla:32
        pub fn nothing(&self) -> rt::Eval<rt::Function<rt::Str, Content>> {
            rt::function(&rt::Set::<rt::Str>::new(), |key| Ok(self.absent()))
        }

        /// `Written`, store.tla:111
        pub fn written(
            &self,
            action: &Action,
            found: &rt::Function<rt::Str, Content>,
            revision: i64,
        ) -> rt::Eval<rt::Function<rt::Str, Content>> {
            let before = rt::lazy(|| -> rt::Eval<Content> {
                Ok(self.lookup(found, action.key()?))
            });
            Ok(
                if action.op() == ActionOp::Put {
                    rt::single(
                        action.key()?,
                        &Content {
                            value: action.value()?.clone(),
                            version: rt::add(rt::needed(&before)?.version, 1)?,
                            created: if rt::needed(&before)?.version == 0 {
                                revision
                            } else {
                                rt::needed(&before)?.created
                            },
                            modified: revision,
                            lease: *action.lease()?,
                        },
                    )
                } else if action.op() == ActionOp::Delete
                    || action.op() == ActionOp::Revoke || action.op() == ActionOp::Expire
                {
                    rt::function(&rt::domain(found), |key| Ok(self.absent()))?
                } else {
                    self.nothing()?
                },
            )
        }

        /// `Attached`, store.tla:125
        pub fn attached(
            &self,
            leases: &rt::Function<i64, Lease>,
            found: &rt::Function<rt::Str, Content>,
            written: &rt::Function<rt::Str, Content>,
        ) -> rt::Eval<rt::Function<i64, Lease>> {
            let keys = rt::domain(written);
            let concerned = rt::lazy(|| -> rt::Eval<rt::Set<i64>> {
                Ok(
                    rt::difference(
                        &rt::union(
                            &rt::map(&keys, |key| Ok(self.lookup(found, key).lease))?,
                            &rt::map(
                                &keys,
                                |key| -> rt::Eval<i64> { Ok(written.at(key)?.lease) },
                            )?,
                        ),
                        &rt::Set::<i64>::from([0]),
                    ),
                )
            });
            Ok(
                if leases.is_empty() || rt::needed(&concerned)?.is_empty() {
                    leases.clone()
                } else {
                    rt::merge(
                        rt::function(
                            rt::needed(&concerned)?,
                            |lease| -> rt::Eval<Lease> {
                                let mut changed_2 = leases.at(lease)?.clone();
                                changed_2.keys = rt::union(
                                    &rt::difference(&changed_2.keys, &keys),
                                    &rt::filter(
                                        &keys,
                                        |key| Ok(written.at(key)?.lease == *lease),
                                    )?,
                                );
                                Ok(changed_2)
                            },
                        )?,
                        leases,
                    )
                },
            )
        }

        /// `Leases`, store.tla:133
        pub fn leases(
            &self,
            leases: rt::Function<i64, Lease>,
            action: &Action,
        ) -> rt::Eval<rt::Function<i64, Lease>> {
            Ok(
                if action.op() == ActionOp::Grant {
                    rt::with_entry(
                        *action.lease()?,
                        Lease {
                            ttl: *action.ttl()?,
                            renewals: 0,
                            keys: rt::Set::<rt::Str>::new(),
                        },
                        leases,
                    )
                } else if action.op() == ActionOp::Renew {
                    let mut changed_2 = leases;
                    changed_2.at_mut(action.lease()?)?.renewals = rt::add(
                        changed_2.at(action.lease()?)?.renewals,
                        1,
                    )?;
                    changed_2
                } else if action.op() == ActionOp::Revoke
                    || action.op() == ActionOp::Expire
                {
                    rt::without(leases, &rt::Set::<i64>::from([*action.lease()?]))
                } else {
                    leases
                },
            )
        }

        /// `Updated`, store.tla:121
        pub fn updated(
            &self,
            keys: rt::Function<rt::Str, Content>,
            action: &Action,
            written: rt::Function<rt::Str, Content>,
        ) -> rt::Function<rt::Str, Content> {
            if let Action::Put { .. } = action {
                rt::merge(written, keys)
            } else {
                rt::without(keys, &rt::domain(&written))
            }
        }

        /// `Forget`, store.tla:139
        pub fn forget(&self, store: Store, revision: i64) -> rt::Eval<Store> {
            Ok(Store {
                compacted: revision,
                history: rt::sub_seq(
                    &store.history,
                    rt::add(rt::subtract(revision, store.compacted)?, 1)?,
                    rt::len(&store.history),
                )?,
                ..store
            })
        }

        /// `Remember`, store.tla:200
        pub fn remember(
            &self,
            machine: Machine,
            index: i64,
            client: i64,
            session: &Session,
        ) -> Machine {
            if machine.younger.get(&client).is_some()
                || (machine.younger.len() as i64) < self.sessions
            {
                Machine {
                    younger: rt::with_entry(client, session.clone(), machine.younger),
                    ..machine
                }
            } else {
                Machine {
                    younger: rt::single(&client, session),
                    older: machine.younger,
                    since: index,
                    forgotten: machine.since,
                    ..machine
                }
            }
        }

        /// `HasRequest(entry) == entry.request.client # Nobody`, raftkv.tla:113
        pub fn has_request(&self, entry: &Entry) -> bool {
            entry.request.client != NOBODY
        }

        /// `AnswerFor`, raftkv.tla:118
        pub fn answer_for(
            &self,
            machine: &Machine,
            index: i64,
            request: &Request,
        ) -> ReplyRecord {
            if self.is_done(machine, request) {
                let session = self.session(machine, request.client);
                ReplyRecord::Answer {
                    client: request.client,
                    number: session.number,
                    seen: index,
                    outcome: session.outcome,
                }
            } else {
                ReplyRecord::Forgotten {
                    client: request.client,
                    number: request.number,
                    seen: index,
                }
            }
        }

        /// `ReadFor`, raftkv.tla:125
        pub fn read_for(
            &self,
            machine: Machine,
            index: i64,
            request: &Request,
        ) -> rt::Eval<ReplyRecord> {
            Ok(ReplyRecord::Answer {
                client: request.client,
                number: request.number,
                seen: index,
                outcome: self.run(machine.store, &request.command)?.outcome,
            })
        }

        /// `NoSnapshot == [index |-> 0, machine |-> NewMachine, from |-> 0, term |-> 0, members |-> Servers]`, raftkv.tla:104
        pub fn no_snapshot(&self) -> rt::Eval<Snapshot> {
            Ok(Snapshot {
                index: 0,
                machine: self.new_machine()?,
                from: 0,
                term: 0,
                members: self.servers()?,
            })
        }

        /// `NewMachine`, store.tla:192
        pub fn new_machine(&self) -> rt::Eval<Machine> {
            Ok(Machine {
                store: self.new_store()?,
                younger: self.no_sessions()?,
                older: self.no_sessions()?,
                since: 0,
                forgotten: 0,
            })
        }

        /// `NewStore`, store.tla:59
        pub fn new_store(&self) -> rt::Eval<Store> {
            Ok(Store {
                keys: self.nothing()?,
                leases: rt::function(
                    &rt::Set::<i64>::new(),
                    |lease| Ok(Lease {
                        ttl: 0,
                        renewals: 0,
                        keys: rt::Set::<rt::Str>::new(),
                    }),
                )?,
                compacted: 1,
                history: rt::Seq::<rt::Function<rt::Str, Change>>::new(),
            })
        }

        /// `NoSessions == [client \in {} |-> [number |-> 0, outcome |-> NoOutcome]]`, store.tla:191
        pub fn no_sessions(&self) -> rt::Eval<rt::Function<i64, Session>> {
            rt::function(
                &rt::Set::<i64>::new(),
                |client| Ok(Session {
                    number: 0,
                    outcome: self.no_outcome(),
                }),
            )
        }
    }
    rt::identity!(
        Constants(history, sessions, num_servers, num_clients, pre_vote, lease_reads,
        window, batch, keep, asking, keys, values, rounds, capacity, lossy, timeouts,
        heartbeats, impatience, crashes, changes, transfers)
    );

    /// A record with several possible shapes, distinguished by the field `kind`.
    #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub enum InboxRead {
        /// `[from, kind, term]`
        TimeoutNow {
            #[serde(deserialize_with = "rt::field_of::<InboxRead, _, _>")]
            from: i64,
            term: i64,
        },
        /// `[ballot, from, granted, kind, term]`
        Vote { ballot: i64, from: i64, granted: bool, term: i64 },
        /// `[from, kind, round, snapshot, term]`
        InstallSnapshot { from: i64, round: i64, snapshot: Snapshot, term: i64 },
        /// `[fits, from, index, kind, round, term]`
        Appended { fits: bool, from: i64, index: i64, round: i64, term: i64 },
        /// `[ballot, from, inSpite, kind, last, lastTerm, term]`
        RequestVote {
            ballot: i64,
            from: i64,
            in_spite: bool,
            last: i64,
            last_term: i64,
            term: i64,
        },
        /// `[commit, entries, from, kind, previous, previousTerm, round, term]`
        AppendEntries {
            commit: i64,
            entries: rt::Seq<Entry>,
            from: i64,
            previous: i64,
            previous_term: i64,
            round: i64,
            term: i64,
        },
    }

    impl InboxRead {
        rt::some_field!(ballot, ballot_mut, i64, "ballot", Vote | RequestVote);
        rt::some_field!(commit, commit_mut, i64, "commit", AppendEntries);
        rt::some_field!(
            entries, entries_mut, rt::Seq < Entry >, "entries", AppendEntries
        );
        rt::some_field!(fits, fits_mut, bool, "fits", Appended);
        rt::field!(
            from, from_mut, i64, TimeoutNow | Vote | InstallSnapshot | Appended |
            RequestVote | AppendEntries
        );
        rt::some_field!(granted, granted_mut, bool, "granted", Vote);
        rt::some_field!(in_spite, in_spite_mut, bool, "inSpite", RequestVote);
        rt::some_field!(index, index_mut, i64, "index", Appended);
        /// Returns the tag field `kind`, which identifies the variant.
        #[must_use]
        pub fn kind(&self) -> InboxReadKind {
            match self {
                Self::TimeoutNow { .. } => InboxReadKind::TimeoutNow,
                Self::Vote { .. } => InboxReadKind::Vote,
                Self::InstallSnapshot { .. } => InboxReadKind::InstallSnapshot,
                Self::Appended { .. } => InboxReadKind::Appended,
                Self::RequestVote { .. } => InboxReadKind::RequestVote,
                Self::AppendEntries { .. } => InboxReadKind::AppendEntries,
            }
        }
        rt::some_field!(last, last_mut, i64, "last", RequestVote);
        rt::some_field!(last_term, last_term_mut, i64, "lastTerm", RequestVote);
        rt::some_field!(previous, previous_mut, i64, "previous", AppendEntries);
        rt::some_field!(
            previous_term, previous_term_mut, i64, "previousTerm", AppendEntries
        );
        rt::some_field!(
            round, round_mut, i64, "round", InstallSnapshot | Appended | AppendEntries
        );
        rt::some_field!(snapshot, snapshot_mut, Snapshot, "snapshot", InstallSnapshot);
        rt::field!(
            term, term_mut, i64, TimeoutNow | Vote | InstallSnapshot | Appended |
            RequestVote | AppendEntries
        );
    }
    rt::shapes!(
        InboxRead { TimeoutNow { from = "from", term = "term" } with "kind" =
        InboxReadKind::TimeoutNow, Vote { ballot = "ballot", from = "from", granted =
        "granted", term = "term" } with "kind" = InboxReadKind::Vote, InstallSnapshot {
        from = "from", round = "round", snapshot = "snapshot", term = "term" } with
        "kind" = InboxReadKind::InstallSnapshot, Appended { fits = "fits", from = "from",
        index = "index", round = "round", term = "term" } with "kind" =
        InboxReadKind::Appended, RequestVote { ballot = "ballot", from = "from", in_spite
        = "inSpite", last = "last", last_term = "lastTerm", term = "term" } with "kind" =
        InboxReadKind::RequestVote, AppendEntries { commit = "commit", entries =
        "entries", from = "from", previous = "previous", previous_term = "previousTerm",
        round = "round", term = "term" } with "kind" = InboxReadKind::AppendEntries }
    );

    /// A record `[members, request, term]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Entry {
        #[serde(deserialize_with = "rt::field_of::<Entry, _, _>")]
        pub members: rt::Set<i64>,
        pub request: Request,
        pub term: i64,
    }
    rt::record!(Entry { members = "members", request = "request", term = "term" });

    /// A record `[client, command, number, seen]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Request {
        #[serde(deserialize_with = "rt::field_of::<Request, _, _>")]
        pub client: i64,
        pub command: Command,
        pub number: i64,
        pub seen: i64,
    }
    rt::record!(
        Request { client = "client", command = "command", number = "number", seen =
        "seen" }
    );

    /// A record `[conditions, otherwise, reads, then]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Command {
        #[serde(deserialize_with = "rt::field_of::<Command, _, _>")]
        pub conditions: rt::Seq<Condition>,
        pub otherwise: rt::Seq<Action>,
        pub reads: bool,
        pub then: rt::Seq<Action>,
    }
    rt::record!(
        Command { conditions = "conditions", otherwise = "otherwise", reads = "reads",
        then = "then" }
    );

    /// A record `[key, number, part, relation, value]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Condition {
        #[serde(deserialize_with = "rt::field_of::<Condition, _, _>")]
        pub key: rt::Str,
        pub number: i64,
        pub part: ConditionPart,
        pub relation: ConditionRelation,
        pub value: rt::Str,
    }
    rt::record!(
        Condition { key = "key", number = "number", part = "part", relation = "relation",
        value = "value" }
    );

    /// A record with several possible shapes, distinguished by the field `op`.
    #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub enum Action {
        /// `[lease, op]`
        Renew { #[serde(deserialize_with = "rt::field_of::<Action, _, _>")] lease: i64 },
        /// `[lease, op]`
        Revoke { lease: i64 },
        /// `[op, revision]`
        Compact { revision: i64 },
        /// `[from, op, to]`
        Delete { from: rt::Str, to: rt::Str },
        /// `[from, op, to]`
        Get { from: rt::Str, to: rt::Str },
        /// `[lease, op, renewals]`
        Expire { lease: i64, renewals: i64 },
        /// `[lease, op, ttl]`
        Grant { lease: i64, ttl: i64 },
        /// `[key, lease, op, value]`
        Put { key: rt::Str, lease: i64, value: rt::Str },
    }

    impl Action {
        rt::some_field!(from, from_mut, rt::Str, "from", Delete | Get);
        rt::some_field!(key, key_mut, rt::Str, "key", Put);
        rt::some_field!(
            lease, lease_mut, i64, "lease", Renew | Revoke | Expire | Grant | Put
        );
        /// Returns the tag field `op`, which identifies the variant.
        #[must_use]
        pub fn op(&self) -> ActionOp {
            match self {
                Self::Renew { .. } => ActionOp::Renew,
                Self::Revoke { .. } => ActionOp::Revoke,
                Self::Compact { .. } => ActionOp::Compact,
                Self::Delete { .. } => ActionOp::Delete,
                Self::Get { .. } => ActionOp::Get,
                Self::Expire { .. } => ActionOp::Expire,
                Self::Grant { .. } => ActionOp::Grant,
                Self::Put { .. } => ActionOp::Put,
            }
        }
        rt::some_field!(renewals, renewals_mut, i64, "renewals", Expire);
        rt::some_field!(revision, revision_mut, i64, "revision", Compact);
        rt::some_field!(to, to_mut, rt::Str, "to", Delete | Get);
        rt::some_field!(ttl, ttl_mut, i64, "ttl", Grant);
        rt::some_field!(value, value_mut, rt::Str, "value", Put);
    }
    rt::shapes!(
        Action { Renew { lease = "lease" } with "op" = ActionOp::Renew, Revoke { lease =
        "lease" } with "op" = ActionOp::Revoke, Compact { revision = "revision" } with
        "op" = ActionOp::Compact, Delete { from = "from", to = "to" } with "op" =
        ActionOp::Delete, Get { from = "from", to = "to" } with "op" = ActionOp::Get,
        Expire { lease = "lease", renewals = "renewals" } with "op" = ActionOp::Expire,
        Grant { lease = "lease", ttl = "ttl" } with "op" = ActionOp::Grant, Put { key =
        "key", lease = "lease", value = "value" } with "op" = ActionOp::Put }
    );

    /// A record `[from, index, machine, members, term]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Snapshot {
        #[serde(deserialize_with = "rt::field_of::<Snapshot, _, _>")]
        pub from: i64,
        pub index: i64,
        pub machine: Machine,
        pub members: rt::Set<i64>,
        pub term: i64,
    }
    rt::record!(
        Snapshot { from = "from", index = "index", machine = "machine", members =
        "members", term = "term" }
    );

    /// A record `[forgotten, older, since, store, younger]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Machine {
        #[serde(deserialize_with = "rt::field_of::<Machine, _, _>")]
        pub forgotten: i64,
        pub older: rt::Function<i64, Session>,
        pub since: i64,
        pub store: Store,
        pub younger: rt::Function<i64, Session>,
    }
    rt::record!(
        Machine { forgotten = "forgotten", older = "older", since = "since", store =
        "store", younger = "younger" }
    );

    /// A record `[number, outcome]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Session {
        #[serde(deserialize_with = "rt::field_of::<Session, _, _>")]
        pub number: i64,
        pub outcome: Outcome,
    }
    rt::record!(Session { number = "number", outcome = "outcome" });

    /// A record `[met, possible, results, revision]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Outcome {
        #[serde(deserialize_with = "rt::field_of::<Outcome, _, _>")]
        pub met: bool,
        pub possible: bool,
        pub results: rt::Seq<rt::Function<rt::Str, Content>>,
        pub revision: i64,
    }
    rt::record!(
        Outcome { met = "met", possible = "possible", results = "results", revision =
        "revision" }
    );

    /// A record `[created, lease, modified, value, version]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Content {
        #[serde(deserialize_with = "rt::field_of::<Content, _, _>")]
        pub created: i64,
        pub lease: i64,
        pub modified: i64,
        pub value: rt::Str,
        pub version: i64,
    }
    rt::record!(
        Content { created = "created", lease = "lease", modified = "modified", value =
        "value", version = "version" }
    );

    /// A record `[compacted, history, keys, leases]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Store {
        #[serde(deserialize_with = "rt::field_of::<Store, _, _>")]
        pub compacted: i64,
        pub history: rt::Seq<rt::Function<rt::Str, Change>>,
        pub keys: rt::Function<rt::Str, Content>,
        pub leases: rt::Function<i64, Lease>,
    }
    rt::record!(
        Store { compacted = "compacted", history = "history", keys = "keys", leases =
        "leases" }
    );

    /// A record `[after, before]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Change {
        #[serde(deserialize_with = "rt::field_of::<Change, _, _>")]
        pub after: Content,
        pub before: Content,
    }
    rt::record!(Change { after = "after", before = "before" });

    /// A record `[keys, renewals, ttl]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Lease {
        #[serde(deserialize_with = "rt::field_of::<Lease, _, _>")]
        pub keys: rt::Set<rt::Str>,
        pub renewals: i64,
        pub ttl: i64,
    }
    rt::record!(Lease { keys = "keys", renewals = "renewals", ttl = "ttl" });

    /// A record with several possible shapes, distinguished by the field `kind`.
    #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub enum ReplyRecord {
        /// `[client, kind, leader, number]`
        Redirect {
            #[serde(deserialize_with = "rt::field_of::<ReplyRecord, _, _>")]
            client: i64,
            leader: i64,
            number: i64,
        },
        /// `[client, kind, number, seen]`
        Forgotten { client: i64, number: i64, seen: i64 },
        /// `[client, kind, number, outcome, seen]`
        Answer { client: i64, number: i64, outcome: Outcome, seen: i64 },
    }

    impl ReplyRecord {
        rt::field!(client, client_mut, i64, Redirect | Forgotten | Answer);
        /// Returns the tag field `kind`, which identifies the variant.
        #[must_use]
        pub fn kind(&self) -> ReplyKind {
            match self {
                Self::Redirect { .. } => ReplyKind::Redirect,
                Self::Forgotten { .. } => ReplyKind::Forgotten,
                Self::Answer { .. } => ReplyKind::Answer,
            }
        }
        rt::some_field!(leader, leader_mut, i64, "leader", Redirect);
        rt::field!(number, number_mut, i64, Redirect | Forgotten | Answer);
        rt::some_field!(outcome, outcome_mut, Outcome, "outcome", Answer);
        rt::some_field!(seen, seen_mut, i64, "seen", Forgotten | Answer);
    }
    rt::shapes!(
        ReplyRecord { Redirect { client = "client", leader = "leader", number = "number"
        } with "kind" = ReplyKind::Redirect, Forgotten { client = "client", number =
        "number", seen = "seen" } with "kind" = ReplyKind::Forgotten, Answer { client =
        "client", number = "number", outcome = "outcome", seen = "seen" } with "kind" =
        ReplyKind::Answer }
    );

    /// A record `[asks, client, command, known, outcome]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct History {
        #[serde(deserialize_with = "rt::field_of::<History, _, _>")]
        pub asks: bool,
        pub client: i64,
        pub command: Command,
        pub known: bool,
        pub outcome: Outcome,
    }
    rt::record!(
        History { asks = "asks", client = "client", command = "command", known = "known",
        outcome = "outcome" }
    );

    /// A record `[from, requests, round]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Read {
        #[serde(deserialize_with = "rt::field_of::<Read, _, _>")]
        pub from: i64,
        pub requests: rt::Seq<Request>,
        pub round: i64,
    }
    rt::record!(Read { from = "from", requests = "requests", round = "round" });

    /// A record `[heard, round]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct PromisedWrite {
        #[serde(deserialize_with = "rt::field_of::<PromisedWrite, _, _>")]
        pub heard: i64,
        pub round: i64,
    }
    rt::record!(PromisedWrite { heard = "heard", round = "round" });

    /// A record `[changes, results, store]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Done {
        #[serde(deserialize_with = "rt::field_of::<Done, _, _>")]
        pub changes: rt::Function<rt::Str, Change>,
        pub results: rt::Seq<rt::Function<rt::Str, Content>>,
        pub store: Store,
    }
    rt::record!(Done { changes = "changes", results = "results", store = "store" });

    /// A record `[outcome, store]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct DoneRecord {
        #[serde(deserialize_with = "rt::field_of::<DoneRecord, _, _>")]
        pub outcome: Outcome,
        pub store: Store,
    }
    rt::record!(DoneRecord { outcome = "outcome", store = "store" });

    /// A record `[decides, server]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Wish {
        #[serde(deserialize_with = "rt::field_of::<Wish, _, _>")]
        pub decides: bool,
        pub server: i64,
    }
    rt::record!(Wish { decides = "decides", server = "server" });

    /// A record `[command, known, outcome]`.
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(rt::Serialize, rt::Deserialize)]
    #[serde(crate = "rt::serde")]
    pub struct Report {
        #[serde(deserialize_with = "rt::field_of::<Report, _, _>")]
        pub command: Command,
        pub known: bool,
        pub outcome: Outcome,
    }
    rt::record!(Report { command = "command", known = "known", outcome = "outcome" });

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum ConditionPart {
        /// `"created"`
        Created,
        /// `"lease"`
        Lease,
        /// `"modified"`
        Modified,
        /// `"value"`
        Value,
        /// `"version"`
        Version,
    }
    rt::tags!(
        ConditionPart { Created = "created", Lease = "lease", Modified = "modified",
        Value = "value", Version = "version" }
    );

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum ConditionRelation {
        /// `"equal"`
        Equal,
        /// `"greater"`
        Greater,
        /// `"less"`
        Less,
        /// `"unequal"`
        Unequal,
    }
    rt::tags!(
        ConditionRelation { Equal = "equal", Greater = "greater", Less = "less", Unequal
        = "unequal" }
    );

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum ActionOp {
        /// `"compact"`
        Compact,
        /// `"delete"`
        Delete,
        /// `"expire"`
        Expire,
        /// `"get"`
        Get,
        /// `"grant"`
        Grant,
        /// `"put"`
        Put,
        /// `"renew"`
        Renew,
        /// `"revoke"`
        Revoke,
    }
    rt::tags!(
        ActionOp { Compact = "compact", Delete = "delete", Expire = "expire", Get =
        "get", Grant = "grant", Put = "put", Renew = "renew", Revoke = "revoke" }
    );

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum InboxReadKind {
        /// `"append-entries"`
        AppendEntries,
        /// `"appended"`
        Appended,
        /// `"install-snapshot"`
        InstallSnapshot,
        /// `"request-vote"`
        RequestVote,
        /// `"timeout-now"`
        TimeoutNow,
        /// `"vote"`
        Vote,
    }
    rt::tags!(
        InboxReadKind { AppendEntries = "append-entries", Appended = "appended",
        InstallSnapshot = "install-snapshot", RequestVote = "request-vote", TimeoutNow =
        "timeout-now", Vote = "vote" }
    );

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum ReplyKind {
        /// `"answer"`
        Answer,
        /// `"forgotten"`
        Forgotten,
        /// `"redirect"`
        Redirect,
    }
    rt::tags!(
        ReplyKind { Answer = "answer", Forgotten = "forgotten", Redirect = "redirect" }
    );

    /// One of a fixed set of strings or model values.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum Role {
        /// `"candidate"`
        Candidate,
        /// `"follower"`
        Follower,
        /// `"leader"`
        Leader,
    }
    rt::tags!(
        Role { Candidate = "candidate", Follower = "follower", Leader = "leader" }
    );

    /// Mapping macro `Inbox`, raftkv.tla:132. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Inbox`",
        label = "the parameter is mapped via `Inbox`",
        note = "if the resource behaves like the macro, declare that with `impl Inbox for …`"
    )]
    pub trait Inbox: rt::MappingMacro {}

    /// Mapping macro `Post`, raftkv.tla:148. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Post`",
        label = "the parameter is mapped via `Post`",
        note = "if the resource behaves like the macro, declare that with `impl Post for …`"
    )]
    pub trait Post: rt::MappingMacro {}

    /// Mapping macro `Queued`, raftkv.tla:164. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Queued`",
        label = "the parameter is mapped via `Queued`",
        note = "if the resource behaves like the macro, declare that with `impl Queued for …`"
    )]
    pub trait Queued: rt::MappingMacro {}

    /// Mapping macro `Sometimes`, raftkv.tla:183. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Sometimes`",
        label = "the parameter is mapped via `Sometimes`",
        note = "if the resource behaves like the macro, declare that with `impl Sometimes for …`"
    )]
    pub trait Sometimes: rt::MappingMacro {}

    /// Mapping macro `Wanted`, raftkv.tla:195. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Wanted`",
        label = "the parameter is mapped via `Wanted`",
        note = "if the resource behaves like the macro, declare that with `impl Wanted for …`"
    )]
    pub trait Wanted: rt::MappingMacro {}

    /// Mapping macro `Told`, raftkv.tla:210. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Told`",
        label = "the parameter is mapped via `Told`",
        note = "if the resource behaves like the macro, declare that with `impl Told for …`"
    )]
    pub trait Told: rt::MappingMacro {}

    /// Mapping macro `Reply`, raftkv.tla:228. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Reply`",
        label = "the parameter is mapped via `Reply`",
        note = "if the resource behaves like the macro, declare that with `impl Reply for …`"
    )]
    pub trait Reply: rt::MappingMacro {}

    /// Mapping macro `Asked`, raftkv.tla:242. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Asked`",
        label = "the parameter is mapped via `Asked`",
        note = "if the resource behaves like the macro, declare that with `impl Asked for …`"
    )]
    pub trait Asked: rt::MappingMacro {}

    /// Mapping macro `Answered`, raftkv.tla:256. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Answered`",
        label = "the parameter is mapped via `Answered`",
        note = "if the resource behaves like the macro, declare that with `impl Answered for …`"
    )]
    pub trait Answered: rt::MappingMacro {}

    /// Mapping macro `Promise`, raftkv.tla:268. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Promise`",
        label = "the parameter is mapped via `Promise`",
        note = "if the resource behaves like the macro, declare that with `impl Promise for …`"
    )]
    pub trait Promise: rt::MappingMacro {}

    /// Mapping macro `Promised`, raftkv.tla:285. Implement this marker trait only for resources that behave like the macro.
    #[diagnostic::on_unimplemented(
        message = "`{Self}` is not declared to implement the mapping macro `Promised`",
        label = "the parameter is mapped via `Promised`",
        note = "if the resource behaves like the macro, declare that with `impl Promised for …`"
    )]
    pub trait Promised: rt::MappingMacro {}

    pub mod server {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `start`, raftkv.tla:579
            Start,
            /// `serve`, raftkv.tla:594
            Serve,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `role = Follower`, raftkv.tla:554
            pub role: Role,
            /// `ballot = 0`, raftkv.tla:556
            pub ballot: i64,
            /// `votes = {}`, raftkv.tla:557
            pub votes: rt::Set<i64>,
            /// `fresh = <<>>`, raftkv.tla:560
            pub fresh: rt::Seq<Entry>,
            /// `next = [s \in Servers |-> 1]`, raftkv.tla:562
            pub next: rt::Function<i64, i64>,
            /// `match = [s \in Servers |-> 0]`, raftkv.tla:563
            pub r#match: rt::Function<i64, i64>,
            /// `first = 0`, raftkv.tla:565
            pub first: i64,
            /// `round = 0`, raftkv.tla:567
            pub round: i64,
            /// `heard = [s \in Servers |-> 0]`, raftkv.tla:568
            pub heard: rt::Function<i64, i64>,
            /// `resent = [s \in Servers |-> 0]`, raftkv.tla:570
            pub resent: rt::Function<i64, i64>,
            /// `reads = <<>>`, raftkv.tla:572
            pub reads: rt::Seq<Read>,
            /// `handing = FALSE`, raftkv.tla:574
            pub handing: bool,
            /// `commit = 0`, raftkv.tla:576
            pub commit: i64,
            /// `applied = 0`, raftkv.tla:577
            pub applied: i64,
        }

        /// Archetype `Server`, raftkv.tla:534
        pub struct Server {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            inbox: rt::Resource<i64, InboxRead>,
            send: rt::Resource<(), rt::Function<i64, InboxRead>>,
            requests: rt::Resource<i64, rt::Seq<Request>, Request>,
            answer: rt::Resource<(), rt::Seq<ReplyRecord>>,
            election: rt::Resource<(), bool>,
            promise: rt::Resource<(), bool, i64>,
            promised: rt::Resource<(), rt::Set<i64>, PromisedWrite>,
            heartbeat: rt::Resource<(), bool>,
            change: rt::Resource<(), Wish>,
            transfer: rt::Resource<(), bool>,
            crash: rt::Resource<(), bool>,
            leader: rt::Resource<(), i64>,
            term: rt::Resource<(), i64>,
            vote: rt::Resource<(), i64>,
            log: rt::Resource<(), rt::Seq<Entry>>,
            snapshot: rt::Resource<(), Snapshot>,
            machine: rt::Resource<(), Machine>,
        }

        /// The resources and values that `Server::new` takes.
        pub struct ServerParameters<
            InboxResource,
            SendResource,
            Requests,
            Answer,
            Election,
            PromiseResource,
            PromisedResource,
            Heartbeat,
            ChangeResource,
            Transfer,
            Crash,
            Leader,
            Term,
            Vote,
            Log,
            SnapshotResource,
            MachineResource,
        > {
            pub inbox: InboxResource,
            pub send: SendResource,
            pub requests: Requests,
            pub answer: Answer,
            pub election: Election,
            pub promise: PromiseResource,
            pub promised: PromisedResource,
            pub heartbeat: Heartbeat,
            pub change: ChangeResource,
            pub transfer: Transfer,
            pub crash: Crash,
            pub leader: Leader,
            pub term: Term,
            pub vote: Vote,
            pub log: Log,
            pub snapshot: SnapshotResource,
            pub machine: MachineResource,
        }

        impl Server {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: ServerParameters<
                    impl rt::Bound<i64, InboxRead> + Inbox,
                    impl rt::Bound<(), rt::Function<i64, InboxRead>> + Post,
                    impl rt::Bound<i64, rt::Seq<Request>, Request> + Queued,
                    impl rt::Bound<(), rt::Seq<ReplyRecord>> + Told,
                    impl rt::Bound<(), bool> + Sometimes,
                    impl rt::Bound<(), bool, i64> + Promise,
                    impl rt::Bound<(), rt::Set<i64>, PromisedWrite> + Promised,
                    impl rt::Bound<(), bool> + Sometimes,
                    impl rt::Bound<(), Wish> + Wanted,
                    impl rt::Bound<(), bool> + Sometimes,
                    impl rt::Bound<(), bool> + Sometimes,
                    impl rt::Bound<(), i64> + rt::PlainVariable,
                    impl rt::Bound<(), i64> + rt::PlainVariable,
                    impl rt::Bound<(), i64> + rt::PlainVariable,
                    impl rt::Bound<(), rt::Seq<Entry>> + rt::PlainVariable,
                    impl rt::Bound<(), Snapshot> + rt::PlainVariable,
                    impl rt::Bound<(), Machine> + rt::PlainVariable,
                >,
            ) -> rt::Eval<Self> {
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Start,
                        role: Role::Follower,
                        ballot: 0,
                        votes: rt::Set::<i64>::new(),
                        fresh: rt::Seq::<Entry>::new(),
                        next: rt::function(&constants.servers()?, |s| Ok(1))?,
                        r#match: rt::function(&constants.servers()?, |s| Ok(0))?,
                        first: 0,
                        round: 0,
                        heard: rt::function(&constants.servers()?, |s| Ok(0))?,
                        resent: rt::function(&constants.servers()?, |s| Ok(0))?,
                        reads: rt::Seq::<Read>::new(),
                        handing: false,
                        commit: 0,
                        applied: 0,
                    },
                    inbox: rt::Resource::of("inbox", parameters.inbox),
                    send: rt::Resource::of("send", parameters.send),
                    requests: rt::Resource::of("requests", parameters.requests),
                    answer: rt::Resource::of("answer", parameters.answer),
                    election: rt::Resource::of("election", parameters.election),
                    promise: rt::Resource::of("promise", parameters.promise),
                    promised: rt::Resource::of("promised", parameters.promised),
                    heartbeat: rt::Resource::of("heartbeat", parameters.heartbeat),
                    change: rt::Resource::of("change", parameters.change),
                    transfer: rt::Resource::of("transfer", parameters.transfer),
                    crash: rt::Resource::of("crash", parameters.crash),
                    leader: rt::Resource::of("leader", parameters.leader),
                    term: rt::Resource::of("term", parameters.term),
                    vote: rt::Resource::of("vote", parameters.vote),
                    log: rt::Resource::of("log", parameters.log),
                    snapshot: rt::Resource::of("snapshot", parameters.snapshot),
                    machine: rt::Resource::of("machine", parameters.machine),
                })
            }

            /// `start`, raftkv.tla:579
            //   role := Follower
            //   || leader := Nobody
            //   || ballot := 0
            //   || votes := {}
            //   || fresh := <<>>
            //   || reads := <<>>
            //   || handing := FALSE;
            //   next := [s \in Servers |-> 1]
            //   || match := [s \in Servers |-> 0]
            //   || heard := [s \in Servers |-> 0]
            //   || resent := [s \in Servers |-> 0];
            //   round := 0 || first := 0 || machine := snapshot.machine;
            //   commit := snapshot.index || applied := snapshot.index;
            fn start(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                self.state.role = Role::Follower;
                self.leader.write(section, &(), NOBODY)?;
                self.state.ballot = 0;
                self.state.votes = rt::Set::<i64>::new();
                self.state.fresh = rt::Seq::<Entry>::new();
                self.state.reads = rt::Seq::<Read>::new();
                self.state.handing = false;
                self.state.next = rt::function(&self.constants.servers()?, |s| Ok(1))?;
                self.state.r#match = rt::function(
                    &self.constants.servers()?,
                    |s| Ok(0),
                )?;
                self.state.heard = rt::function(&self.constants.servers()?, |s| Ok(0))?;
                self.state.resent = rt::function(&self.constants.servers()?, |s| Ok(0))?;
                let snapshot_read = self.snapshot.read(section, &())?;
                self.state.round = 0;
                self.state.first = 0;
                self.machine.write(section, &(), snapshot_read.machine.clone())?;
                let snapshot_read_2 = self.snapshot.read(section, &())?;
                self.state.commit = snapshot_read_2.index;
                self.state.applied = snapshot_read_2.index;
                Ok(Label::Serve)
            }

            /// `serve`, raftkv.tla:594
            fn serve(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                match section
                    .either_enabled(
                        &[
                            true,
                            self.state.role != Role::Leader,
                            self.state.role == Role::Leader,
                            true,
                            !self.state.fresh.is_empty(),
                            self.state.applied < self.state.commit,
                            !self.state.reads.is_empty(),
                            true,
                            true,
                            self.state.role == Role::Leader,
                            true,
                        ],
                    )
                {
                    0 => {
                        let inbox_read = self.inbox.read(section, &self.id)?;
                        let m = inbox_read;
                        let term_read = self.term.read(section, &())?;
                        if *m.term() > term_read {
                            self.term.write(section, &(), *m.term())?;
                            self.vote.write(section, &(), NOBODY)?;
                            self.state.role = Role::Follower;
                            self.leader.write(section, &(), NOBODY)?;
                            self.state.reads = rt::Seq::<Read>::new();
                            if !self.state.fresh.is_empty() {
                                let log_read = self.log.read(section, &())?;
                                self.log
                                    .write(
                                        section,
                                        &(),
                                        rt::concat(&log_read, &self.state.fresh),
                                    )?;
                                self.state.fresh = rt::Seq::<Entry>::new();
                            }
                        }
                        match &m {
                            InboxRead::RequestVote {
                                ballot: m_ballot,
                                from: m_from,
                                in_spite,
                                last,
                                last_term,
                                term: m_term,
                                ..
                            } => {
                                let promise_read = self.promise.read(section, &())?;
                                let free = promise_read;
                                let snapshot_read = self.snapshot.read(section, &())?;
                                let log_read = self.log.read(section, &())?;
                                let term_read_2 = self.term.read(section, &())?;
                                let leader_read = self.leader.read(section, &())?;
                                let vote_read = self.vote.read(section, &())?;
                                let granted = (*last_term
                                    > self.constants.last_term(&snapshot_read, &log_read)?
                                    || (*last_term
                                        == self.constants.last_term(&snapshot_read, &log_read)?
                                        && *last
                                            >= self.constants.last(&snapshot_read, &log_read)?))
                                    && *m_term == term_read_2
                                    && (if *m_ballot > term_read_2 {
                                        leader_read == NOBODY
                                    } else {
                                        vote_read == NOBODY || vote_read == *m_from
                                    }) && (free || *in_spite);
                                if granted && *m_ballot == term_read_2 {
                                    self.vote.write(section, &(), *m_from)?;
                                    self.election.write(section, &(), true)?;
                                }
                                let term_read_3 = self.term.read(section, &())?;
                                if granted || *m_term < term_read_3 {
                                    let value = rt::function(
                                        &rt::Set::<i64>::from([*m_from]),
                                        |s| Ok(InboxRead::Vote {
                                            from: self.id,
                                            term: term_read_3,
                                            ballot: *m_ballot,
                                            granted,
                                        }),
                                    )?;
                                    self.send.write(section, &(), value)?;
                                }
                            }
                            InboxRead::Vote {
                                ballot: m_ballot,
                                from: m_from,
                                granted: m_granted,
                                term: m_term,
                                ..
                            } => {
                                let term_read_2 = self.term.read(section, &())?;
                                if self.state.role == Role::Candidate && *m_granted
                                    && *m_term == term_read_2 && *m_ballot == self.state.ballot
                                {
                                    self.state.votes.insert(*m_from);
                                    let snapshot_read = self.snapshot.read(section, &())?;
                                    let log_read = self.log.read(section, &())?;
                                    if self
                                        .constants
                                        .is_quorum(
                                            &self.state.votes,
                                            &self.constants.members(&snapshot_read, &log_read)?,
                                        )?
                                    {
                                        if self.state.ballot > term_read_2 {
                                            self.state.role = Role::Candidate;
                                            self.leader.write(section, &(), NOBODY)?;
                                            let value = rt::add(self.term.read(section, &())?, 1)?;
                                            self.term.write(section, &(), value)?;
                                            let term_read_3 = self.term.read(section, &())?;
                                            self.state.ballot = term_read_3;
                                            self.vote.write(section, &(), self.id)?;
                                            self.state.votes = rt::Set::<i64>::from([self.id]);
                                            let term_read_4 = self.term.read(section, &())?;
                                            let snapshot_read_2 = self.snapshot.read(section, &())?;
                                            let log_read_2 = self.log.read(section, &())?;
                                            let value = rt::function(
                                                &rt::difference(
                                                    &self.constants.servers()?,
                                                    &rt::Set::<i64>::from([self.id]),
                                                ),
                                                |s| -> rt::Eval<InboxRead> {
                                                    Ok(InboxRead::RequestVote {
                                                        from: self.id,
                                                        term: term_read_4,
                                                        ballot: self.state.ballot,
                                                        in_spite: false,
                                                        last: self.constants.last(&snapshot_read_2, &log_read_2)?,
                                                        last_term: self
                                                            .constants
                                                            .last_term(&snapshot_read_2, &log_read_2)?,
                                                    })
                                                },
                                            )?;
                                            self.send.write(section, &(), value)?;
                                        } else {
                                            self.state.role = Role::Leader;
                                            self.leader.write(section, &(), self.id)?;
                                            self.state.handing = false;
                                            let snapshot_read_2 = self.snapshot.read(section, &())?;
                                            let log_read_2 = self.log.read(section, &())?;
                                            self.state.first = rt::add(
                                                self.constants.last(&snapshot_read_2, &log_read_2)?,
                                                1,
                                            )?;
                                            let term_read_3 = self.term.read(section, &())?;
                                            self.state.fresh = rt::Seq::<
                                                Entry,
                                            >::from([
                                                Entry {
                                                    term: term_read_3,
                                                    members: self
                                                        .constants
                                                        .members(&snapshot_read_2, &log_read_2)?,
                                                    request: self.constants.no_request(),
                                                },
                                            ]);
                                            self.state.next = rt::function(
                                                &self.constants.servers()?,
                                                |s| Ok(self.state.first),
                                            )?;
                                            self.state.r#match = rt::function(
                                                &self.constants.servers()?,
                                                |s| Ok(0),
                                            )?;
                                            self.state.heard = rt::function(
                                                &self.constants.servers()?,
                                                |s| Ok(0),
                                            )?;
                                            self.state.resent = rt::function(
                                                &self.constants.servers()?,
                                                |s| Ok(0),
                                            )?;
                                            let all = rt::concat(&log_read_2, &self.state.fresh);
                                            let up_to: rt::Eval<rt::Function<i64, i64>> = rt::deferred(||
                                            rt::function(
                                                &self.constants.servers()?,
                                                |s| -> rt::Eval<i64> {
                                                    Ok(
                                                        self
                                                            .constants
                                                            .min(
                                                                self.constants.last(&snapshot_read_2, &all)?,
                                                                rt::add(*self.state.r#match.at(s)?, self.constants.window)?,
                                                            ),
                                                    )
                                                },
                                            ));
                                            let value = rt::function(
                                                &rt::difference(
                                                    &self.constants.servers()?,
                                                    &rt::Set::<i64>::from([self.id]),
                                                ),
                                                |s| -> rt::Eval<InboxRead> {
                                                    Ok(
                                                        if *self.state.next.at(s)? <= snapshot_read_2.from {
                                                            InboxRead::InstallSnapshot {
                                                                from: self.id,
                                                                term: term_read_3,
                                                                round: self.state.round,
                                                                snapshot: self
                                                                    .constants
                                                                    .behind(
                                                                        snapshot_read_2.clone(),
                                                                        &all,
                                                                        snapshot_read_2.index,
                                                                    )?,
                                                            }
                                                        } else {
                                                            InboxRead::AppendEntries {
                                                                from: self.id,
                                                                term: term_read_3,
                                                                previous: rt::subtract(*self.state.next.at(s)?, 1)?,
                                                                previous_term: self
                                                                    .constants
                                                                    .term_at(
                                                                        &snapshot_read_2,
                                                                        &all,
                                                                        rt::subtract(*self.state.next.at(s)?, 1)?,
                                                                    )?,
                                                                entries: self
                                                                    .constants
                                                                    .entries(
                                                                        &snapshot_read_2,
                                                                        &all,
                                                                        *self.state.next.at(s)?,
                                                                        *rt::needed(&up_to)?.at(s)?,
                                                                    )?,
                                                                commit: self.state.commit,
                                                                round: self.state.round,
                                                            }
                                                        },
                                                    )
                                                },
                                            )?;
                                            self.send.write(section, &(), value)?;
                                            let snapshot_read_3 = self.snapshot.read(section, &())?;
                                            self.state.next = rt::function(
                                                &self.constants.servers()?,
                                                |s| -> rt::Eval<i64> {
                                                    Ok(
                                                        if !rt::difference(
                                                                &self.constants.servers()?,
                                                                &rt::Set::<i64>::from([self.id]),
                                                            )
                                                            .contains(s)
                                                        {
                                                            *self.state.next.at(s)?
                                                        } else if *self.state.next.at(s)? <= snapshot_read_3.from {
                                                            rt::add(snapshot_read_3.index, 1)?
                                                        } else {
                                                            self.constants
                                                                .max(
                                                                    *self.state.next.at(s)?,
                                                                    rt::add(*rt::needed(&up_to)?.at(s)?, 1)?,
                                                                )
                                                        },
                                                    )
                                                },
                                            )?;
                                        }
                                    }
                                }
                            }
                            InboxRead::AppendEntries {
                                commit: m_commit,
                                entries: m_entries,
                                from: m_from,
                                previous,
                                previous_term,
                                round: m_round,
                                term: m_term,
                                ..
                            } => {
                                let term_read_2 = self.term.read(section, &())?;
                                let snapshot_read = self.snapshot.read(section, &())?;
                                let log_read = self.log.read(section, &())?;
                                let fits: rt::Eval<bool> = rt::deferred(|| Ok(
                                    *m_term == term_read_2 && *previous >= snapshot_read.from
                                        && *previous
                                            <= self.constants.last(&snapshot_read, &log_read)?
                                        && self
                                            .constants
                                            .term_at(&snapshot_read, &log_read, *previous)?
                                            == *previous_term,
                                ));
                                let until: rt::Eval<i64> = rt::deferred(|| rt::add(
                                    *previous,
                                    rt::len(m_entries),
                                ));
                                if *m_term == term_read_2 {
                                    self.state.role = Role::Follower;
                                    self.leader.write(section, &(), *m_from)?;
                                    self.election.write(section, &(), true)?;
                                    if self.constants.lease_reads {
                                        self.promise.write(section, &(), *m_from)?;
                                    }
                                }
                                if fits.clone()? {
                                    let snapshot_read_2 = self.snapshot.read(section, &())?;
                                    let log_read_2 = self.log.read(section, &())?;
                                    if !self
                                        .constants
                                        .holds(&snapshot_read_2, &log_read_2, *previous, m_entries)?
                                    {
                                        let value = rt::concat(
                                            self
                                                .constants
                                                .entries(
                                                    &snapshot_read_2,
                                                    &log_read_2,
                                                    rt::add(snapshot_read_2.from, 1)?,
                                                    *previous,
                                                )?,
                                            m_entries,
                                        );
                                        self.log.write(section, &(), value)?;
                                    }
                                    self.state.commit = self
                                        .constants
                                        .max(
                                            self.state.commit,
                                            self.constants.min(*m_commit, until.clone()?),
                                        );
                                }
                                let term_read_3 = self.term.read(section, &())?;
                                let snapshot_read_2 = self.snapshot.read(section, &())?;
                                let log_read_2 = self.log.read(section, &())?;
                                let value = rt::function(
                                    &rt::Set::<i64>::from([*m_from]),
                                    |s| -> rt::Eval<InboxRead> {
                                        Ok(InboxRead::Appended {
                                            from: self.id,
                                            term: term_read_3,
                                            fits: fits.clone()?,
                                            round: *m_round,
                                            index: if fits.clone()? {
                                                until.clone()?
                                            } else if *previous
                                                > self.constants.last(&snapshot_read_2, &log_read_2)?
                                            {
                                                self.constants.last(&snapshot_read_2, &log_read_2)?
                                            } else {
                                                self.state.commit
                                            },
                                        })
                                    },
                                )?;
                                self.send.write(section, &(), value)?;
                            }
                            InboxRead::Appended {
                                fits: m_fits,
                                from: m_from,
                                index: m_index,
                                round: m_round,
                                term: m_term,
                                ..
                            } => {
                                let term_read_2 = self.term.read(section, &())?;
                                if self.state.role == Role::Leader && *m_term == term_read_2
                                {
                                    let value = self
                                        .constants
                                        .max(*self.state.heard.at(m_from)?, *m_round);
                                    *self.state.heard.at_mut(m_from)? = value;
                                    if self.constants.lease_reads {
                                        let value = PromisedWrite {
                                            round: *m_round,
                                            heard: *m_from,
                                        };
                                        self.promised.write(section, &(), value)?;
                                    }
                                    if *m_fits {
                                        let value = self
                                            .constants
                                            .max(*self.state.r#match.at(m_from)?, *m_index);
                                        *self.state.r#match.at_mut(m_from)? = value;
                                        let log_read = self.log.read(section, &())?;
                                        let all = rt::concat(&log_read, &self.state.fresh);
                                        let snapshot_read = self.snapshot.read(section, &())?;
                                        let index_2 = self
                                            .constants
                                            .by_quorum(
                                                &{
                                                    let mut changed_2 = self.state.r#match.clone();
                                                    *changed_2.at_mut(&self.id)? = self
                                                        .constants
                                                        .last(&snapshot_read, &log_read)?;
                                                    changed_2
                                                },
                                                &self.constants.members(&snapshot_read, &all)?,
                                            )?;
                                        let term_read_3 = self.term.read(section, &())?;
                                        if index_2 > self.state.commit
                                            && self.constants.term_at(&snapshot_read, &all, index_2)?
                                                == term_read_3
                                        {
                                            self.state.commit = index_2;
                                        }
                                    } else if *m_round >= *self.state.resent.at(m_from)? {
                                        self.state.round = rt::add(self.state.round, 1)?;
                                        if self.constants.lease_reads {
                                            let value = PromisedWrite {
                                                round: self.state.round,
                                                heard: self.id,
                                            };
                                            self.promised.write(section, &(), value)?;
                                        }
                                        let value = rt::add(*m_index, 1)?;
                                        *self.state.next.at_mut(m_from)? = value;
                                        let value = self.state.round;
                                        *self.state.resent.at_mut(m_from)? = value;
                                    }
                                    let snapshot_read = self.snapshot.read(section, &())?;
                                    let log_read = self.log.read(section, &())?;
                                    if *self.state.next.at(m_from)? <= snapshot_read.from
                                        || (*m_fits
                                            && *self.state.r#match.at(m_from)? < snapshot_read.from)
                                        || *self.state.next.at(m_from)?
                                            <= self
                                                .constants
                                                .min(
                                                    self
                                                        .constants
                                                        .last(
                                                            &snapshot_read,
                                                            &rt::concat(&log_read, &self.state.fresh),
                                                        )?,
                                                    rt::add(
                                                        *self.state.r#match.at(m_from)?,
                                                        self.constants.window,
                                                    )?,
                                                )
                                    {
                                        let all = rt::concat(&log_read, &self.state.fresh);
                                        let up_to: rt::Eval<rt::Function<i64, i64>> = rt::deferred(||
                                        rt::function(
                                            &self.constants.servers()?,
                                            |s| -> rt::Eval<i64> {
                                                Ok(
                                                    self
                                                        .constants
                                                        .min(
                                                            self.constants.last(&snapshot_read, &all)?,
                                                            rt::add(*self.state.r#match.at(s)?, self.constants.window)?,
                                                        ),
                                                )
                                            },
                                        ));
                                        let term_read_3 = self.term.read(section, &())?;
                                        let value = rt::function(
                                            &rt::Set::<i64>::from([*m_from]),
                                            |s| -> rt::Eval<InboxRead> {
                                                Ok(
                                                    if *self.state.next.at(s)? <= snapshot_read.from {
                                                        InboxRead::InstallSnapshot {
                                                            from: self.id,
                                                            term: term_read_3,
                                                            round: self.state.round,
                                                            snapshot: self
                                                                .constants
                                                                .behind(snapshot_read.clone(), &all, snapshot_read.index)?,
                                                        }
                                                    } else {
                                                        InboxRead::AppendEntries {
                                                            from: self.id,
                                                            term: term_read_3,
                                                            previous: rt::subtract(*self.state.next.at(s)?, 1)?,
                                                            previous_term: self
                                                                .constants
                                                                .term_at(
                                                                    &snapshot_read,
                                                                    &all,
                                                                    rt::subtract(*self.state.next.at(s)?, 1)?,
                                                                )?,
                                                            entries: self
                                                                .constants
                                                                .entries(
                                                                    &snapshot_read,
                                                                    &all,
                                                                    *self.state.next.at(s)?,
                                                                    *rt::needed(&up_to)?.at(s)?,
                                                                )?,
                                                            commit: self.state.commit,
                                                            round: self.state.round,
                                                        }
                                                    },
                                                )
                                            },
                                        )?;
                                        self.send.write(section, &(), value)?;
                                        let snapshot_read_2 = self.snapshot.read(section, &())?;
                                        self.state.next = rt::function(
                                            &self.constants.servers()?,
                                            |s| -> rt::Eval<i64> {
                                                Ok(
                                                    if !(*s == *m_from) {
                                                        *self.state.next.at(s)?
                                                    } else if *self.state.next.at(s)? <= snapshot_read_2.from {
                                                        rt::add(snapshot_read_2.index, 1)?
                                                    } else {
                                                        self.constants
                                                            .max(
                                                                *self.state.next.at(s)?,
                                                                rt::add(*rt::needed(&up_to)?.at(s)?, 1)?,
                                                            )
                                                    },
                                                )
                                            },
                                        )?;
                                    }
                                }
                            }
                            InboxRead::InstallSnapshot {
                                from: m_from,
                                round: m_round,
                                snapshot: m_snapshot,
                                term: m_term,
                                ..
                            } => {
                                let term_read_2 = self.term.read(section, &())?;
                                if *m_term == term_read_2 {
                                    self.state.role = Role::Follower;
                                    self.leader.write(section, &(), *m_from)?;
                                    self.election.write(section, &(), true)?;
                                    if self.constants.lease_reads {
                                        self.promise.write(section, &(), *m_from)?;
                                    }
                                    if m_snapshot.index > self.state.commit {
                                        let snapshot_read = self.snapshot.read(section, &())?;
                                        let log_read = self.log.read(section, &())?;
                                        let value = if m_snapshot.index
                                            < self.constants.last(&snapshot_read, &log_read)?
                                            && self
                                                .constants
                                                .term_at(&snapshot_read, &log_read, m_snapshot.index)?
                                                == m_snapshot.term
                                        {
                                            self.constants
                                                .entries(
                                                    &snapshot_read,
                                                    &log_read,
                                                    rt::add(m_snapshot.index, 1)?,
                                                    self.constants.last(&snapshot_read, &log_read)?,
                                                )?
                                        } else {
                                            rt::Seq::<Entry>::new()
                                        };
                                        self.log.write(section, &(), value)?;
                                        self.snapshot.write(section, &(), m_snapshot.clone())?;
                                        self.state.commit = m_snapshot.index;
                                        self.state.applied = m_snapshot.index;
                                        self.machine
                                            .write(section, &(), m_snapshot.machine.clone())?;
                                    }
                                    let term_read_3 = self.term.read(section, &())?;
                                    let value = rt::function(
                                        &rt::Set::<i64>::from([*m_from]),
                                        |s| Ok(InboxRead::Appended {
                                            from: self.id,
                                            term: term_read_3,
                                            fits: true,
                                            round: *m_round,
                                            index: m_snapshot.index,
                                        }),
                                    )?;
                                    self.send.write(section, &(), value)?;
                                }
                            }
                            _ => {
                                let term_read_2 = self.term.read(section, &())?;
                                if self.state.role == Role::Follower
                                    && *m.term() == term_read_2
                                {
                                    self.state.role = Role::Candidate;
                                    self.leader.write(section, &(), NOBODY)?;
                                    let value = rt::add(self.term.read(section, &())?, 1)?;
                                    self.term.write(section, &(), value)?;
                                    let term_read_3 = self.term.read(section, &())?;
                                    self.state.ballot = term_read_3;
                                    self.vote.write(section, &(), self.id)?;
                                    self.state.votes = rt::Set::<i64>::from([self.id]);
                                    let term_read_4 = self.term.read(section, &())?;
                                    let snapshot_read = self.snapshot.read(section, &())?;
                                    let log_read = self.log.read(section, &())?;
                                    let value = rt::function(
                                        &rt::difference(
                                            &self.constants.servers()?,
                                            &rt::Set::<i64>::from([self.id]),
                                        ),
                                        |s| -> rt::Eval<InboxRead> {
                                            Ok(InboxRead::RequestVote {
                                                from: self.id,
                                                term: term_read_4,
                                                ballot: self.state.ballot,
                                                in_spite: true,
                                                last: self.constants.last(&snapshot_read, &log_read)?,
                                                last_term: self
                                                    .constants
                                                    .last_term(&snapshot_read, &log_read)?,
                                            })
                                        },
                                    )?;
                                    self.send.write(section, &(), value)?;
                                }
                            }
                        }
                        Ok(Label::Serve)
                    }
                    1 => {
                        section.wait_for(self.state.role != Role::Leader)?;
                        let snapshot_read = self.snapshot.read(section, &())?;
                        let log_read = self.log.read(section, &())?;
                        let condition = self
                            .constants
                            .members(&snapshot_read, &log_read)?
                            .contains(&self.id);
                        section.wait_for(condition)?;
                        let election_read = self.election.read(section, &())?;
                        section.wait_for(election_read)?;
                        let promise_read = self.promise.read(section, &())?;
                        section.wait_for(promise_read)?;
                        self.election.write(section, &(), true)?;
                        if self.constants.pre_vote {
                            self.state.role = Role::Candidate;
                            self.leader.write(section, &(), NOBODY)?;
                            let term_read = self.term.read(section, &())?;
                            self.state.ballot = rt::add(term_read, 1)?;
                            self.state.votes = rt::Set::<i64>::from([self.id]);
                            let snapshot_read_2 = self.snapshot.read(section, &())?;
                            let log_read_2 = self.log.read(section, &())?;
                            let value = rt::function(
                                &rt::difference(
                                    &self.constants.servers()?,
                                    &rt::Set::<i64>::from([self.id]),
                                ),
                                |s| -> rt::Eval<InboxRead> {
                                    Ok(InboxRead::RequestVote {
                                        from: self.id,
                                        term: term_read,
                                        ballot: self.state.ballot,
                                        in_spite: false,
                                        last: self.constants.last(&snapshot_read_2, &log_read_2)?,
                                        last_term: self
                                            .constants
                                            .last_term(&snapshot_read_2, &log_read_2)?,
                                    })
                                },
                            )?;
                            self.send.write(section, &(), value)?;
                        } else {
                            self.state.role = Role::Candidate;
                            self.leader.write(section, &(), NOBODY)?;
                            let value = rt::add(self.term.read(section, &())?, 1)?;
                            self.term.write(section, &(), value)?;
                            let term_read = self.term.read(section, &())?;
                            self.state.ballot = term_read;
                            self.vote.write(section, &(), self.id)?;
                            self.state.votes = rt::Set::<i64>::from([self.id]);
                            let term_read_2 = self.term.read(section, &())?;
                            let snapshot_read_2 = self.snapshot.read(section, &())?;
                            let log_read_2 = self.log.read(section, &())?;
                            let value = rt::function(
                                &rt::difference(
                                    &self.constants.servers()?,
                                    &rt::Set::<i64>::from([self.id]),
                                ),
                                |s| -> rt::Eval<InboxRead> {
                                    Ok(InboxRead::RequestVote {
                                        from: self.id,
                                        term: term_read_2,
                                        ballot: self.state.ballot,
                                        in_spite: false,
                                        last: self.constants.last(&snapshot_read_2, &log_read_2)?,
                                        last_term: self
                                            .constants
                                            .last_term(&snapshot_read_2, &log_read_2)?,
                                    })
                                },
                            )?;
                            self.send.write(section, &(), value)?;
                        }
                        Ok(Label::Serve)
                    }
                    2 => {
                        section.wait_for(self.state.role == Role::Leader)?;
                        let heartbeat_read = self.heartbeat.read(section, &())?;
                        section.wait_for(heartbeat_read)?;
                        if self.constants.lease_reads {
                            self.state.round = rt::add(self.state.round, 1)?;
                            if self.constants.lease_reads {
                                let value = PromisedWrite {
                                    round: self.state.round,
                                    heard: self.id,
                                };
                                self.promised.write(section, &(), value)?;
                            }
                        }
                        let log_read = self.log.read(section, &())?;
                        let all = rt::concat(&log_read, &self.state.fresh);
                        let snapshot_read = self.snapshot.read(section, &())?;
                        let up_to: rt::Eval<rt::Function<i64, i64>> = rt::deferred(|| rt::function(
                            &self.constants.servers()?,
                            |s| -> rt::Eval<i64> {
                                Ok(
                                    self
                                        .constants
                                        .min(
                                            self.constants.last(&snapshot_read, &all)?,
                                            rt::add(*self.state.r#match.at(s)?, self.constants.window)?,
                                        ),
                                )
                            },
                        ));
                        let term_read = self.term.read(section, &())?;
                        let value = rt::function(
                            &rt::difference(
                                &self.constants.servers()?,
                                &rt::Set::<i64>::from([self.id]),
                            ),
                            |s| -> rt::Eval<InboxRead> {
                                Ok(
                                    if *self.state.next.at(s)? <= snapshot_read.from {
                                        InboxRead::InstallSnapshot {
                                            from: self.id,
                                            term: term_read,
                                            round: self.state.round,
                                            snapshot: self
                                                .constants
                                                .behind(snapshot_read.clone(), &all, snapshot_read.index)?,
                                        }
                                    } else {
                                        InboxRead::AppendEntries {
                                            from: self.id,
                                            term: term_read,
                                            previous: rt::subtract(*self.state.next.at(s)?, 1)?,
                                            previous_term: self
                                                .constants
                                                .term_at(
                                                    &snapshot_read,
                                                    &all,
                                                    rt::subtract(*self.state.next.at(s)?, 1)?,
                                                )?,
                                            entries: self
                                                .constants
                                                .entries(
                                                    &snapshot_read,
                                                    &all,
                                                    *self.state.next.at(s)?,
                                                    *rt::needed(&up_to)?.at(s)?,
                                                )?,
                                            commit: self.state.commit,
                                            round: self.state.round,
                                        }
                                    },
                                )
                            },
                        )?;
                        self.send.write(section, &(), value)?;
                        let snapshot_read_2 = self.snapshot.read(section, &())?;
                        self.state.next = rt::function(
                            &self.constants.servers()?,
                            |s| -> rt::Eval<i64> {
                                Ok(
                                    if !rt::difference(
                                            &self.constants.servers()?,
                                            &rt::Set::<i64>::from([self.id]),
                                        )
                                        .contains(s)
                                    {
                                        *self.state.next.at(s)?
                                    } else if *self.state.next.at(s)? <= snapshot_read_2.from {
                                        rt::add(snapshot_read_2.index, 1)?
                                    } else {
                                        self.constants
                                            .max(
                                                *self.state.next.at(s)?,
                                                rt::add(*rt::needed(&up_to)?.at(s)?, 1)?,
                                            )
                                    },
                                )
                            },
                        )?;
                        Ok(Label::Serve)
                    }
                    3 => {
                        let requests_read = rt::read_for_later(|| {
                            self.requests.read(section, &self.id)
                        })?;
                        let batch: rt::Eval<rt::Seq<Request>> = rt::deferred(|| {
                            requests_read.clone()
                        });
                        if self.state.role == Role::Leader {
                            let writes: rt::Eval<rt::Seq<Request>> = rt::deferred(|| rt::select_seq(
                                rt::needed(&batch)?,
                                |item1| Ok(self.constants.is_write(item1)),
                            ));
                            let gets: rt::Eval<rt::Seq<Request>> = rt::deferred(|| rt::select_seq(
                                rt::needed(&batch)?,
                                |item1| Ok(self.constants.is_read(item1)),
                            ));
                            let snapshot_read = self.snapshot.read(section, &())?;
                            let log_read = self.log.read(section, &())?;
                            let members: rt::Eval<rt::Set<i64>> = rt::deferred(|| {
                                self
                                    .constants
                                    .members(
                                        &snapshot_read,
                                        &rt::concat(&log_read, &self.state.fresh),
                                    )
                            });
                            let promised_read = self.promised.read(section, &())?;
                            let leads: rt::Eval<bool> = rt::deferred(|| Ok(
                                !self.state.handing
                                    && self
                                        .constants
                                        .is_quorum(
                                            &rt::union(
                                                &rt::Set::<i64>::from([self.id]),
                                                &promised_read,
                                            ),
                                            rt::needed(&members)?,
                                        )?,
                            ));
                            let term_read = self.term.read(section, &())?;
                            self.state.fresh = rt::concat(
                                &self.state.fresh,
                                &rt::seq_function(
                                    &rt::range(1, rt::len(rt::needed(&writes)?))?,
                                    |i| -> rt::Eval<Entry> {
                                        Ok(Entry {
                                            term: term_read,
                                            members: members.clone()?,
                                            request: rt::needed(&writes)?.at(*i)?.clone(),
                                        })
                                    },
                                )?,
                            );
                            if !rt::needed(&gets)?.is_empty() {
                                if !leads.clone()? {
                                    self.state.round = rt::add(self.state.round, 1)?;
                                    if self.constants.lease_reads {
                                        let value = PromisedWrite {
                                            round: self.state.round,
                                            heard: self.id,
                                        };
                                        self.promised.write(section, &(), value)?;
                                    }
                                }
                                self.state
                                    .reads
                                    .push(Read {
                                        round: if leads.clone()? { 0 } else { self.state.round },
                                        from: self
                                            .constants
                                            .max(self.state.commit, self.state.first),
                                        requests: gets.clone()?,
                                    });
                            }
                            if !rt::needed(&writes)?.is_empty() || !leads.clone()? {
                                let log_read_2 = self.log.read(section, &())?;
                                let all = rt::concat(&log_read_2, &self.state.fresh);
                                let snapshot_read_2 = self.snapshot.read(section, &())?;
                                let up_to: rt::Eval<rt::Function<i64, i64>> = rt::deferred(||
                                rt::function(
                                    &self.constants.servers()?,
                                    |s| -> rt::Eval<i64> {
                                        Ok(
                                            self
                                                .constants
                                                .min(
                                                    self.constants.last(&snapshot_read_2, &all)?,
                                                    rt::add(*self.state.r#match.at(s)?, self.constants.window)?,
                                                ),
                                        )
                                    },
                                ));
                                let term_read_2 = self.term.read(section, &())?;
                                let value = rt::function(
                                    &rt::difference(
                                        &self.constants.servers()?,
                                        &rt::Set::<i64>::from([self.id]),
                                    ),
                                    |s| -> rt::Eval<InboxRead> {
                                        Ok(
                                            if *self.state.next.at(s)? <= snapshot_read_2.from {
                                                InboxRead::InstallSnapshot {
                                                    from: self.id,
                                                    term: term_read_2,
                                                    round: self.state.round,
                                                    snapshot: self
                                                        .constants
                                                        .behind(
                                                            snapshot_read_2.clone(),
                                                            &all,
                                                            snapshot_read_2.index,
                                                        )?,
                                                }
                                            } else {
                                                InboxRead::AppendEntries {
                                                    from: self.id,
                                                    term: term_read_2,
                                                    previous: rt::subtract(*self.state.next.at(s)?, 1)?,
                                                    previous_term: self
                                                        .constants
                                                        .term_at(
                                                            &snapshot_read_2,
                                                            &all,
                                                            rt::subtract(*self.state.next.at(s)?, 1)?,
                                                        )?,
                                                    entries: self
                                                        .constants
                                                        .entries(
                                                            &snapshot_read_2,
                                                            &all,
                                                            *self.state.next.at(s)?,
                                                            *rt::needed(&up_to)?.at(s)?,
                                                        )?,
                                                    commit: self.state.commit,
                                                    round: self.state.round,
                                                }
                                            },
                                        )
                                    },
                                )?;
                                self.send.write(section, &(), value)?;
                                let snapshot_read_3 = self.snapshot.read(section, &())?;
                                self.state.next = rt::function(
                                    &self.constants.servers()?,
                                    |s| -> rt::Eval<i64> {
                                        Ok(
                                            if !rt::difference(
                                                    &self.constants.servers()?,
                                                    &rt::Set::<i64>::from([self.id]),
                                                )
                                                .contains(s)
                                            {
                                                *self.state.next.at(s)?
                                            } else if *self.state.next.at(s)? <= snapshot_read_3.from {
                                                rt::add(snapshot_read_3.index, 1)?
                                            } else {
                                                self.constants
                                                    .max(
                                                        *self.state.next.at(s)?,
                                                        rt::add(*rt::needed(&up_to)?.at(s)?, 1)?,
                                                    )
                                            },
                                        )
                                    },
                                )?;
                            }
                        } else {
                            let leader_read = self.leader.read(section, &())?;
                            let value = rt::seq_function(
                                &rt::range(1, rt::len(rt::needed(&batch)?))?,
                                |i| -> rt::Eval<ReplyRecord> {
                                    Ok(
                                        self
                                            .constants
                                            .redirect_for(rt::needed(&batch)?.at(*i)?, leader_read),
                                    )
                                },
                            )?;
                            self.answer.write(section, &(), value)?;
                        }
                        Ok(Label::Serve)
                    }
                    4 => {
                        section.wait_for(!self.state.fresh.is_empty())?;
                        let log_read = self.log.read(section, &())?;
                        self.log
                            .write(
                                section,
                                &(),
                                rt::concat(&log_read, &self.state.fresh),
                            )?;
                        self.state.fresh = rt::Seq::<Entry>::new();
                        let log_read_2 = self.log.read(section, &())?;
                        let all = rt::concat(&log_read_2, &self.state.fresh);
                        let snapshot_read = self.snapshot.read(section, &())?;
                        let index_2 = self
                            .constants
                            .by_quorum(
                                &{
                                    let mut changed_2 = self.state.r#match.clone();
                                    *changed_2.at_mut(&self.id)? = self
                                        .constants
                                        .last(&snapshot_read, &log_read_2)?;
                                    changed_2
                                },
                                &self.constants.members(&snapshot_read, &all)?,
                            )?;
                        let term_read = self.term.read(section, &())?;
                        if index_2 > self.state.commit
                            && self.constants.term_at(&snapshot_read, &all, index_2)?
                                == term_read
                        {
                            self.state.commit = index_2;
                        }
                        Ok(Label::Serve)
                    }
                    5 => {
                        section.wait_for(self.state.applied < self.state.commit)?;
                        let snapshot_read = self.snapshot.read(section, &())?;
                        let log_read = self.log.read(section, &())?;
                        let done = self
                            .constants
                            .entries(
                                &snapshot_read,
                                &rt::concat(&log_read, &self.state.fresh),
                                rt::add(self.state.applied, 1)?,
                                self
                                    .constants
                                    .min(
                                        self.state.commit,
                                        rt::add(self.state.applied, self.constants.batch)?,
                                    ),
                            )?;
                        let machine_read = self.machine.read(section, &())?;
                        let value = self
                            .constants
                            .carry_out_all(
                                machine_read,
                                rt::add(self.state.applied, 1)?,
                                &done,
                            )?;
                        self.machine.write(section, &(), value)?;
                        self.state.applied = rt::add(
                            self.state.applied,
                            rt::len(&done),
                        )?;
                        let served: rt::Eval<rt::Seq<Entry>> = rt::deferred(|| rt::select_seq(
                            &done,
                            |item1| Ok(self.constants.has_request(item1)),
                        ));
                        if self.state.role == Role::Leader
                            && !rt::needed(&served)?.is_empty()
                        {
                            let machine_read_2 = self.machine.read(section, &())?;
                            let value = rt::seq_function(
                                &rt::range(1, rt::len(rt::needed(&served)?))?,
                                |i| -> rt::Eval<ReplyRecord> {
                                    Ok(
                                        self
                                            .constants
                                            .answer_for(
                                                &machine_read_2,
                                                self.state.applied,
                                                &rt::needed(&served)?.at(*i)?.request,
                                            ),
                                    )
                                },
                            )?;
                            self.answer.write(section, &(), value)?;
                        }
                        Ok(Label::Serve)
                    }
                    6 => {
                        section.wait_for(!self.state.reads.is_empty())?;
                        let read = rt::head(&self.state.reads)?;
                        let snapshot_read = self.snapshot.read(section, &())?;
                        let log_read = self.log.read(section, &())?;
                        let condition = self
                            .constants
                            .by_quorum(
                                &{
                                    let mut changed_2 = self.state.heard.clone();
                                    *changed_2.at_mut(&self.id)? = self.state.round;
                                    changed_2
                                },
                                &self
                                    .constants
                                    .members(
                                        &snapshot_read,
                                        &rt::concat(&log_read, &self.state.fresh),
                                    )?,
                            )? >= read.round;
                        section.wait_for(condition)?;
                        section.wait_for(self.state.applied >= read.from)?;
                        self.state.reads = rt::tail(&self.state.reads)?;
                        let machine_read = self.machine.read(section, &())?;
                        let value = rt::seq_function(
                            &rt::range(1, rt::len(&read.requests))?,
                            |i| -> rt::Eval<ReplyRecord> {
                                self.constants
                                    .read_for(
                                        machine_read.clone(),
                                        self.state.applied,
                                        read.requests.at(*i)?,
                                    )
                            },
                        )?;
                        self.answer.write(section, &(), value)?;
                        Ok(Label::Serve)
                    }
                    7 => {
                        let snapshot_read = self.snapshot.read(section, &())?;
                        let log_read = self.log.read(section, &())?;
                        let condition = rt::subtract(
                            self.state.applied,
                            snapshot_read.from,
                        )? > rt::multiply(2, self.constants.keep)?
                            && self.state.applied
                                <= self.constants.last(&snapshot_read, &log_read)?;
                        section.wait_for(condition)?;
                        let machine_read = self.machine.read(section, &())?;
                        let value_2 = Snapshot {
                            index: self.state.applied,
                            machine: machine_read.clone(),
                            ..self
                                .constants
                                .behind(
                                    snapshot_read.clone(),
                                    &log_read,
                                    rt::subtract(self.state.applied, self.constants.keep)?,
                                )?
                        };
                        let value_3 = self
                            .constants
                            .entries(
                                &snapshot_read,
                                &log_read,
                                rt::add(
                                    rt::subtract(self.state.applied, self.constants.keep)?,
                                    1,
                                )?,
                                self.constants.last(&snapshot_read, &log_read)?,
                            )?;
                        self.snapshot.write(section, &(), value_2)?;
                        self.log.write(section, &(), value_3)?;
                        let snapshot_read_2 = self.snapshot.read(section, &())?;
                        self.state.next = rt::function(
                            &self.constants.servers()?,
                            |s| -> rt::Eval<i64> {
                                Ok(
                                    self
                                        .constants
                                        .max(
                                            *self.state.next.at(s)?,
                                            rt::add(snapshot_read_2.from, 1)?,
                                        ),
                                )
                            },
                        )?;
                        Ok(Label::Serve)
                    }
                    8 => {
                        let change_read = self.change.read(section, &())?;
                        let wish = change_read;
                        if self.state.role == Role::Leader && wish.server != self.id {
                            let log_read = self.log.read(section, &())?;
                            let all = rt::concat(&log_read, &self.state.fresh);
                            let snapshot_read = self.snapshot.read(section, &())?;
                            let members = self.constants.members(&snapshot_read, &all)?;
                            let changed = if wish.decides {
                                rt::union(&members, &rt::Set::<i64>::from([wish.server]))
                            } else {
                                rt::difference(
                                    &members,
                                    &rt::Set::<i64>::from([wish.server]),
                                )
                            };
                            if changed != members {
                                let condition = self.state.commit >= self.state.first
                                    && self
                                        .constants
                                        .members_at(&snapshot_read, &all, self.state.commit)?
                                        == members;
                                section.wait_for(condition)?;
                                let term_read = self.term.read(section, &())?;
                                self.state
                                    .fresh
                                    .push(Entry {
                                        term: term_read,
                                        members: changed.clone(),
                                        request: self.constants.no_request(),
                                    });
                                let all_2 = rt::concat(&log_read, &self.state.fresh);
                                let up_to: rt::Eval<rt::Function<i64, i64>> = rt::deferred(||
                                rt::function(
                                    &self.constants.servers()?,
                                    |s| -> rt::Eval<i64> {
                                        Ok(
                                            self
                                                .constants
                                                .min(
                                                    self.constants.last(&snapshot_read, &all_2)?,
                                                    rt::add(*self.state.r#match.at(s)?, self.constants.window)?,
                                                ),
                                        )
                                    },
                                ));
                                let value = rt::function(
                                    &rt::difference(
                                        &self.constants.servers()?,
                                        &rt::Set::<i64>::from([self.id]),
                                    ),
                                    |s| -> rt::Eval<InboxRead> {
                                        Ok(
                                            if *self.state.next.at(s)? <= snapshot_read.from {
                                                InboxRead::InstallSnapshot {
                                                    from: self.id,
                                                    term: term_read,
                                                    round: self.state.round,
                                                    snapshot: self
                                                        .constants
                                                        .behind(snapshot_read.clone(), &all_2, snapshot_read.index)?,
                                                }
                                            } else {
                                                InboxRead::AppendEntries {
                                                    from: self.id,
                                                    term: term_read,
                                                    previous: rt::subtract(*self.state.next.at(s)?, 1)?,
                                                    previous_term: self
                                                        .constants
                                                        .term_at(
                                                            &snapshot_read,
                                                            &all_2,
                                                            rt::subtract(*self.state.next.at(s)?, 1)?,
                                                        )?,
                                                    entries: self
                                                        .constants
                                                        .entries(
                                                            &snapshot_read,
                                                            &all_2,
                                                            *self.state.next.at(s)?,
                                                            *rt::needed(&up_to)?.at(s)?,
                                                        )?,
                                                    commit: self.state.commit,
                                                    round: self.state.round,
                                                }
                                            },
                                        )
                                    },
                                )?;
                                self.send.write(section, &(), value)?;
                                let snapshot_read_2 = self.snapshot.read(section, &())?;
                                self.state.next = rt::function(
                                    &self.constants.servers()?,
                                    |s| -> rt::Eval<i64> {
                                        Ok(
                                            if !rt::difference(
                                                    &self.constants.servers()?,
                                                    &rt::Set::<i64>::from([self.id]),
                                                )
                                                .contains(s)
                                            {
                                                *self.state.next.at(s)?
                                            } else if *self.state.next.at(s)? <= snapshot_read_2.from {
                                                rt::add(snapshot_read_2.index, 1)?
                                            } else {
                                                self.constants
                                                    .max(
                                                        *self.state.next.at(s)?,
                                                        rt::add(*rt::needed(&up_to)?.at(s)?, 1)?,
                                                    )
                                            },
                                        )
                                    },
                                )?;
                            }
                        }
                        Ok(Label::Serve)
                    }
                    9 => {
                        section.wait_for(self.state.role == Role::Leader)?;
                        let transfer_read = self.transfer.read(section, &())?;
                        section.wait_for(transfer_read)?;
                        let snapshot_read = self.snapshot.read(section, &())?;
                        let log_read = self.log.read(section, &())?;
                        let heir = section
                            .pick(
                                &rt::filter(
                                    &rt::difference(
                                        &self
                                            .constants
                                            .members(
                                                &snapshot_read,
                                                &rt::concat(&log_read, &self.state.fresh),
                                            )?,
                                        &rt::Set::<i64>::from([self.id]),
                                    ),
                                    |s| Ok(
                                        *self.state.r#match.at(s)?
                                            == self
                                                .constants
                                                .last(
                                                    &snapshot_read,
                                                    &rt::concat(&log_read, &self.state.fresh),
                                                )?,
                                    ),
                                )?,
                            )?;
                        self.state.handing = true;
                        let term_read = self.term.read(section, &())?;
                        let value = rt::function(
                            &rt::Set::<i64>::from([heir]),
                            |s| Ok(InboxRead::TimeoutNow {
                                from: self.id,
                                term: term_read,
                            }),
                        )?;
                        self.send.write(section, &(), value)?;
                        Ok(Label::Serve)
                    }
                    _ => {
                        let crash_read = self.crash.read(section, &())?;
                        section.wait_for(crash_read)?;
                        Ok(Label::Start)
                    }
                }
            }
        }
        rt::archetype!(
            Server(role, ballot, votes, fresh, next, r#match = "match", first, round,
            heard, resent, reads, handing, commit, applied) { Start => start, Serve =>
            serve }; refs(inbox, send, requests, answer, election, promise, promised,
            heartbeat, change, transfer, crash, leader, term, vote, log, snapshot,
            machine)
        );
        rt::builder!(Server(i64), ServerParameters<InboxResource, SendResource, Requests, Answer, Election, PromiseResource, PromisedResource, Heartbeat, ChangeResource, Transfer, Crash, Leader, Term, Vote, Log, SnapshotResource, MachineResource> { inbox: InboxResource, send: SendResource, requests: Requests, answer: Answer, election: Election, promise: PromiseResource, promised: PromisedResource, heartbeat: Heartbeat, change: ChangeResource, transfer: Transfer, crash: Crash, leader: Leader, term: Term, vote: Vote, log: Log, snapshot: SnapshotResource, machine: MachineResource } where InboxResource: rt::Bound<i64, InboxRead> + Inbox, SendResource: rt::Bound<(), rt::Function<i64, InboxRead>> + Post, Requests: rt::Bound<i64, rt::Seq<Request>, Request> + Queued, Answer: rt::Bound<(), rt::Seq<ReplyRecord>> + Told, Election: rt::Bound<(), bool> + Sometimes, PromiseResource: rt::Bound<(), bool, i64> + Promise, PromisedResource: rt::Bound<(), rt::Set<i64>, PromisedWrite> + Promised, Heartbeat: rt::Bound<(), bool> + Sometimes, ChangeResource: rt::Bound<(), Wish> + Wanted, Transfer: rt::Bound<(), bool> + Sometimes, Crash: rt::Bound<(), bool> + Sometimes, Leader: rt::Bound<(), i64> + rt::PlainVariable, Term: rt::Bound<(), i64> + rt::PlainVariable, Vote: rt::Bound<(), i64> + rt::PlainVariable, Log: rt::Bound<(), rt::Seq<Entry>> + rt::PlainVariable, SnapshotResource: rt::Bound<(), Snapshot> + rt::PlainVariable, MachineResource: rt::Bound<(), Machine> + rt::PlainVariable);
    }
    pub use server::{Server, ServerParameters};

    pub mod client {
        use super::*;
        /// The program counter: the label of the next critical section to run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
        pub enum Label {
            /// `idle`, raftkv.tla:709
            Idle,
            /// `ask`, raftkv.tla:715
            Ask,
            /// `answer`, raftkv.tla:719
            Answer,
            Done,
        }

        /// The local state of a process: its current label and its variables.
        #[derive(Clone, Debug, PartialEq, Eq, Hash, rt::Serialize, rt::Deserialize)]
        #[serde(crate = "rt::serde")]
        pub struct State {
            pub label: Label,
            /// `number = 0`, raftkv.tla:707
            pub number: i64,
            /// `command`, raftkv.tla:707
            pub command: rt::Slot<Command>,
            /// `again = FALSE`, raftkv.tla:707
            pub again: bool,
            /// `seen = 0`, raftkv.tla:707
            pub seen: i64,
            /// `server = 1 + ((self - NumServers - 1) % NumServers)`, raftkv.tla:707
            pub server: i64,
        }

        /// Archetype `Client`, raftkv.tla:706
        pub struct Client {
            id: i64,
            constants: ::std::sync::Arc<Constants>,
            state: State,
            wish: rt::Resource<(), Command>,
            requests: rt::Resource<i64, rt::Seq<Request>, Request>,
            replies: rt::Resource<i64, ReplyRecord>,
            patience: rt::Resource<(), bool>,
            report: rt::Resource<(), Report>,
        }

        /// The resources and values that `Client::new` takes.
        pub struct ClientParameters<
            WishResource,
            Requests,
            Replies,
            Patience,
            ReportResource,
        > {
            pub wish: WishResource,
            pub requests: Requests,
            pub replies: Replies,
            pub patience: Patience,
            pub report: ReportResource,
        }

        impl Client {
            /// Creates the process `id`. Fails if the initial value of a variable cannot be evaluated.
            pub fn new(
                id: i64,
                constants: &::std::sync::Arc<Constants>,
                parameters: ClientParameters<
                    impl rt::Bound<(), Command> + Asked,
                    impl rt::Bound<i64, rt::Seq<Request>, Request> + Queued,
                    impl rt::Bound<i64, ReplyRecord> + Reply,
                    impl rt::Bound<(), bool> + Sometimes,
                    impl rt::Bound<(), Report> + Answered,
                >,
            ) -> rt::Eval<Self> {
                let server = rt::add(
                    1,
                    rt::modulo(
                        rt::subtract(rt::subtract(id, constants.num_servers)?, 1)?,
                        constants.num_servers,
                    )?,
                )?;
                Ok(Self {
                    id,
                    constants: constants.clone(),
                    state: State {
                        label: Label::Idle,
                        number: 0,
                        command: rt::Slot::Uninit,
                        again: false,
                        seen: 0,
                        server,
                    },
                    wish: rt::Resource::of("wish", parameters.wish),
                    requests: rt::Resource::of("requests", parameters.requests),
                    replies: rt::Resource::of("replies", parameters.replies),
                    patience: rt::Resource::of("patience", parameters.patience),
                    report: rt::Resource::of("report", parameters.report),
                })
            }

            /// `idle`, raftkv.tla:709
            //   while (TRUE) {
            //     command := wish;
            //     number := number + 1;
            //     again := FALSE;
            fn idle(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let wish_read = self.wish.read(section, &())?;
                self.state.command = rt::Slot::Value(wish_read);
                self.state.number = rt::add(self.state.number, 1)?;
                self.state.again = false;
                Ok(Label::Ask)
            }

            /// `ask`, raftkv.tla:715
            //   requests[server] := [client |-> self, number |-> number, seen |-> seen, command |-> command];
            //   patience := TRUE;
            fn ask(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let command = self.state.command.get()?;
                let value = Request {
                    client: self.id,
                    number: self.state.number,
                    seen: self.state.seen,
                    command: command.clone(),
                };
                self.requests.write(section, &self.state.server, value)?;
                self.patience.write(section, &(), true)?;
                Ok(Label::Answer)
            }

            /// `answer`, raftkv.tla:719
            //   either {
            //     with (reply = replies[self]) {
            //       if (reply.number # number) {
            //         goto answer;
            //       } else if (reply.kind = Redirect) {
            //         if (reply.leader # Nobody /\ reply.leader # server) {
            //           server := reply.leader;
            //           goto ask;
            //         } else {
            //           goto answer;
            //         };
            //       } else {
            //         seen := reply.seen;
            //         if (reply.kind = Answer) {
            //           report := [command |-> command, known |-> TRUE, outcome |-> reply.outcome];
            //         } else if (again) {
            //           report := [command |-> command, known |-> FALSE, outcome |-> NoOutcome];
            //         } else {
            //           goto ask;
            //         };
            //       };
            //     };
            //   } or {
            //     await patience;
            //     again := TRUE;
            //     with (other \in Servers) {
            //       server := other;
            fn answer(&mut self, section: &mut rt::Section) -> rt::Step<Label> {
                let command = self.state.command.get()?;
                match section.either(2) {
                    0 => {
                        let replies_read = self.replies.read(section, &self.id)?;
                        let reply = replies_read;
                        if *reply.number() != self.state.number {
                            Ok(Label::Answer)
                        } else if let ReplyRecord::Redirect {
                            leader: reply_leader,
                            ..
                        } = &reply {
                            if *reply_leader != NOBODY
                                && *reply_leader != self.state.server
                            {
                                self.state.server = *reply_leader;
                                Ok(Label::Ask)
                            } else {
                                Ok(Label::Answer)
                            }
                        } else {
                            self.state.seen = *reply.seen()?;
                            if let ReplyRecord::Answer { outcome, .. } = &reply {
                                let value = Report {
                                    command: command.clone(),
                                    known: true,
                                    outcome: outcome.clone(),
                                };
                                self.report.write(section, &(), value)?;
                                Ok(Label::Idle)
                            } else {
                                if self.state.again {
                                    let value = Report {
                                        command: command.clone(),
                                        known: false,
                                        outcome: self.constants.no_outcome(),
                                    };
                                    self.report.write(section, &(), value)?;
                                    Ok(Label::Idle)
                                } else {
                                    Ok(Label::Ask)
                                }
                            }
                        }
                    }
                    _ => {
                        let patience_read = self.patience.read(section, &())?;
                        section.wait_for(patience_read)?;
                        self.state.again = true;
                        let other = section.pick(&self.constants.servers()?)?;
                        self.state.server = other;
                        Ok(Label::Ask)
                    }
                }
            }
        }
        rt::archetype!(
            Client(number, command, again, seen, server) { Idle => idle, Ask => ask,
            Answer => answer }; refs(wish, requests, replies, patience, report)
        );
        rt::builder!(Client(i64), ClientParameters<WishResource, Requests, Replies, Patience, ReportResource> { wish: WishResource, requests: Requests, replies: Replies, patience: Patience, report: ReportResource } where WishResource: rt::Bound<(), Command> + Asked, Requests: rt::Bound<i64, rt::Seq<Request>, Request> + Queued, Replies: rt::Bound<i64, ReplyRecord> + Reply, Patience: rt::Bound<(), bool> + Sometimes, ReportResource: rt::Bound<(), Report> + Answered);
    }
    pub use client::{Client, ClientParameters};

    /// An in-memory resource that runs the mapping macro `Inbox` over the variable `network`.
    pub struct InboxOverNetwork {
        variable: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<InboxRead>>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for InboxOverNetwork {
        type Index = i64;
        type Read = InboxRead;
        type Write = InboxRead;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
        ) -> rt::Step<InboxRead> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            let from = section
                .pick(
                    &rt::filter(
                        &self.constants.servers()?,
                        |s| Ok(!variable.at(s)?.is_empty()),
                    )?,
                )?;
            let message = rt::head(variable.at(&from)?)?;
            let new = rt::tail(variable.at(&from)?)?;
            *variable.at_mut(&from)? = new;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(message)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value_2: InboxRead,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            section.assert(false, "FALSE", "raftkv.tla:142:14")?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(InboxOverNetwork: Inbox, rt::Function<i64, rt::Function<i64, rt::Seq<InboxRead>>>);

    /// An in-memory resource that runs the mapping macro `Post` over the variable `network`.
    pub struct PostOverNetwork {
        variable: rt::Shared<rt::Function<i64, rt::Function<i64, rt::Seq<InboxRead>>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for PostOverNetwork {
        type Index = ();
        type Read = rt::Function<i64, InboxRead>;
        type Write = rt::Function<i64, InboxRead>;
        fn read(
            &mut self,
            section: &mut rt::Section,
            (): &(),
        ) -> rt::Step<rt::Function<i64, InboxRead>> {
            let variable = self.variable.view(section)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "raftkv.tla:150:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value_2: rt::Function<i64, InboxRead>,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            let lost = section
                .pick(
                    &if self.constants.lossy {
                        rt::power_set(&rt::domain(&value_2))?
                    } else {
                        rt::Set::<rt::Set<i64>>::from([rt::Set::<i64>::new()])
                    },
                )?;
            variable = rt::function(
                &self.constants.servers()?,
                |to| -> rt::Eval<rt::Function<i64, rt::Seq<InboxRead>>> {
                    rt::function(
                        &self.constants.servers()?,
                        |from| -> rt::Eval<rt::Seq<InboxRead>> {
                            Ok(
                                if rt::difference(&rt::domain(&value_2), &lost).contains(to)
                                    && *from == *value_2.at(to)?.from()
                                    && rt::len(variable.at(to)?.at(from)?)
                                        < self.constants.capacity
                                {
                                    rt::append(variable.at(to)?.at(from)?, value_2.at(to)?)
                                } else {
                                    variable.at(to)?.at(from)?.clone()
                                },
                            )
                        },
                    )
                },
            )?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(PostOverNetwork: Post, rt::Function<i64, rt::Function<i64, rt::Seq<InboxRead>>>);

    /// An in-memory resource that runs the mapping macro `Queued` over the variable `requests`.
    pub struct QueuedOverRequests {
        variable: rt::Shared<rt::Function<i64, rt::Seq<Request>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for QueuedOverRequests {
        type Index = i64;
        type Read = rt::Seq<Request>;
        type Write = Request;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
        ) -> rt::Step<rt::Seq<Request>> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            section.wait_for(!variable.is_empty())?;
            let all = variable.clone();
            variable = rt::Seq::<Request>::new();
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(all)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value_2: Request,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            match section.either_enabled(&[true, self.constants.lossy]) {
                0 => {
                    if rt::len(&variable) < self.constants.capacity {
                        variable = rt::append(&variable, &value_2);
                    }
                }
                _ => {
                    section.wait_for(self.constants.lossy)?;
                }
            }
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(QueuedOverRequests: Queued, rt::Function<i64, rt::Seq<Request>>);

    /// An in-memory resource that runs the mapping macro `Told` over the variable `replies`.
    pub struct ToldOverReplies {
        variable: rt::Shared<rt::Function<i64, rt::Seq<ReplyRecord>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for ToldOverReplies {
        type Index = ();
        type Read = rt::Seq<ReplyRecord>;
        type Write = rt::Seq<ReplyRecord>;
        fn read(
            &mut self,
            section: &mut rt::Section,
            (): &(),
        ) -> rt::Step<rt::Seq<ReplyRecord>> {
            let variable = self.variable.view(section)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "raftkv.tla:212:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value_2: rt::Seq<ReplyRecord>,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            match section.either_enabled(&[true, self.constants.lossy]) {
                0 => {
                    variable = rt::function(
                        &self.constants.clients()?,
                        |client| -> rt::Eval<rt::Seq<ReplyRecord>> {
                            let mine = rt::filter(
                                &rt::range(1, rt::len(&value_2))?,
                                |i| Ok(*value_2.at(*i)?.client() == *client),
                            )?;
                            Ok(
                                if !mine.is_empty()
                                    && rt::len(variable.at(client)?) < self.constants.capacity
                                {
                                    rt::append(
                                        variable.at(client)?,
                                        value_2
                                            .at(
                                                rt::choose(
                                                    &mine,
                                                    |i| rt::for_all(&mine, |other| Ok(*other <= *i)),
                                                )?,
                                            )?,
                                    )
                                } else {
                                    variable.at(client)?.clone()
                                },
                            )
                        },
                    )?;
                }
                _ => {
                    section.wait_for(self.constants.lossy)?;
                }
            }
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(ToldOverReplies: Told, rt::Function<i64, rt::Seq<ReplyRecord>>);

    /// An in-memory resource that runs the mapping macro `Sometimes` over the variable `timeouts`.
    pub struct SometimesOverTimeouts {
        variable: rt::Shared<i64>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for SometimesOverTimeouts {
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
            value_2: bool,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(SometimesOverTimeouts: Sometimes, i64);

    /// An in-memory resource that runs the mapping macro `Promise` over the variable `promises`.
    pub struct PromiseOverPromises {
        variable: rt::Shared<rt::Function<i64, rt::Set<i64>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for PromiseOverPromises {
        type Index = ();
        type Read = bool;
        type Write = i64;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<bool> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            let mut result = None;
            match section.either_enabled(&[self.constants.lease_reads, true]) {
                0 => {
                    section.wait_for(self.constants.lease_reads)?;
                    result = Some(false);
                }
                _ => {
                    let new = rt::Set::<i64>::new();
                    *variable.at_mut(&process)? = new;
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
            value_2: i64,
        ) -> rt::Step<()> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            variable = {
                let mut changed_2 = variable.clone();
                *changed_2.at_mut(&process)? = rt::union(
                    changed_2.at(&process)?,
                    &rt::Set::<i64>::from([value_2]),
                );
                changed_2
            };
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(PromiseOverPromises: Promise, rt::Function<i64, rt::Set<i64>>);

    /// An in-memory resource that runs the mapping macro `Promised` over the variable `promises`.
    pub struct PromisedOverPromises {
        variable: rt::Shared<rt::Function<i64, rt::Set<i64>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for PromisedOverPromises {
        type Index = ();
        type Read = rt::Set<i64>;
        type Write = PromisedWrite;
        fn read(
            &mut self,
            section: &mut rt::Section,
            (): &(),
        ) -> rt::Step<rt::Set<i64>> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let variable = self.variable.view(section)?.clone();
            let servers = section
                .pick(
                    &rt::power_set(
                        &rt::filter(
                            &self.constants.servers()?,
                            |s| Ok(variable.at(s)?.contains(&process)),
                        )?,
                    )?,
                )?;
            Ok(servers.clone())
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value_2: PromisedWrite,
        ) -> rt::Step<()> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(PromisedOverPromises: Promised, rt::Function<i64, rt::Set<i64>>);

    /// An in-memory resource that runs the mapping macro `Sometimes` over the variable `heartbeats`.
    pub struct SometimesOverHeartbeats {
        variable: rt::Shared<i64>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for SometimesOverHeartbeats {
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
            value_2: bool,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(SometimesOverHeartbeats: Sometimes, i64);

    /// An in-memory resource that runs the mapping macro `Wanted` over the variable `changes`.
    pub struct WantedOverChanges {
        variable: rt::Shared<i64>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for WantedOverChanges {
        type Index = ();
        type Read = Wish;
        type Write = Wish;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<Wish> {
            let mut variable = self.variable.view(section)?.clone();
            section.wait_for(variable > 0)?;
            variable = rt::subtract(variable, 1)?;
            let server = section.pick(&self.constants.servers()?)?;
            let decides = section.pick(&rt::booleans())?;
            let result = Wish { server, decides };
            *self.variable.get_mut(section) = variable;
            Ok(result)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value_2: Wish,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            section.assert(false, "FALSE", "raftkv.tla:204:14")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(WantedOverChanges: Wanted, i64);

    /// An in-memory resource that runs the mapping macro `Sometimes` over the variable `transfers`.
    pub struct SometimesOverTransfers {
        variable: rt::Shared<i64>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for SometimesOverTransfers {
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
            value_2: bool,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(SometimesOverTransfers: Sometimes, i64);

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
            value_2: bool,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(SometimesOverCrashes: Sometimes, i64);

    /// An in-memory resource that runs the mapping macro `Asked` over the variable `history`.
    pub struct AskedOverHistory {
        variable: rt::Shared<rt::Seq<History>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for AskedOverHistory {
        type Index = ();
        type Read = Command;
        type Write = Command;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<Command> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            let condition = rt::cardinality(
                &rt::filter(
                    &rt::range(1, rt::len(&variable))?,
                    |i| Ok(variable.at(*i)?.client == process && variable.at(*i)?.asks),
                )?,
            ) < self.constants.rounds;
            section.wait_for(condition)?;
            let command = section.pick(&self.constants.commands()?)?;
            variable = rt::append(
                &variable,
                &History {
                    client: process,
                    asks: true,
                    command: command.clone(),
                    known: false,
                    outcome: self.constants.no_outcome(),
                },
            );
            *self.variable.get_mut(section) = variable;
            Ok(command.clone())
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value_2: Command,
        ) -> rt::Step<()> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            section.assert(false, "FALSE", "raftkv.tla:251:14")?;
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(AskedOverHistory: Asked, rt::Seq<History>);

    /// An in-memory resource that runs the mapping macro `Reply` over the variable `replies`.
    pub struct ReplyOverReplies {
        variable: rt::Shared<rt::Function<i64, rt::Seq<ReplyRecord>>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for ReplyOverReplies {
        type Index = i64;
        type Read = ReplyRecord;
        type Write = ReplyRecord;
        fn read(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
        ) -> rt::Step<ReplyRecord> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            section.wait_for(!variable.is_empty())?;
            let reply = rt::head(&variable)?;
            variable = rt::tail(&variable)?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(reply)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            index: &i64,
            value_2: ReplyRecord,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.at(index)?.clone();
            section.assert(false, "FALSE", "raftkv.tla:237:14")?;
            *self.variable.get_mut(section).at_mut(index)? = variable;
            Ok(())
        }
    }
    rt::over_variable!(ReplyOverReplies: Reply, rt::Function<i64, rt::Seq<ReplyRecord>>);

    /// An in-memory resource that runs the mapping macro `Sometimes` over the variable `impatience`.
    pub struct SometimesOverImpatience {
        variable: rt::Shared<i64>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for SometimesOverImpatience {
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
            value_2: bool,
        ) -> rt::Step<()> {
            let mut variable = self.variable.view(section)?.clone();
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(SometimesOverImpatience: Sometimes, i64);

    /// An in-memory resource that runs the mapping macro `Answered` over the variable `history`.
    pub struct AnsweredOverHistory {
        variable: rt::Shared<rt::Seq<History>>,
        constants: ::std::sync::Arc<Constants>,
    }

    impl rt::MappingMacro for AnsweredOverHistory {
        type Index = ();
        type Read = Report;
        type Write = Report;
        fn read(&mut self, section: &mut rt::Section, (): &()) -> rt::Step<Report> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let variable = self.variable.view(section)?.clone();
            let mut result = None;
            section.assert(false, "FALSE", "raftkv.tla:258:14")?;
            result.ok_or(rt::Abort::Retry)
        }

        fn write(
            &mut self,
            section: &mut rt::Section,
            (): &(),
            value_2: Report,
        ) -> rt::Step<()> {
            let process = <i64 as rt::Data>::from_value(section.process())?;
            let mut variable = self.variable.view(section)?.clone();
            variable = rt::append(
                &variable,
                &History {
                    client: process,
                    asks: false,
                    command: value_2.command.clone(),
                    known: value_2.known,
                    outcome: value_2.outcome.clone(),
                },
            );
            *self.variable.get_mut(section) = variable;
            Ok(())
        }
    }
    rt::over_variable!(AnsweredOverHistory: Answered, rt::Seq<History>);

    /// The model's global variables, held in memory.
    #[derive(Clone)]
    pub struct Variables {
        /// `network = [to \in Servers |-> [from \in Servers |-> <<>>]]`, raftkv.tla:754
        pub network: rt::Shared<
            rt::Function<i64, rt::Function<i64, rt::Seq<InboxRead>>>,
        >,
        /// `requests = [server \in Servers |-> <<>>]`, raftkv.tla:755
        pub requests: rt::Shared<rt::Function<i64, rt::Seq<Request>>>,
        /// `replies = [client \in Clients |-> <<>>]`, raftkv.tla:756
        pub replies: rt::Shared<rt::Function<i64, rt::Seq<ReplyRecord>>>,
        /// `history = <<>>`, raftkv.tla:757
        pub history: rt::Shared<rt::Seq<History>>,
        /// `timeouts = Timeouts`, raftkv.tla:758
        pub timeouts: rt::Shared<i64>,
        /// `promises = [server \in Servers |-> {}]`, raftkv.tla:759
        pub promises: rt::Shared<rt::Function<i64, rt::Set<i64>>>,
        /// `heartbeats = Heartbeats`, raftkv.tla:760
        pub heartbeats: rt::Shared<i64>,
        /// `impatience = Impatience`, raftkv.tla:761
        pub impatience: rt::Shared<i64>,
        /// `crashes = Crashes`, raftkv.tla:762
        pub crashes: rt::Shared<i64>,
        /// `changes = Changes`, raftkv.tla:763
        pub changes: rt::Shared<i64>,
        /// `transfers = Transfers`, raftkv.tla:764
        pub transfers: rt::Shared<i64>,
        /// `leader` of `server`, raftkv.tla:766
        pub leader: rt::OwnVariable<i64, i64>,
        /// `term` of `server`, raftkv.tla:766
        pub term: rt::OwnVariable<i64, i64>,
        /// `vote` of `server`, raftkv.tla:766
        pub vote: rt::OwnVariable<i64, i64>,
        /// `log` of `server`, raftkv.tla:766
        pub log: rt::OwnVariable<i64, rt::Seq<Entry>>,
        /// `snapshot` of `server`, raftkv.tla:766
        pub snapshot: rt::OwnVariable<i64, Snapshot>,
        /// `machine` of `server`, raftkv.tla:766
        pub machine: rt::OwnVariable<i64, Machine>,
    }

    impl Variables {
        /// Creates the variables with their initial values. Fails if an initial value cannot be evaluated.
        pub fn new(constants: &Constants) -> rt::Eval<Self> {
            let network = rt::function(
                &constants.servers()?,
                |to| -> rt::Eval<rt::Function<i64, rt::Seq<InboxRead>>> {
                    rt::function(
                        &constants.servers()?,
                        |from| Ok(rt::Seq::<InboxRead>::new()),
                    )
                },
            )?;
            let requests = rt::function(
                &constants.servers()?,
                |server| Ok(rt::Seq::<Request>::new()),
            )?;
            let replies = rt::function(
                &constants.clients()?,
                |client| Ok(rt::Seq::<ReplyRecord>::new()),
            )?;
            let history = rt::Seq::<History>::new();
            let timeouts = constants.timeouts;
            let promises = rt::function(
                &constants.servers()?,
                |server| Ok(rt::Set::<i64>::new()),
            )?;
            let heartbeats = constants.heartbeats;
            let impatience = constants.impatience;
            let crashes = constants.crashes;
            let changes = constants.changes;
            let transfers = constants.transfers;
            let leader = rt::OwnVariable::new(
                &constants.servers()?,
                |id: i64| Ok(NOBODY),
            )?;
            let term = rt::OwnVariable::new(&constants.servers()?, |id: i64| Ok(0))?;
            let vote = rt::OwnVariable::new(
                &constants.servers()?,
                |id: i64| Ok(NOBODY),
            )?;
            let log = rt::OwnVariable::new(
                &constants.servers()?,
                |id: i64| Ok(rt::Seq::<Entry>::new()),
            )?;
            let snapshot = rt::OwnVariable::new(
                &constants.servers()?,
                |id: i64| -> rt::Eval<Snapshot> { constants.no_snapshot() },
            )?;
            let machine = rt::OwnVariable::new(
                &constants.servers()?,
                |id: i64| -> rt::Eval<Machine> { constants.new_machine() },
            )?;
            Ok(Self {
                network: rt::Shared::new(network),
                requests: rt::Shared::new(requests),
                replies: rt::Shared::new(replies),
                history: rt::Shared::new(history),
                timeouts: rt::Shared::new(timeouts),
                promises: rt::Shared::new(promises),
                heartbeats: rt::Shared::new(heartbeats),
                impatience: rt::Shared::new(impatience),
                crashes: rt::Shared::new(crashes),
                changes: rt::Shared::new(changes),
                transfers: rt::Shared::new(transfers),
                leader,
                term,
                vote,
                log,
                snapshot,
                machine,
            })
        }

        /// Starts all processes that TLC checks. Fails if `Constants::check` or a process's `new` fails.
        pub fn spawn(
            &self,
            node: &mut impl rt::Spawn,
            constants: &::std::sync::Arc<Constants>,
        ) -> rt::Eval<()> {
            constants.check()?;
            for id in (&constants.servers()?).iter().cloned() {
                let parameters = ServerParameters {
                    inbox: InboxOverNetwork::new(&self.network, constants),
                    send: PostOverNetwork::new(&self.network, constants),
                    requests: QueuedOverRequests::new(&self.requests, constants),
                    answer: ToldOverReplies::new(&self.replies, constants),
                    election: SometimesOverTimeouts::new(&self.timeouts, constants),
                    promise: PromiseOverPromises::new(&self.promises, constants),
                    promised: PromisedOverPromises::new(&self.promises, constants),
                    heartbeat: SometimesOverHeartbeats::new(&self.heartbeats, constants),
                    change: WantedOverChanges::new(&self.changes, constants),
                    transfer: SometimesOverTransfers::new(&self.transfers, constants),
                    crash: SometimesOverCrashes::new(&self.crashes, constants),
                    leader: self.leader.of(&id)?,
                    term: self.term.of(&id)?,
                    vote: self.vote.of(&id)?,
                    log: self.log.of(&id)?,
                    snapshot: self.snapshot.of(&id)?,
                    machine: self.machine.of(&id)?,
                };
                node.spawn_fair(Server::new(id, constants, parameters)?);
            }
            for id in (&constants.clients()?).iter().cloned() {
                let parameters = ClientParameters {
                    wish: AskedOverHistory::new(&self.history, constants),
                    requests: QueuedOverRequests::new(&self.requests, constants),
                    replies: ReplyOverReplies::new(&self.replies, constants),
                    patience: SometimesOverImpatience::new(&self.impatience, constants),
                    report: AnsweredOverHistory::new(&self.history, constants),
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
        pub network: rt::Function<i64, rt::Function<i64, rt::Seq<InboxRead>>>,
        pub requests: rt::Function<i64, rt::Seq<Request>>,
        pub replies: rt::Function<i64, rt::Seq<ReplyRecord>>,
        pub history: rt::Seq<History>,
        pub timeouts: i64,
        pub promises: rt::Function<i64, rt::Set<i64>>,
        pub heartbeats: i64,
        pub impatience: i64,
        pub crashes: i64,
        pub changes: i64,
        pub transfers: i64,
        pub leader: rt::Function<i64, i64>,
        pub term: rt::Function<i64, i64>,
        pub vote: rt::Function<i64, i64>,
        pub log: rt::Function<i64, rt::Seq<Entry>>,
        pub snapshot: rt::Function<i64, Snapshot>,
        pub machine: rt::Function<i64, Machine>,
    }
    rt::variables!(
        Variables, VariablesSnapshot { network, requests, replies, history, timeouts,
        promises, heartbeats, impatience, crashes, changes, transfers; leader, term,
        vote, log, snapshot, machine }
    );
}

#[allow(unused_imports)]
pub use model::*;
