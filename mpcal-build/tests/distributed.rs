//! Tests of `verify` on several processes: equal results, refusals, lost processes and checkpoints. All processes
//! listen on loopback.
#![cfg(feature = "distributed")]

mod project;
mod searches;

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::Stdio;
use std::time::Duration;

use mpcal_test_support::{CommandExt, Process, free_address, mpcal_build, wait_until};
use project::Project;
use serde_json::Value;

/// A specification whose states have computed strings, large integers and a function that changes its domain. Each
/// process meets these values in another order.
const PLAIN: &str = r#"---- MODULE M ----
EXTENDS Integers, FiniteSets, Sequences, TLC
CONSTANT Users
VARIABLES names, owner, clock
vars == <<names, owner, clock>>
Init == names = {} /\ owner = [u \in Users |-> "nobody"] /\ clock \in {0, 1}
Add(n) == names' = names \cup {"n" \o ToString(n)} /\ UNCHANGED <<owner, clock>>
Take(u) == \E name \in names : owner' = [owner EXCEPT ![u] = name] /\ UNCHANGED <<names, clock>>
Tick == clock' = (IF clock < 2 THEN 2000000000 ELSE 0) /\ UNCHANGED <<names, owner>>
Invert == Cardinality(names) = 4 /\ DOMAIN owner = Users /\ owner' = [n \in names |-> "x"] /\ UNCHANGED <<names, clock>>
Never == clock = 7 /\ UNCHANGED vars
Next == (\E n \in 1..4 : Add(n)) \/ (\E u \in Users \cap DOMAIN owner : Take(u)) \/ Tick \/ Invert \/ Never
Spec == Init /\ [][Next]_vars /\ WF_vars(Tick)
Drawing == Init /\ [][(clock' = RandomElement(0..50) /\ UNCHANGED <<names, owner>>) \/ \E n \in 1..4 : Add(n)]_vars
Swaps == Permutations(Users)
Counted == <<names, owner>>
Few == Cardinality(names) < 3
Grows == [][Cardinality(names') < 3]_vars
Ticks == []<>(clock = 0)
Fills == <>(Cardinality(names) = 4)
Early == clock = 0
Level == TLCGet("level") < 100
====
"#;

const ARCHETYPES: &str = r"---- MODULE M ----
EXTENDS Naturals, Sequences, TLC
CONSTANT Users
(* --mpcal M {
  archetype User(ref queue, ref count) variables seen = 0; {
    ask: queue := Append(queue, self);
    read: seen := count;
    write: if (seen > 9) { count := 0; } else { count := seen + 1; };
  }
  variables queue = <<>>, count = 0;
  fair process (user \in Users) == instance User(ref queue, ref count);
} *)
Swaps == Permutations(Users)
Small == count < 3
Short == Len(queue) < 3
Slow == count' <= count + 1
Rises == [][count' >= count]_count
Counts == <>(count > 0)
CountsAll == <>(count = 3)
====
";

const GRID: &str = r"---- MODULE M ----
EXTENDS Naturals
CONSTANT Size
VARIABLE at
Init == at = [d \in 1..4 |-> {0}]
Spec == Init /\ [][\E d \in 1..4 : \E n \in at[d] : at' = [at EXCEPT ![d] = {(n + 1) % Size}]]_at
Far == at[1] # {Size - 1} \/ at[2] # {Size - 1} \/ at[3] # {Size - 1}
Returns == []<>(at[1] = {0})
====
";

fn with_users(module: &str, entries: &str) -> Project {
    let behaviour = if entries.contains("SPECIFICATION") {
        ""
    } else {
        "SPECIFICATION Spec"
    };
    Project::new(&[
        ("M.tla", module),
        (
            "M.cfg",
            &format!("{behaviour} CONSTANT Users = {{a, b, c}} {entries}"),
        ),
    ])
}

fn grid(size: u32, entries: &str) -> Project {
    Project::new(&[
        ("M.tla", GRID),
        (
            "M.cfg",
            &format!("SPECIFICATION Spec CONSTANT Size = {size} {entries}"),
        ),
    ])
}

#[track_caller]
fn report(project: &Project, flags: &str, code: i32) -> Value {
    let output = project.expect(
        &format!("verify --message-format json {flags} M.tla"),
        code,
        "",
    );
    serde_json::from_str(output.lines().next().unwrap()).unwrap()
}

/// Asserts that two reports have the same verdict and length of the counterexample, or the same counts and findings.
#[track_caller]
fn assert_equivalent(found: &Value, expected: &Value) {
    let fields: &[&str] = match expected["error"] {
        Value::Null => &[
            "error",
            "complete",
            "distinct",
            "generated",
            "depth",
            "vacuity",
            "warnings",
            "never_taken",
        ],
        _ => &["error", "back_to"],
    };
    for field in fields {
        assert_eq!(found[field], expected[field], "{field} of {found}");
    }
    let shape = |report: &Value| {
        (
            report["behaviour"].as_array().unwrap().len(),
            report["explanation"].is_null(),
        )
    };
    assert_eq!(shape(found), shape(expected), "{found}");
}

fn assert_same_results(module: &str, cases: &[(&str, i32)]) {
    for (entries, code) in cases {
        let project = with_users(module, entries);
        let single = report(&project, "--threads 1", *code);
        let several = report(&project, "--processes 3", *code);
        assert_equivalent(&several, &single);
        assert_eq!(several["cluster"]["processes"], 3, "{entries}");
    }
}

#[test]
fn plain_specifications_have_the_results_of_one_process() {
    let successes = [
        "",
        "SYMMETRY Swaps",
        "CONSTRAINT Few",
        "VIEW Counted",
        "PROPERTY Ticks",
    ];
    assert_same_results(PLAIN, &successes.map(|entries| (entries, 0)));
    let violations = [
        "INVARIANT Few",
        "INVARIANT Few SYMMETRY Swaps",
        "INVARIANT Early",
        "PROPERTY Grows",
        "PROPERTY Fills",
    ];
    assert_same_results(PLAIN, &violations.map(|entries| (entries, 1)));
}

#[test]
fn archetypes_have_the_results_of_one_process() {
    let successes = [
        "",
        "SYMMETRY Swaps",
        "CONSTRAINT Short",
        "ACTION_CONSTRAINT Slow",
        "PROPERTY Counts",
    ];
    assert_same_results(ARCHETYPES, &successes.map(|entries| (entries, 0)));
    let violations = [
        "INVARIANT Small",
        "INVARIANT Small SYMMETRY Swaps",
        "PROPERTY Rises",
        "PROPERTY CountsAll",
    ];
    assert_same_results(ARCHETYPES, &violations.map(|entries| (entries, 1)));
}

#[test]
fn an_invariant_of_a_successor_precedes_a_property_of_its_step() {
    assert_same_results(PLAIN, &[("INVARIANT Few PROPERTY Grows", 1)]);
}

#[test]
fn random_choices_do_not_depend_on_the_number_of_processes() {
    let project = with_users(PLAIN, "SPECIFICATION Drawing");
    assert_equivalent(
        &report(&project, "--processes 3", 0),
        &report(&project, "--processes 1", 0),
    );
}

#[test]
fn threads_and_spilling_keep_the_result() {
    let project = grid(18, "");
    let several = report(&project, "--processes 2 --threads 2 --memory 1MB", 0);
    assert_eq!(
        (&several["distinct"], &several["depth"]),
        (&18_u32.pow(4).into(), &(4 * 17 + 1).into())
    );
}

#[test]
fn the_text_and_the_page_show_the_counterexample() {
    let project = with_users(ARCHETYPES, "INVARIANT Small");
    let text = project.expect(
        "verify --processes 2 --html page.html M.tla",
        1,
        "the last state violates it here",
    );
    assert_eq!(
        text.matches("invariant Small is violated").count(),
        1,
        "{text}"
    );
    assert!(
        fs::read_to_string(project.path("page.html"))
            .unwrap()
            .contains("invariant Small is violated")
    );
}

#[test]
fn a_search_resumes_with_other_numbers_of_processes() {
    for (entries, code) in [("", 0), ("INVARIANT Far", 1), ("PROPERTY Returns", 1)] {
        let project = grid(8, entries);
        assert_eq!(
            report(&project, "--processes 3 --checkpoint c --max-states 300", 0)["complete"],
            false
        );
        assert_eq!(
            report(
                &project,
                "--processes 1 --checkpoint c --resume --max-states 900",
                0
            )["complete"],
            false
        );
        let resumed = report(&project, "--processes 2 --checkpoint c --resume", code);
        assert_equivalent(&resumed, &report(&project, "--threads 1", code));
    }
}

#[test]
fn a_damaged_or_foreign_checkpoint_is_refused() {
    let project = grid(8, "");
    let resume = "verify --processes 2 --checkpoint c --resume M.tla";
    project.expect(
        "verify --processes 2 --checkpoint c --max-states 300 M.tla",
        0,
        "saved a checkpoint to c",
    );
    project.expect(
        "verify --checkpoint c --resume M.tla",
        2,
        "this is the checkpoint of a distributed search",
    );
    project.expect(
        &format!("{resume} --allow-deadlock"),
        2,
        "with deadlock checking enabled",
    );
    let parts: Vec<_> = fs::read_dir(project.path("c.parts"))
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .collect();
    assert_eq!(parts.len(), 2, "{parts:?}");
    for part in &parts {
        let bytes = fs::read(part).unwrap();
        fs::write(part, &bytes[..bytes.len() - 16]).unwrap();
        project.expect(resume, 2, "corrupt");
        fs::remove_file(part).unwrap();
        project.expect(resume, 2, "no process has the file");
        fs::write(part, bytes).unwrap();
    }
    fs::write(
        project.path("M.cfg"),
        "SPECIFICATION Spec CONSTANT Size = 9",
    )
    .unwrap();
    project.expect(resume, 2, "belongs to another model");
    project.expect(
        "verify --checkpoint single --max-states 300 M.tla",
        0,
        "saved a checkpoint",
    );
    project.expect(
        "verify --processes 2 --checkpoint single --resume M.tla",
        2,
        "resume it on one process",
    );
}

#[test]
fn invalid_requests_are_refused() {
    let project = with_users(PLAIN, "INVARIANT Level");
    project.expect("verify --processes 2 M.tla", 2, "uses TLCGet or TLCSet");
    project.expect("verify --processes 0 M.tla", 2, "1..=256");
    project.expect(
        "verify --processes 2 --simulate M.tla",
        2,
        "cannot be used with",
    );
    let project = grid(2, "");
    for (hosts, message) in [
        ("# comment\n\n127.0.0.1\n", "line 3: expected `HOST:PORT`"),
        ("127.0.0.1:1\n127.0.0.1:1\n", "is listed twice"),
        ("", "there is no process 0 among 0"),
    ] {
        fs::write(project.path("hosts"), hosts).unwrap();
        project.expect("verify --hosts hosts --process 0 M.tla", 2, message);
    }
}

const LIMIT: Duration = Duration::from_secs(20);

/// A process of a search, which is killed when the test ends.
struct Member(Process);

impl Member {
    fn start(project: &Project, process: usize, flags: &str) -> Self {
        let arguments = format!(
            "verify --message-format json --threads 1 --hosts hosts --process {process} M.tla {flags}"
        );
        Self(
            mpcal_build(&arguments)
                .current_dir(project.path(""))
                .stdout(Stdio::piped())
                .stderr(Stdio::piped())
                .start(),
        )
    }

    /// Asserts that the process exits with `code` within 20 seconds, and that its output contains `part`.
    #[track_caller]
    fn expect(mut self, code: i32, part: &str) -> String {
        wait_until(LIMIT, || self.0.try_wait().unwrap().is_some());
        let lines = BufReader::new(self.0.stdout.take().unwrap()).lines();
        let lines = lines.chain(BufReader::new(self.0.stderr.take().unwrap()).lines());
        let text: String = lines.map(|line| line.unwrap() + "\n").collect();
        assert!(
            self.0.wait().unwrap().code() == Some(code) && text.contains(part),
            "expected {code}, {part}: {text}"
        );
        text
    }
}

/// Writes a hosts file with `count` unused loopback ports, and returns the addresses.
fn write_hosts(project: &Project, count: usize) -> Vec<String> {
    let addresses: Vec<_> = (0..count).map(|_| free_address().to_string()).collect();
    fs::write(project.path("hosts"), addresses.join("\n")).unwrap();
    addresses
}

/// Starts three processes, and waits for their first checkpoint.
fn running(project: &Project, flags: &str) -> [Member; 3] {
    write_hosts(project, 3);
    let members = [0, 1, 2]
        .map(|process| Member::start(project, process, &format!("--checkpoint c {flags}")));
    wait_until(LIMIT, || project.path("c").exists());
    members
}

#[test]
fn processes_with_different_searches_refuse_each_other() {
    let project = grid(2, "");
    fs::write(
        project.path("other.cfg"),
        "SPECIFICATION Spec CONSTANT Size = 3",
    )
    .unwrap();
    for (flags, message) in [
        ("--config other.cfg", "another model"),
        ("--allow-deadlock", "checks for deadlock"),
    ] {
        write_hosts(&project, 3);
        for member in [(0, ""), (1, ""), (2, flags)]
            .map(|(process, flags)| Member::start(&project, process, flags))
        {
            member.expect(2, message);
        }
    }
}

#[test]
fn another_version_is_refused_and_a_stray_connection_is_ignored() {
    let project = grid(2, "");
    let address = write_hosts(&project, 2).remove(1);
    let second = Member::start(&project, 1, "");
    wait_until(LIMIT, || {
        TcpStream::connect(&address)
            .is_ok_and(|mut stray| stray.write_all(b"GET / HTTP/1.0\r\n\r\n").is_ok())
    });
    let mut old = TcpStream::connect(&address).unwrap();
    old.write_all(b"mpcal-ds\x05\x00\x030.0\x00").unwrap();
    second.expect(2, "process 1 refuses process 0: it has version 0.0");
}

#[test]
fn a_missing_process_is_named() {
    let project = grid(2, "");
    let addresses = write_hosts(&project, 2);
    Member::start(&project, 1, "--connect-timeout 1")
        .expect(2, &format!("process 0 ({}) did not join", addresses[0]));
}

#[test]
fn a_killed_process_ends_the_search_and_the_search_resumes() {
    let project = grid(20, "");
    let [first, second, mut third] = running(&project, "");
    third.0.kill().unwrap();
    for member in [first, second] {
        assert!(!member.expect(2, "lost process 2").contains("\"complete\""));
    }
    let resumed = report(&project, "--processes 2 --checkpoint c --resume", 0);
    assert_eq!(
        (&resumed["distinct"], &resumed["generated"]),
        (&160_000.into(), &640_001.into())
    );
}

#[cfg(unix)]
#[test]
fn a_silent_process_ends_the_search() {
    let project = grid(1000, "");
    let [first, second, third] = running(&project, "--peer-timeout 2");
    second.0.signal("STOP");
    for member in [first, third] {
        assert!(
            member
                .expect(2, "lost process 1")
                .contains("it has been silent for 2s")
        );
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_process_sleeps_while_it_waits_for_another() {
    let project = grid(1000, "");
    let [first, second, _third] = running(&project, "");
    second.0.signal("STOP");
    let threads = format!("/proc/{}/task", first.0.id());
    let is_asleep = |thread: fs::DirEntry| {
        fs::read_to_string(thread.path().join("stat")).is_ok_and(|stat| stat.contains(") S "))
    };
    wait_until(LIMIT, || {
        fs::read_dir(&threads).unwrap().flatten().all(is_asleep)
    });
}

#[cfg(unix)]
#[test]
fn an_interrupt_of_any_process_is_no_success() {
    let project = grid(1000, "");
    let [first, _second, third] = running(&project, "");
    third.0.signal("TERM");
    first.expect(130, "\"complete\":false");
}
