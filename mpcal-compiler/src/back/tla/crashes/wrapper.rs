//! The text around the output of `pcal.trans` that adds crashes and the landings of effects to it.
//!
//! No PlusCal process can change the label of another, and TLA+ cannot redefine `Next`. The output of `pcal.trans`
//! therefore goes into a nested module. The outer module takes its actions, and defines `Next` and `Spec` with the
//! added actions, so a configuration needs no change.

use super::{Crashes, free_name};
use crate::back::pluscal::control_flow::pc_varies;
use crate::back::pluscal::lower::TargetLanguage;
use crate::back::tla::{AddedActions, Translator, definitions, with_default_constant};
use crate::base::diagnostic::Diagnostics;
use crate::base::source::{MappedText, Sources};
use crate::ir::trees::Trees;
use crate::syntax::File;
use crate::syntax::ast::Module;

/// Returns the text before and the text after the output of `pcal.trans`, or `None` if an error was reported.
pub(crate) fn wrapper(
    sources: &Sources,
    file: &File,
    modules: &[Module],
    Trees { model, normal }: &Trees,
    crashes: Option<&Crashes<'_>>,
    out: &mut Diagnostics,
) -> Option<[String; 2]> {
    let (lowered, scope) = crate::back::pluscal::prepare(
        sources,
        file,
        modules,
        model,
        normal,
        TargetLanguage::PlusCal,
        out,
    )?;
    let [module, instance] =
        ["PlusCalTranslation", "PlusCal"].map(|wanted| free_name(&lowered, &scope, wanted));

    let defined = definitions(sources, file);
    let mut translator = Translator::new(sources, &lowered, defined);

    // `pcal.trans` has its own rule for omitting a constant `pc`, and the instance needs every variable that it declares.
    translator.require_pc();
    let added = AddedActions::new(&translator, &scope, model, crashes, out);

    let mut text = translator.declarations();
    text.append(translator.initial());
    text.append(added.definitions);
    text.push_str(&format!("\n{instance} == INSTANCE {module}\n"));
    text.append(imported_actions(&translator, &instance));
    text.append(translator.next(added.steps));
    text.append(translator.specification(model.is_fair, added.fairness));

    let after = format!("====\n\n{}", with_default_constant(text).text);
    (!out.has_errors()).then(|| [format!("---- MODULE {module} ----\n"), after])
}

/// Defines each action of a label, a procedure or a process as that of `instance`.
fn imported_actions(translator: &Translator<'_>, instance: &str) -> MappedText {
    let lowered = translator.lowered;
    let procedures = lowered
        .procedures
        .iter()
        .map(|procedure| (procedure.name, &procedure.sections, None));
    let processes = lowered
        .processes
        .iter()
        .map(|process| (process.name, &process.sections, Some(process)));

    let mut text = MappedText::default();
    for (name, sections, process) in procedures.chain(processes) {
        let parameter = translator.context(process, None).parameter;
        for action in sections.iter().map(|section| section.label).chain([name]) {
            let body = if pc_varies(lowered) {
                format!("{instance}!{action}{parameter}")
            } else {
                format!("{instance}!{name}{parameter} /\\ UNCHANGED pc")
            };
            text.push_str(&format!("{action}{parameter} == {body}\n"));
        }
    }
    text
}
