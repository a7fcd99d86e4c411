//! The differential tests of `--reduce` on random models, [without](super::models) and [with](super::fair_models)
//! liveness.
//!
//! `SEED`, `REDUCTION_MODELS` and `REDUCTION_SECONDS` set the first seed, the number of models and the time limit.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs;

use mpcal_test_support::{Campaign, env_number};

use super::fair_models::FairModel;
use super::models::{Form, Model};
use super::report::{Checked, Report};
use crate::project::Project;

/// The number of states from which a model's behaviours are shortened.
const MAX_STATES: u64 = 3_000;

/// The number of models in CI. Fewer say too little about the generator.
const SAMPLE_SIZE: u64 = 30;

/// The number of states with each trail.
type Trails = BTreeMap<u64, usize>;

fn search(project: &Project, flags: &str) -> (Report, Trails) {
    let report = Report::of(project, &format!("{flags} --dump states.dump"));
    let dump = fs::read_to_string(project.path("states.dump")).unwrap_or_default();

    let mut trails = Trails::new();
    for trail in dump
        .lines()
        .filter_map(|line| line.strip_prefix(r"/\ trail = "))
    {
        *trails.entry(trail.parse().unwrap()).or_default() += 1;
    }
    (report, trails)
}

/// Compares the searches without a dump, and returns the reduced one.
fn compare_verdicts(model: &Model) -> Checked<Report> {
    let project = model.project();
    let reduced = Report::of(&project, &format!("--reduce {}", model.flags));
    reduced.check_against(&Report::of(&project, model.flags))?;
    Ok(reduced)
}

/// Checks that `--reduce` keeps the verdict and every trail. If `plants_violation`, it then forbids the rarest trail.
fn check(model: &mut Model, plants_violation: bool, campaign: &mut Campaign) -> Checked {
    let project = model.project();
    let (full, trails) = search(
        &project,
        &format!("{} --max-states {MAX_STATES}", model.flags),
    );
    if full.json.is_null() {
        return Err(format!("the model is invalid:\n{}", full.output));
    }
    if full.is_cut_short() {
        campaign.record("shortened");
        model.depth -= 1;
        return check(model, plants_violation, campaign);
    }

    let (mut reduced, reduced_trails) = search(&project, &format!("--reduce {}", model.flags));
    if reduced.json.is_null() && reduced.output.contains("another order") {
        // A search with a dump cannot start again.
        campaign.record("searched again without symmetry");
        reduced = compare_verdicts(model)?;
    } else {
        reduced.check_against(&full)?;
        if full.error().is_none() && !trails.keys().eq(reduced_trails.keys()) {
            return Err(format!(
                "the trails {trails:?} became {reduced_trails:?}:\n{}",
                reduced.output
            ));
        }
    }

    let is_smaller = reduced.state_count() < full.state_count();
    if plants_violation && full.error().is_none() {
        let rarest = trails
            .iter()
            .max_by_key(|(trail, count)| (trail.ilog2(), Reverse(**count)));
        model.forbidden = *rarest.ok_or("the dump has no trail")?.0;
        reduced = compare_verdicts(model)?;
        reduced.error().ok_or("a forbidden trail is allowed")?;
    }

    campaign.record(if reduced.error().is_some() {
        "violated"
    } else {
        "passed"
    });
    if is_smaller {
        campaign.record("reduced");
        for kind in reduced.kinds() {
            campaign.record(format!("reduced by {kind}"));
        }
        if reduced.error().is_some() {
            campaign.record("reduced and violated");
        }
    }
    Ok(())
}

fn campaign() -> Campaign {
    Campaign::new(
        env_number("SEED").unwrap_or(1),
        env_number("REDUCTION_MODELS").unwrap_or(SAMPLE_SIZE),
        env_number("REDUCTION_SECONDS").unwrap_or(u64::MAX),
    )
}

/// Asserts that all searches have agreed, and that each outcome has at least its share of the models.
#[track_caller]
fn expect_agreement(campaign: &Campaign, percentages: &[(&str, u64)]) {
    println!("{campaign}");
    assert_eq!(campaign.count("disagreed"), 0);

    // A flag without any effect would agree too.
    let total = campaign.count("passed") + campaign.count("violated");
    for (outcome, percent) in percentages {
        assert!(
            total < SAMPLE_SIZE || campaign.count(outcome) >= total * percent / 100,
            "too few models are {outcome}"
        );
    }
}

#[test]
fn a_generated_model_keeps_its_verdict_and_its_traces() {
    let mut campaign = campaign();
    for seed in campaign.seeds() {
        let mut model = Model::random(seed);
        let plants_violation = seed.is_multiple_of(3) || model.form == Form::Mpcal;
        if let Err(error) = check(&mut model, plants_violation, &mut campaign) {
            let project = model.project();
            let files =
                ["M.tla", "M.cfg"].map(|name| fs::read_to_string(project.path(name)).unwrap());
            println!(
                "seed {seed}: {}\n{}\n{error}",
                model.flags,
                files.join("\n")
            );
            campaign.record("disagreed");
        }
        if seed.is_multiple_of(100) {
            println!("at seed {seed}, {campaign}");
        }
    }
    expect_agreement(
        &campaign,
        &[
            ("passed", 20),
            ("reduced", 50),
            ("reduced and violated", 15),
            ("reduced by symmetry", 30),
            ("reduced by history", 15),
            ("reduced by dead", 2),
        ],
    );
}

/// Returns `model` with the first of its properties that has the wanted verdict, or else the last, and the full search.
fn choose_property(model: &FairModel, wants_violation: bool) -> (Project, Report) {
    let mut properties = model.properties.iter();
    loop {
        let project = model.project(properties.next().unwrap());
        let full = Report::of(&project, &model.flags);
        let is_deadlock = full.error().is_some() && !full.has_lasso();
        if full.has_lasso() == wants_violation || is_deadlock || properties.len() == 0 {
            return (project, full);
        }
    }
}

/// Checks that `--reduce` keeps the verdict of the `full` search, and that its counterexample is one.
fn check_liveness(
    model: &FairModel,
    project: &Project,
    full: &Report,
    campaign: &mut Campaign,
) -> Checked {
    if full.json.is_null() {
        return Err(format!("the model is invalid:\n{}", full.output));
    }
    let reduced = Report::of(project, &format!("--reduce {}", model.flags));
    reduced.check_against(full)?;
    if !model.is_mpcal {
        reduced.check_lasso(project)?;
    }

    campaign.record(full.error().map_or("passed", |_| "violated"));
    if reduced.state_count() < full.state_count() {
        campaign.record(match full.error() {
            None => "reduced and passed",
            Some(_) if reduced.json["back_to"].is_u64() => "reduced, with a cycle",
            Some(_) if reduced.has_lasso() => "reduced, with stuttering",
            Some(_) => "reduced, with a deadlock",
        });
        for kind in reduced.kinds() {
            campaign.record(format!("reduced by {kind}"));
        }
    }
    Ok(())
}

#[test]
fn a_generated_model_keeps_its_verdict_on_liveness() {
    let mut campaign = campaign();
    for seed in campaign.seeds() {
        let model = FairModel::random(seed);
        let (project, full) = choose_property(&model, seed % 2 == 1);
        if let Err(error) = check_liveness(&model, &project, &full, &mut campaign) {
            let text = fs::read_to_string(project.path("M.tla")).unwrap();
            println!("seed {seed}: {}\n{text}\n{error}", model.flags);
            campaign.record("disagreed");
        }
    }
    expect_agreement(
        &campaign,
        &[
            ("violated", 30),
            ("reduced and passed", 20),
            ("reduced, with a cycle", 10),
            ("reduced by symmetry", 50),
        ],
    );
}
