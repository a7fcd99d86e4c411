//! Tests of the linearizability checker against three oracles: brute force on small histories, the `todc-utils` crate,
//! and the test histories of Porcupine, if `PORCUPINE_CHECKOUT` names a checkout of it.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use mpcal_check::linearizability::{Explained, Object, Operation, Verdict, linearize, partition};
use mpcal_test_support::RandomSource;
use todc_utils::linearizability::history::History;
use todc_utils::{Action, Specification, WGLChecker};

/// A register that holds a small number, initially 0.
struct Register;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RegisterRequest {
    Read,
    Write(u64),
    /// Compare-and-swap: writes the second value if the register holds the first.
    Swap(u64, u64),
}

/// The result of an operation: the value for a read, 1 for a successful swap, and 0 for a failed swap or a write.
type RegisterResponse = u64;

impl Object for Register {
    type State = u64;
    type Input = RegisterRequest;
    type Output = RegisterResponse;

    fn initial(&self) -> u64 {
        0
    }

    fn apply(
        &self,
        state: &u64,
        input: &RegisterRequest,
        output: Option<&RegisterResponse>,
    ) -> Option<u64> {
        let (state, answer) = execute(*state, *input);
        output
            .is_none_or(|output| *output == answer)
            .then_some(state)
    }
}

/// Applies an operation to the register and returns the new state and the response.
fn execute(state: u64, input: RegisterRequest) -> (u64, RegisterResponse) {
    match input {
        RegisterRequest::Read => (state, state),
        RegisterRequest::Write(value) => (value, 0),
        RegisterRequest::Swap(from, to) if from == state => (to, 1),
        RegisterRequest::Swap(..) => (state, 0),
    }
}

/// The same register as a `todc-utils` specification.
struct TodcRegister;

impl Specification for TodcRegister {
    type State = u64;
    type Operation = (RegisterRequest, Option<RegisterResponse>);

    fn init() -> u64 {
        0
    }

    fn apply((input, output): &Self::Operation, state: &u64) -> (bool, u64) {
        let (state, answer) = execute(*state, *input);
        (output.is_none_or(|output| output == answer), state)
    }
}

type RegisterOperation = Operation<RegisterRequest, RegisterResponse>;

const MINUTE: Duration = Duration::from_secs(60);

/// Generates a history of up to `max_operations` operations by four clients, in which most responses are plausible.
///
/// Unless `all_return` is set, some operations never return.
fn history(
    numbers: &mut RandomSource,
    max_operations: usize,
    all_return: bool,
) -> Vec<RegisterOperation> {
    let mut operations = Vec::new();
    let mut state = 0;
    let mut free_at = [0_u64; 4];
    for _ in 0..1 + numbers.below(max_operations) {
        let client = numbers.below(free_at.len());
        let called = free_at[client] + numbers.below(4) as u64;
        let returned = called + 1 + numbers.below(9) as u64;
        free_at[client] = returned + 1;
        let value = |numbers: &mut RandomSource| numbers.below(3) as u64;
        let input = match numbers.below(3) {
            0 => RegisterRequest::Read,
            1 => RegisterRequest::Write(value(numbers)),
            _ => RegisterRequest::Swap(value(numbers), value(numbers)),
        };
        let correct = execute(state, input);
        state = correct.0;
        let output = if numbers.below(4) == 0 {
            numbers.below(3) as u64
        } else {
            correct.1
        };
        let time = |at: u64| Duration::from_millis(at);
        let has_returned = all_return || numbers.below(5) > 0;
        let returned = has_returned.then(|| (output, time(returned)));
        operations.push(Operation {
            client: client as u64,
            input,
            called: time(called),
            returned,
        });
    }
    operations
}

/// Returns `true` if the `remaining` operations can be linearized from `state`. Tries every order by brute force.
fn is_linearizable_by_brute_force(
    history: &[RegisterOperation],
    remaining: &[usize],
    state: u64,
) -> bool {
    if remaining.iter().all(|n| history[*n].returned.is_none()) {
        return true;
    }
    remaining.iter().any(|n| {
        let comes_later = |other: &usize| {
            history[*other]
                .returned
                .as_ref()
                .is_some_and(|(_, returned)| *returned < history[*n].called)
        };
        let rest: Vec<usize> = remaining
            .iter()
            .copied()
            .filter(|other| other != n)
            .collect();
        let output = history[*n].returned.as_ref().map(|(output, _)| output);
        let next = Register.apply(&state, &history[*n].input, output);
        !remaining.iter().any(comes_later)
            && next.is_some_and(|state| is_linearizable_by_brute_force(history, &rest, state))
    })
}

/// Asserts that `order` is a linearization: it respects real-time order, produces the recorded outputs, and contains
/// every operation that returned.
fn assert_linearization(history: &[RegisterOperation], order: &[usize]) {
    let mut state = 0;
    for (position, n) in order.iter().enumerate() {
        let operation = &history[*n];
        let output = operation.returned.as_ref().map(|(output, _)| output);
        state = Register
            .apply(&state, &operation.input, output)
            .expect("the order produces the recorded output");
        for later in &order[position + 1..] {
            let returned = history[*later].returned.as_ref();
            assert!(
                returned.is_none_or(|(_, at)| *at >= operation.called),
                "operation {later} returned before {n} was called"
            );
        }
    }
    for (n, operation) in history.iter().enumerate() {
        assert!(
            operation.returned.is_none() || order.contains(&n),
            "operation {n} is missing from the order"
        );
    }
}

#[test]
fn small_histories_match_brute_force() {
    let mut numbers = RandomSource::new(1);
    let mut linearizable = 0;
    for round in 0..4_000 {
        let history = history(&mut numbers, 7, false);
        let expected =
            is_linearizable_by_brute_force(&history, &(0..history.len()).collect::<Vec<_>>(), 0);
        match linearize(&Register, &history, MINUTE) {
            Verdict::Linearizable(order) => {
                assert!(expected, "round {round}: {history:?}");
                assert_linearization(&history, &order);
                linearizable += 1;
            }
            Verdict::NotLinearizable(_) => assert!(!expected, "round {round}: {history:?}"),
            Verdict::Unknown => panic!("the checker timed out"),
        }
    }
    assert!(
        (1_000..3_000).contains(&linearizable),
        "{linearizable} of 4,000 are linearizable"
    );
}

#[test]
fn verdicts_match_todc_utils() {
    let mut numbers = RandomSource::new(2);
    let mut counts = [0; 2];
    for round in 0..2_000 {
        let history = history(&mut numbers, 40, true);
        let is_linearizable = match linearize(&Register, &history, MINUTE) {
            Verdict::Linearizable(_) => true,
            Verdict::NotLinearizable(_) => false,
            Verdict::Unknown => panic!("the checker timed out"),
        };
        let mut events = Vec::new();
        for (n, operation) in history.iter().enumerate() {
            let (output, returned) = operation.returned.expect("every operation returns");
            // At equal times, calls sort before returns.
            events.push((
                operation.called,
                false,
                n,
                Action::Call((operation.input, None)),
            ));
            events.push((
                returned,
                true,
                n,
                Action::Response((operation.input, Some(output))),
            ));
        }
        events.sort_by_key(|(at, returns, n, _)| (*at, *returns, *n));
        let client = |n: usize| history[n].client as usize;
        let todc_history = History::from_actions(
            events
                .into_iter()
                .map(|(_, _, n, action)| (client(n), action))
                .collect(),
        );
        assert_eq!(
            is_linearizable,
            WGLChecker::<TodcRegister>::is_linearizable(todc_history),
            "round {round}: {history:?}"
        );
        counts[usize::from(is_linearizable)] += 1;
    }
    assert!(counts.iter().all(|count| *count > 100), "{counts:?}");
}

#[test]
fn a_non_linearizable_history_is_explained() {
    let time = Duration::from_millis;
    let operation = |client, input, called, output, returned| Operation {
        client,
        input,
        called: time(called),
        returned: Some((output, time(returned))),
    };
    let history = [
        operation(1, RegisterRequest::Write(1), 0, 0, 10),
        operation(2, RegisterRequest::Read, 20, 1, 30),
        operation(3, RegisterRequest::Read, 40, 0, 50),
        operation(4, RegisterRequest::Read, 60, 1, 70),
    ];
    let verdict = linearize(&Register, &history, MINUTE);
    assert_eq!(verdict, Verdict::NotLinearizable(vec![0, 1]));
    let explanation = Explained(&history, &verdict).to_string();
    let expected = "\
not linearizable: the 4 operations have no valid order
the longest valid prefix has length 2 and ends with:
  client 1: Write(1), called at 0ns, returned 0 at 10ms
  client 2: Read, called at 20ms, returned 1 at 30ms
one of these operations had to come next:
  client 3: Read, called at 40ms, returned 0 at 50ms
";
    assert_eq!(explanation, expected);
}

/// Returns the source of Porcupine's tests, which contains the expected verdicts, and the directory of its histories.
fn porcupine() -> (String, PathBuf) {
    let checkout = mpcal_tests::required_path("PORCUPINE_CHECKOUT");
    let expected = fs::read_to_string(checkout.join("porcupine_test.go"))
        .expect("Porcupine's tests can be read");
    (expected, checkout.join("test_data"))
}

/// The register of Jepsen's etcd tests. It initially holds `nil`, which is represented as -1.
struct JepsenRegister;

impl Object for JepsenRegister {
    type State = i64;
    type Input = (String, Vec<i64>);
    type Output = Result<i64, ()>;

    fn initial(&self) -> i64 {
        -1
    }

    fn apply(
        &self,
        state: &i64,
        (function, values): &Self::Input,
        output: Option<&Self::Output>,
    ) -> Option<i64> {
        let (next, answer) = match (function.as_str(), values.as_slice()) {
            ("read", _) => (*state, Ok(*state)),
            ("write", [value]) => (*value, Ok(*value)),
            ("cas", [from, to]) if from == state => (*to, Ok(0)),
            _ => (*state, Err(())),
        };
        output
            .is_none_or(|output| *output == answer)
            .then_some(next)
    }
}

/// An operation on a `JepsenRegister`, with its output.
type JepsenOperation = Operation<(String, Vec<i64>), Result<i64, ()>>;

/// Parses a Jepsen log into a history. Line numbers serve as timestamps.
fn jepsen(text: &str) -> Vec<JepsenOperation> {
    let mut operations = Vec::new();
    let mut open = BTreeMap::new();
    for (at, line) in (0..).map(Duration::from_nanos).zip(text.lines()) {
        let Some(event) = line.split(" - ").nth(1) else {
            continue;
        };
        let [client, kind, function, value] = event.split('\t').collect::<Vec<_>>()[..] else {
            continue;
        };
        let client: u64 = client.trim().parse().expect("clients are numbers");
        let number = |text: &str| text.parse().unwrap_or(-1);
        let values = value
            .trim_matches(['[', ']'])
            .split(' ')
            .map(number)
            .collect::<Vec<i64>>();
        let function = function.trim_start_matches(':');
        match (kind, value) {
            (":invoke", _) => {
                open.insert(client, operations.len());
                operations.push(Operation {
                    client,
                    input: (function.to_owned(), values),
                    called: at,
                    returned: None,
                });
            }
            (_, ":timed-out") => {}
            (":ok" | ":fail", _) => {
                let output = match (kind, function) {
                    (":fail", _) => Err(()),
                    (_, "cas") => Ok(0),
                    _ => Ok(values[0]),
                };
                operations[open[&client]].returned = Some((output, at));
            }
            _ => {}
        }
    }
    operations
}

#[test]
#[ignore = "needs PORCUPINE_CHECKOUT: cargo xtask corpus"]
fn jepsen_register_verdicts_match_porcupine() {
    let (expected, data) = porcupine();
    let start = Instant::now();
    let mut count = 0;
    let mut operations = 0;
    for test in expected.split("checkJepsen(t, ").skip(1) {
        let Some((number, expected_verdict)) = test
            .split(')')
            .next()
            .and_then(|test| test.split_once(", "))
        else {
            continue;
        };
        let Ok(number) = number.parse::<u32>() else {
            continue;
        };
        let text = fs::read_to_string(data.join(format!("jepsen/etcd_{number:03}.log")))
            .expect("the file can be read");
        let history = jepsen(&text);
        operations += history.len();
        let verdict = linearize(&JepsenRegister, &history, MINUTE);
        let agrees = matches!(verdict, Verdict::Linearizable(_)) == (expected_verdict == "true");
        assert!(
            agrees,
            "history {number}: expected {expected_verdict}: {}",
            Explained(&history, &verdict)
        );
        count += 1;
    }
    assert!(
        count > 90 && operations > 90 * 50,
        "{count} histories of {operations} operations"
    );
    println!("{count} histories in {:?}", start.elapsed());
}

/// A string that supports get, put and append: the value of one key in Porcupine's key-value histories.
struct Text;

impl Object for Text {
    type State = String;
    type Input = (String, String, String);
    type Output = String;

    fn initial(&self) -> String {
        String::new()
    }

    fn apply(
        &self,
        state: &String,
        (function, _, value): &Self::Input,
        output: Option<&String>,
    ) -> Option<String> {
        match function.as_str() {
            "get" => output
                .is_none_or(|output| output == state)
                .then(|| state.clone()),
            "put" => Some(value.clone()),
            _ => Some(format!("{state}{value}")),
        }
    }
}

/// Returns the value of `key` in a line of EDN, without quotes.
fn field<'t>(line: &'t str, key: &str) -> &'t str {
    let rest = line.split(&format!(":{key} ")).nth(1).unwrap_or_default();
    match rest.strip_prefix('"') {
        Some(text) => text.split('"').next().unwrap_or_default(),
        None => rest
            .split([',', '}'])
            .next()
            .unwrap_or_default()
            .trim_start_matches(':'),
    }
}

#[test]
#[ignore = "needs PORCUPINE_CHECKOUT: cargo xtask corpus"]
fn key_value_verdicts_match_porcupine() {
    let (expected, data) = porcupine();
    let start = Instant::now();
    let mut count = 0;
    for test in expected.split("checkKv(t, \"").skip(1) {
        let mut words = test.split(')').next().unwrap_or_default().split(", ");
        let (Some(name), Some(expected_verdict), Some("true")) =
            (words.next(), words.next(), words.next())
        else {
            continue;
        };
        let name = name.trim_end_matches('"');
        let text =
            fs::read_to_string(data.join(format!("kv/{name}.txt"))).expect("the file can be read");
        let mut history = Vec::new();
        let mut open = BTreeMap::new();
        for (at, line) in (0..).map(Duration::from_nanos).zip(text.lines()) {
            let client: u64 = field(line, "process").parse().expect("clients are numbers");
            if field(line, "type") == "invoke" {
                let [function, key, value] =
                    ["f", "key", "value"].map(|key| field(line, key).to_owned());
                open.insert(client, history.len());
                history.push(Operation {
                    client,
                    input: (function, key, value),
                    called: at,
                    returned: None,
                });
            } else {
                history[open[&client]].returned = Some((field(line, "value").to_owned(), at));
            }
        }
        let parts = partition(history, |(_, key, _)| key.clone());
        assert!(parts.len() > 1, "{name} has several keys");
        let verdicts = || {
            parts
                .values()
                .map(|part| linearize(&Text, part, Duration::from_secs(60)))
        };
        match expected_verdict {
            "true" => assert!(
                verdicts().all(|verdict| matches!(verdict, Verdict::Linearizable(_))),
                "{name}"
            ),
            _ => assert!(
                verdicts().any(|verdict| matches!(verdict, Verdict::NotLinearizable(_))),
                "{name}"
            ),
        }
        count += 1;
    }
    assert!(count >= 6, "{count} histories");
    println!("{count} histories in {:?}", start.elapsed());
}
