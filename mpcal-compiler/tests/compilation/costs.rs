//! Tests of the stated costs and of the warning `costly-step`.

use mpcal_compiler::{Compilation, Options, Source};

const MODEL: &str = include_str!("costs.tla");

#[test]
fn each_label_has_the_cost_and_the_warning_in_its_comment() {
    let source = Source::new("costs.tla", MODEL);
    let compilation = Compilation::new(source, &|_| None, Options::default());
    let costs = compilation.label_costs();
    let report = compilation.report(false);
    let warnings: Vec<_> = report
        .split("warning[costly-step]")
        .skip(1)
        .filter_map(|warning| warning.lines().nth(1))
        .collect();

    for (line, number) in MODEL.lines().zip(1..) {
        let location = format!("costs.tla:{number}:");
        let is_reported = warnings.iter().any(|warning| warning.contains(&location));
        assert_eq!(is_reported, line.ends_with('!'), "{line}\n{report}");

        if let Some((statement, comment)) = line.split_once(r"; \* ") {
            let label = format!(".{}", statement.trim().split(':').next().unwrap());
            let (.., cost) = costs
                .iter()
                .find(|(name, ..)| name.ends_with(&label))
                .unwrap();
            assert_eq!(cost, comment.trim_end_matches([' ', '!']), "{line}");
        }
    }
}
