//! The generator of random models: a seed goes in, and a [`Model`] comes out.
//!
//! A model is a few `patterns`, each of which appends matching steps to some processes. Independent random steps would
//! nearly always block at the first label. Guards, aliases, swaps and alternatives then disturb the patterns.

mod contracts;
mod patterns;
mod services;

use fastrand::Rng;

use crate::model::{BUDGET, JOB_COUNT, LOCALS, LOG, MEMBER, Model, Parameter, Process};

struct Generator {
    rng: Rng,
    model: Model,
    /// The mapping macro of the variable `net`.
    link: &'static str,
    /// The number of sends of each process.
    send_counts: Vec<usize>,
}

pub(crate) fn generate(seed: u64) -> Model {
    let mut generator = Generator::new(seed);

    // These come first, because a process is often stuck before its last pattern.
    match seed % 8 {
        3 => contracts::replicated_log(&mut generator),
        7 => contracts::two_indices(&mut generator),
        _ => {}
    }

    let mut patterns = [&patterns::ALL[..], &services::ALL].concat();
    generator.rng.shuffle(&mut patterns);
    for pattern in &patterns[..generator.rng.usize(2..=3)] {
        pattern(&mut generator);
    }

    for process in 0..generator.model.processes.len() {
        generator.disturb(process);
        generator.choose_durability(process);
    }
    contracts::keep_replicas_running(&mut generator);
    generator.limit_link();
    generator.choose_member();
    generator.model
}

impl Generator {
    fn new(seed: u64) -> Self {
        let mut rng = Rng::with_seed(seed).fork();
        let processes: Vec<_> = (0..rng.usize(2..=3)).map(|_| Process::default()).collect();
        let crash_count = if rng.bool() { 2 } else { 0 };

        // `BoundedLink` gets a warning if nodes crash, which would excuse every difference.
        let links = [
            "ReliableLink",
            if rng.bool() {
                "BoundedLink(1)"
            } else {
                "BoundedLink(2)"
            },
            "DurableLink",
            "DurableLink",
            "LossyLink(ref faults)",
            "ReorderingLink(ref faults)",
        ];
        let first = if crash_count > 0 && rng.u8(..8) > 0 {
            2
        } else {
            0
        };
        let link = if crash_count == 0 && rng.u8(..3) == 0 {
            links[0]
        } else {
            links[rng.usize(first..links.len())]
        };

        let send_counts = vec![0; processes.len()];
        Self {
            rng,
            link,
            send_counts,
            model: Model {
                seed,
                processes,
                crash_count,
                ..Model::default()
            },
        }
    }

    fn one_in(&mut self, count: u8) -> bool {
        self.rng.u8(..count) == 0
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.rng.usize(..choices.len())]
    }

    /// Returns the indices of two different processes.
    fn pair(&mut self) -> (usize, usize) {
        let count = self.model.processes.len();
        let first = self.rng.usize(..count);
        (first, (first + self.rng.usize(1..count)) % count)
    }

    /// Declares a global variable. With a `domain`, it is a function to `initial`.
    fn declare(
        &mut self,
        variable: &'static str,
        domain: Option<&str>,
        initial: &str,
        mapping: Option<&str>,
    ) -> Parameter {
        let initial = domain.map_or(initial.to_owned(), |domain| {
            format!("[i \\in {domain} |-> {initial}]")
        });
        self.model.globals.insert(variable, initial);
        if mapping.is_some_and(|mapping| mapping.contains(BUDGET)) {
            self.model.globals.insert(BUDGET, "1000".to_owned());
        }
        Parameter {
            variable,
            is_indexed: domain.is_some(),
            mapping: mapping.map(str::to_owned),
        }
    }

    /// Returns the set of the process ids.
    fn ids(&self) -> String {
        format!("1..{}", self.model.processes.len())
    }

    /// Chooses no index, a fixed one or a computed one for a resource of `processes`. Returns its domain and its text.
    fn index(&mut self, processes: &[usize]) -> (Option<&'static str>, &'static str) {
        match self.rng.u8(..4) {
            0 => {
                for process in processes {
                    self.step(*process, format!("$job := 1 + ($job % {JOB_COUNT});"));
                }
                (Some("1..MaxJobs"), "[$job]")
            }
            1 => (Some("1..2"), "[2]"),
            _ => (None, ""),
        }
    }

    /// Passes `parameter` to a process under `name`, and returns the name.
    fn pass_as(&mut self, process: usize, parameter: &Parameter, name: &str) -> String {
        self.model.processes[process]
            .parameters
            .insert(name.to_owned(), parameter.clone());
        name.to_owned()
    }

    /// Passes `parameter` to a process under one of two names, so that some processes get it twice.
    fn pass(&mut self, process: usize, parameter: &Parameter) -> String {
        // The compiler refuses a second parameter for the same alarms.
        let is_alias = self.one_in(4) && parameter.variable != "alarm";
        let suffix = if is_alias { "alias" } else { "" };
        self.pass_as(
            process,
            parameter,
            &format!("{}{suffix}", parameter.variable),
        )
    }

    fn step(&mut self, process: usize, statements: String) {
        self.model.processes[process].steps.push(statements);
    }

    fn write(&mut self, process: usize, parameter: &Parameter, index: &str, value: &str) {
        let name = self.pass(process, parameter);
        self.step(process, format!("{name}{index} := {value};"));
    }

    /// Adds a step that reads `v`, awaits one of the `guards` unless that is empty, and remembers the integer `digest`.
    fn read(
        &mut self,
        process: usize,
        parameter: &Parameter,
        index: &str,
        guards: &[&str],
        digest: &str,
    ) {
        let name = self.pass(process, parameter);
        let guard = self.guard(guards);
        self.step(
            process,
            format!(
                "with (v = {name}{index}) {{ {guard}{} }};",
                remember(digest)
            ),
        );
    }

    fn read_flag(&mut self, process: usize, parameter: &Parameter, index: &str, guards: &[&str]) {
        self.read(process, parameter, index, guards, "(IF v THEN 1 ELSE 2)");
    }

    fn guard(&mut self, guards: &[&str]) -> String {
        match self.pick(guards) {
            "" => String::new(),
            guard => format!("await {guard}; "),
        }
    }

    /// Returns a statement that lets time pass.
    fn await_tick(&mut self, process: usize) -> String {
        let tick = self.declare("tick", None, "FALSE", Some("Timer"));
        format!("await {};", self.pass_as(process, &tick, "tick"))
    }

    fn maybe_pause(&mut self, process: usize) {
        if self.rng.bool() {
            let pause = self.await_tick(process);
            self.step(process, pause);
        }
    }

    /// Swaps or merges some steps of a process, or gives them an alternative.
    fn disturb(&mut self, process: usize) {
        if self.model.processes[process].steps.is_empty() {
            self.step(process, remember("1"));
        }

        let mut steps = std::mem::take(&mut self.model.processes[process].steps);
        let mut at = 0;
        while at < steps.len() {
            // The clients expect each reply to echo its request, so these steps stay as they are.
            let is_free = |at: usize| steps.get(at).is_some_and(|step| !step.contains("$asked"));
            let has_partner = is_free(at) && is_free(at + 1);

            match self.rng.u8(..24) {
                0 if has_partner => steps.swap(at, at + 1),
                1 | 2 if has_partner => {
                    let next = steps.remove(at + 1);
                    steps[at] = format!("either {{ {} }} or {{ {next} }};", steps[at]);
                }
                3 if is_free(at) => {
                    steps[at] = format!(
                        "either {{ {} }} or {{ {} {} }};",
                        steps[at],
                        self.await_tick(process),
                        remember("9")
                    );
                }
                4 => {
                    steps[at] = format!(
                        "either {{ {} }} or {{ {} }};",
                        steps[at],
                        self.crash_branch(process)
                    )
                }
                _ => {}
            }
            at += 1;
        }
        self.model.processes[process].steps = steps;
    }

    fn crash_branch(&mut self, process: usize) -> String {
        let crash = self.declare(
            "down",
            Some(&self.ids()),
            "FALSE",
            Some("Crash(ref faults)"),
        );
        format!(
            "await {}[self]; goto Done;",
            self.pass_as(process, &crash, "crash")
        )
    }

    fn choose_durability(&mut self, process: usize) {
        let process = &mut self.model.processes[process];
        match self.rng.u8(..3) {
            _ if self.model.crash_count == 0 => {}
            0 => process.is_durable = true,
            1 => process.durable_locals = LOCALS.into_iter().filter(|_| self.rng.bool()).collect(),
            _ => {}
        }
    }

    /// Makes a process the member of an open set, in half of the models that allow it.
    fn choose_member(&mut self) {
        let needs_fixed_ids = ["FailureDetector", LOG]
            .iter()
            .any(|name| self.model.macros().contains(name));
        if self.rng.bool() && !needs_fixed_ids {
            self.model.processes[MEMBER - 1].is_member = true;
            let is_allowed = self.model.compile(JOB_COUNT).normal().is_some();
            self.model.processes[MEMBER - 1].is_member = is_allowed;
        }
    }

    /// Gives a link that is unbounded in the model the smallest capacity at which no send can block.
    fn limit_link(&mut self) {
        let most = self.send_counts.iter().copied().max().unwrap_or(0);
        let capacity = most * (1 + usize::from(self.model.crash_count));
        if capacity > 0 && !self.link.starts_with("BoundedLink") {
            self.model.capacities.insert("net", capacity);
        }
    }
}

/// Returns the statement that mixes an integer into the process's local state.
fn remember(digest: &str) -> String {
    format!("$seen := (10 * $seen + {digest}) % 99991;")
}
