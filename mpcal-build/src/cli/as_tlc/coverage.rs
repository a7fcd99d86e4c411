//! The output of `-coverage`: for each action, the numbers of distinct and of all states that it has generated.

use mpcal_check::Specification;
use mpcal_compiler::{Sources, Span};

use super::messages::{Code, Printer, location, now};

/// Prints the coverage so far. `initial` has the numbers of distinct and of all initial states.
pub(super) fn print(out: &Printer, system: &Specification, sources: &Sources, initial: [u64; 2]) {
    let print_row = |code, name: &str, body, [distinct, generated]: [u64; 2]| {
        let name = name.rsplit('!').next().unwrap_or(name);
        let declared = location(sources, declaration(sources, name, body).unwrap_or(body));
        out.info(
            code,
            &format!("<{name} {declared}>: {distinct}:{generated}"),
        );
        out.info(
            Code::CoverageCount,
            &format!("  {}: {generated}", location(sources, body)),
        );
    };

    out.info(
        Code::CoverageStart,
        &format!("The coverage statistics at {}", now()),
    );
    if let Some((name, body)) = system.initial_predicate() {
        print_row(Code::CoverageInitial, name, body, initial);
    }

    let mut actions: Vec<_> = system.action_coverage().collect();
    actions.sort_by_key(|(_, body, _)| body.start);
    for (name, body, counts) in actions {
        print_row(Code::CoverageAction, name, body, counts);
    }
    out.info(Code::CoverageEnd, "End of statistics.");
}

/// Returns the left-hand side of the definition with this name and body, such as `Send(m)`.
fn declaration(sources: &Sources, name: &str, body: Span) -> Option<Span> {
    let file = sources.file(body);
    let before = &file.text[..file.range(body).start];

    before.rmatch_indices(name).find_map(|(start, _)| {
        let mut rest = &before[start + name.len()..];
        if rest.trim_start().starts_with('(') {
            rest = rest.split_once(')')?.1;
        }

        let is_defined = ["==", "≜"]
            .iter()
            .any(|sign| rest.trim_start().starts_with(sign));
        is_defined.then(|| file.span(start..before.len() - rest.len()))
    })
}
