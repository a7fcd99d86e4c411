//! A test runner with libtest's filters and its result line, which `cargo xtask test` reads.

use std::process::ExitCode;
use std::{env, panic, thread};

use parking_lot::Mutex;

/// The number of tests that run at once. A cluster of unoptimized nodes needs most of a core, and starves without it.
const THREAD_COUNT: u64 = 2;

type Test = (&'static str, fn());

/// Returns an array with the name and the function of each test.
macro_rules! tests {
    ($($module:ident::$name:ident,)*) => {
        [$((concat!(stringify!($module), "::", stringify!($name)), $module::$name as fn())),*]
    };
}
pub(crate) use tests;

/// Runs those of `tests` that the command line selects. On systems other than Linux, they count as ignored.
pub(crate) fn run(tests: &[Test]) -> ExitCode {
    let mut selected = select(tests);
    if has_flag("--list") {
        for (name, _) in selected {
            println!("{name}: test");
        }
        return ExitCode::SUCCESS;
    }

    let mut ignored_count = 0;
    if !cfg!(target_os = "linux") {
        ignored_count = selected.len();
        selected.clear();
    }

    println!("\nrunning {} tests", selected.len());
    let failed = failures(selected.iter().copied(), THREAD_COUNT, |(name, test)| {
        test();
        println!("test {name} ... ok");
    });
    for (name, _) in &failed {
        println!("test {name} ... FAILED");
    }

    let (verdict, code) = match failed[..] {
        [] => ("ok", ExitCode::SUCCESS),
        _ => ("FAILED", ExitCode::FAILURE),
    };
    println!(
        "\ntest result: {verdict}. {} passed; {} failed; {ignored_count} ignored\n",
        selected.len() - failed.len(),
        failed.len()
    );
    code
}

/// Runs `check` for all `cases` on `thread_count` threads, and returns the cases for which it has panicked.
pub(crate) fn failures<T: Copy + Send>(
    cases: impl Iterator<Item = T> + Send,
    thread_count: u64,
    check: impl Fn(T) + Sync,
) -> Vec<T> {
    let cases = Mutex::new(cases);
    let next = || cases.lock().next();
    let failed = Mutex::new(Vec::new());

    thread::scope(|scope| {
        for _ in 0..thread_count {
            scope.spawn(|| {
                while let Some(case) = next() {
                    if panic::catch_unwind(panic::AssertUnwindSafe(|| check(case))).is_err() {
                        failed.lock().push(case);
                    }
                }
            });
        }
    });
    failed.into_inner()
}

fn has_flag(flag: &str) -> bool {
    env::args().any(|argument| argument == flag)
}

fn select(tests: &[Test]) -> Vec<Test> {
    let mut filters = Vec::new();
    let mut skipped = Vec::new();
    let mut arguments = env::args().skip(1);
    while let Some(argument) = arguments.next() {
        match &*argument {
            "--ignored" => return Vec::new(),
            "--skip" => skipped.extend(arguments.next()),
            "--color" | "--format" | "--test-threads" => _ = arguments.next(),
            flag if flag.starts_with('-') => {
                skipped.extend(flag.strip_prefix("--skip=").map(str::to_owned));
            }
            _ => filters.push(argument),
        }
    }

    let is_exact = has_flag("--exact");
    let is_selected = |(name, _): &Test| {
        let matches =
            |filter: &String| *name == filter.as_str() || !is_exact && name.contains(filter);
        (filters.is_empty() || filters.iter().any(matches)) && !skipped.iter().any(matches)
    };
    tests.iter().copied().filter(is_selected).collect()
}
