//! Random commands, none of which may succeed if the checker refutes its configured instance.
//!
//! Most of a proof's risk is in the passes before the encoder. A case therefore has an MPCal model with standard macros,
//! a configuration with bounds and properties, and flags. In the templates, `«a¦b»` stands for `a` or `b`.

use std::time::Duration;

use mpcal_prove::{Options, Verdict};
use mpcal_test_support::RandomSource;

use crate::campaign::campaign;
use crate::harness::try_prove;
use crate::oracle::{Finding, Model, brief_options};

const MODEL: &str = include_str!("commands/model.txt");
const CONFIGURATION: &str = include_str!("commands/configuration.txt");
const CLAIMS: &str = "INVARIANTS «Inv¦Lemma Inv» «¦PROPERTY Safe»";
const LINKS: &str = "«ReliableLink¦DurableLink¦BoundedLink(1)¦BoundedLink(<<2>>[self])¦\
                     LossyLink(ref faults)¦ReorderingLink(ref faults)»";

fn expand(template: &str, numbers: &mut RandomSource) -> String {
    let parts = template.split(['«', '»']);
    parts
        .map(|part| numbers.one_of(&Vec::from_iter(part.split('¦'))))
        .collect()
}

struct Command {
    body: String,
    configuration: String,
    options: Options,
    /// The model whose configuration also says what the options do.
    checked: Model,
}

fn generate(seed: u64) -> Command {
    let numbers = &mut RandomSource::new(seed);
    let body = expand(MODEL, numbers).replace("LINK", &expand(LINKS, numbers));
    let mut entries = expand(CONFIGURATION, numbers);
    let mut claims = expand(CLAIMS, numbers);
    let configuration = format!("{entries}{claims}");

    let mut options = brief_options();
    options.assumes_no_failures = numbers.chance(20);
    options.suggest_time = numbers.chance(5).then_some(Duration::from_secs(3));
    if numbers.chance(15) && !entries.contains("@crashes") {
        options.has_crashes = true;
        entries.insert_str(0, "\\* @crashes: 1;\n");
    }
    if numbers.chance(15) {
        options.invariants = vec!["Lemma".to_owned()];
        claims = "INVARIANT Lemma".to_owned();
    }

    let pins = [
        ("Limit", true),
        ("Nat", entries.contains("Nat")),
        ("faults", body.contains("ref faults")),
        ("requests", body.contains("via Requests")),
        ("net", body.contains("via BoundedLink")),
    ];
    for (name, exists) in pins {
        if exists && numbers.chance(30) {
            options.pins.push(name.to_owned());
        }
    }

    let checked = Model::new(&body, &format!("{entries}{claims}"));
    Command {
        body,
        configuration,
        options,
        checked,
    }
}

#[test]
#[ignore = "needs z3: cargo xtask test --all"]
fn no_command_proves_what_the_checker_refutes() {
    let mut campaign = campaign(4, 500);
    for seed in campaign.seeds() {
        let Command {
            body,
            configuration,
            options,
            checked,
        } = generate(seed);
        let report = try_prove(&body, &configuration, &options)
            .unwrap_or_else(|error| panic!("an error with SEED={seed}: {error}\n{checked}"));
        let case = format!("SEED={seed}\n{checked}\n{options:?}\n{report}");

        // These are the names of suggested lemmas and of the macros' invariants.
        let mut foreign = report
            .lemmas
            .iter()
            .map(|(name, _)| name.as_str())
            .chain([" via "]);
        assert!(
            !foreign.any(|name| report.summary.contains(name)),
            "the model is blamed with {case}"
        );

        if report.verdict != Verdict::Proved {
            campaign.record(report.verdict.to_string());
            continue;
        }

        let has_caveat = report
            .diagnostics
            .first()
            .is_some_and(|first| first.message.contains("may not cover"));
        campaign.record(match checked.verify() {
            Finding::Nothing => "proved",
            Finding::Violation { .. } | Finding::Unusable if has_caveat => {
                "proved for other instances"
            }
            Finding::Violation { message, .. }
                if options.assumes_no_failures && !message.contains("violated") =>
            {
                "proved apart from a failure"
            }
            // The checker also calls a model with a false assumption unusable.
            finding @ (Finding::Violation { .. } | Finding::Unusable) => {
                panic!("a false proof, despite {finding:?}, with {case}")
            }
        });
    }

    println!("random commands {campaign}");
    assert!(campaign.total() > 0, "no case has run");
    assert!(
        campaign.count("proved") >= campaign.total() / 20,
        "too few commands succeed"
    );
}
