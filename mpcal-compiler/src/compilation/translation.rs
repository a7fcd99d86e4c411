//! The methods of [`Compilation`] that translate the MPCal block to PlusCal or TLA+ for model checking with TLC.

use std::collections::HashSet;

use super::{Compilation, on_stack};
use crate::back::pluscal::lower::TargetLanguage;
use crate::back::pluscal::{self, Translation};
use crate::base::diagnostic::{Code, Diagnostic, Diagnostics};
use crate::base::source::{MappedText, Source, Span};
use crate::front::imports::invariants;
use crate::front::imports::occurrences::Occurrences;
use crate::ir::origins::Origins;
use crate::ir::trees::Trees;
use crate::middle::infer::TypedModel;
use crate::middle::recorded::{self, TraceSpecification};
use crate::syntax::File;
use crate::syntax::ast::{Module, Statement, Unit};
use crate::syntax::header::{self, Dialect};
use crate::syntax::portability;
use crate::syntax::{region, verbatim};

impl Compilation {
    /// The comment that marks the output of [`separate_tla`](Self::separate_tla).
    pub const GENERATED: &str = region::GENERATED;

    /// Translates the model's MPCal block to a plain PlusCal algorithm, and returns the algorithm's text.
    #[must_use]
    pub fn pluscal(&self) -> Option<&str> {
        self.memoize(&self.translation, |out| self.translate(out))
            .ok()
            .map(String::as_str)
    }

    /// Returns the text of the model's file with an up-to-date PlusCal translation. The translation goes between the
    /// markers `BEGIN PLUSCAL TRANSLATION` and `END PLUSCAL TRANSLATION`.
    ///
    /// Reports an error if the model is a plain PlusCal algorithm already.
    #[must_use]
    pub fn rewritten(&self) -> Option<&str> {
        let find = |out: &mut Diagnostics| {
            if let Some(header) =
                header::find(self.sources.model()).filter(|h| h.dialect != Dialect::Mpcal)
            {
                let span = self.sources.model().span(header.range);
                out.push(
                    Diagnostic::error(Code::NoBlock, span, "there is no MPCal block to translate to PlusCal")
                        .because("this algorithm is plain PlusCal already")
                        .help("translate it to TLA+ with `mpcal-build tla`, or to MPCal with `mpcal-build convert`"),
                );
                return None;
            }
            let block = self.files()?.0.block.span;
            portability::warn_for_pcal_trans(self.sources.model(), block, self.pluscal()?, out);
            let text = region::replace_region(
                self.sources.model(),
                region::PLUSCAL,
                block,
                self.pluscal()?,
                out,
            )?;
            let text = region::without_wrapper(text);

            let (trees, crashes) = self.translated_trees(out)?;
            self.check_view(&trees.model, crashes.is_some(), out);
            if crashes.is_none() && !self.has_effects() {
                return Some(text);
            }
            let (file, modules) = self.files()?;
            let wrapper = crate::back::tla::wrapper(
                &self.sources,
                file,
                modules,
                &trees,
                crashes.as_ref(),
                out,
            )?;
            region::with_wrapper(text, &wrapper)
        };
        self.memoize(&self.rewritten, find).ok().map(String::as_str)
    }

    /// Returns the block translated directly to TLA+ definitions.
    ///
    /// They have the same states as the definitions that `pcal.trans` would generate from the PlusCal translation.
    #[must_use]
    pub fn tla(&self) -> Option<&str> {
        self.mapped_tla().map(|tla| tla.text.as_str())
    }

    fn mapped_tla(&self) -> Option<&MappedText> {
        let find = |out: &mut Diagnostics| {
            let (file, modules) = self.files()?;
            self.check_instants()?;
            portability::warn_module_name(self.sources.model(), &file.module, out);
            self.check_renamings();
            self.check_landings(out)?;

            let (trees, crashes) = self.in_scenario(self.trees_for_tla()?, out)?;
            self.check_view(&trees.model, crashes.is_some(), out);
            let language = if self.scenario.is_strict {
                TargetLanguage::StrictTla
            } else {
                TargetLanguage::Tla
            };
            let mut text = crate::back::tla::translate(
                &self.sources,
                file,
                modules,
                &trees,
                crashes.as_ref(),
                language,
                out,
            )?;

            if self.scenario.unbounded_except.is_some() {
                text.append(invariants::definitions(
                    &self.sources,
                    &file.block,
                    &self.normal()?.model,
                ));
            }
            Some(text)
        };
        self.memoize(&self.tla, find).ok()
    }

    /// Returns the text of the model's file with its TLA+ translation, [`tla`](Self::tla), inserted. The translation
    /// goes where the standard PlusCal translator, `pcal.trans`, would put its output.
    #[must_use]
    pub fn rewritten_tla(&self) -> Option<&str> {
        let find = |out: &mut Diagnostics| {
            let block = self.files()?.0.block.span;
            let checksum =
                crate::syntax::checksum_comment(self.sources.model()).unwrap_or_default();
            region::replace_region(
                self.sources.model(),
                region::TLA,
                block,
                &(checksum + self.tla()?),
                out,
            )
            .map(region::without_wrapper)
        };
        self.memoize(&self.rewritten_tla, find)
            .ok()
            .map(String::as_str)
    }

    /// Returns [`rewritten_tla`](Self::rewritten_tla) as a source that reports its positions in the terms of the
    /// model's file.
    pub fn translated_source(&self) -> Option<Source> {
        let original = self.sources.model();
        let source =
            Source::new(original.path.clone(), self.rewritten_tla()?).generated_from(original);
        let headers = &self.files()?.0.block.linkage.modules;
        let libraries: Vec<_> = headers
            .iter()
            .map(|header| self.sources.file(*header))
            .collect();

        Some(match region::find_region(&source, region::TLA) {
            Some(bytes) => source.with_source_map(original, &libraries, self.mapped_tla()?, bytes),
            None => source,
        })
    }

    /// Returns `true` if the caller has obtained a file with a new TLA+ translation, so that the old one is irrelevant.
    pub(super) fn tla_is_replaced(&self) -> bool {
        self.rewritten_tla
            .get()
            .is_some_and(|result| result.ok().is_some())
    }

    /// Returns a separate module named `module`, which extends the model's module and contains the [`tla`](Self::tla)
    /// translation.
    #[must_use]
    pub fn separate_tla(&self, module: &str) -> Option<String> {
        let definitions = self.tla()?;
        let model_name = self.files()?.0.module.name.as_ref()?.text;
        self.memoize(&self.separation_check, |out| self.check_separable(out))
            .ok()?;
        let tlc = if ["Assert(", "PrintT("]
            .iter()
            .any(|used| definitions.contains(used))
        {
            ", TLC"
        } else {
            ""
        };
        let head = format!("---- MODULE {module} ----\n{}", self.separate_mark());
        Some(format!(
            "{head}\nEXTENDS {model_name}{tlc}\n\n{definitions}\n====\n"
        ))
    }

    /// Looks among the loaded source files for this model's TLA+ translation, as generated earlier by
    /// [`separate_tla`](Self::separate_tla). Returns `None` if no such file was loaded.
    #[must_use]
    pub fn separate_file(&self) -> Option<&Source> {
        self.sources
            .files()
            .skip(1)
            .find(|file| crate::front::root::translation_mark(file) == Some(&self.separate_mark()))
    }

    fn separate_mark(&self) -> String {
        format!(
            "{} from {}.",
            Self::GENERATED,
            self.sources.model().file_name()
        )
    }

    /// Reports uses of the MPCal block's variables outside the block. Such uses are errors if the translation is
    /// written to a separate module, because the variables are then declared there and are not visible in the model's
    /// module.
    fn check_separable(&self, out: &mut Diagnostics) -> Option<()> {
        let block = self.parsed.ok()?.block.as_ref()?;
        let source = self.sources.model();
        let translation = region::find_region(source, region::TLA).map(|bytes| source.span(bytes));
        let is_written = |span: Span| translation.is_none_or(|it| it.to(span) != it);

        // Only a verbatim parse keeps the formulas of theorems.
        let mut units = verbatim::parse(source, &mut Diagnostics::default())
            .module
            .units;
        while let Some(unit) = units.pop() {
            let free = match unit {
                Unit::Module(nested) => {
                    units.extend(nested.units);
                    continue;
                }
                Unit::Statement(Statement {
                    body: Some(mut formula),
                    ..
                }) => Occurrences::of(&mut formula).free(),
                mut other => Occurrences::of(&mut other).free(),
            };
            for (name, span) in free {
                let is_variable = block.variables.iter().any(|it| it.name.text == name);
                if is_variable && block.span.end < span.start && is_written(span) {
                    out.push(
                        Diagnostic::error(Code::UnknownName, span, format!("`{name}` is not known here"))
                            .because("the variables of the block are declared in a separate module")
                            .help("define this in the block, in its `define`, or in a module that extends the one with the variables"),
                    );
                }
            }
        }
        Some(())
    }

    /// Returns a PlusCal translation that takes only the steps of a recorded run, for trace validation with TLC.
    ///
    /// # Errors
    /// Returns a message if the model has errors, has procedures or effects, has no archetype, or cannot be translated.
    pub fn trace_validation_model(&self) -> Result<TraceSpecification, String> {
        let (Some((file, modules)), Some(trees)) = (self.files(), self.normal()) else {
            return Err(self.report(false));
        };
        if self.has_effects() {
            return Err(
                "no log shows when the calls of an `Effect` land, so TLC cannot follow it; \
                        use `mpcal-build trace check`"
                    .to_owned(),
            );
        }
        let mut trees = trees.clone();
        let mut out = Diagnostics::default();
        let mapped = recorded::instrument(&mut trees)?;
        let text = on_stack(&self.options, || {
            let translation = self.translate_trees(file, modules, &trees, &mut out)?;
            let block = file.block.span;
            region::replace_region(
                self.sources.model(),
                region::PLUSCAL,
                block,
                &translation.text,
                &mut out,
            )
        });
        let text = text
            .filter(|_| !out.has_errors())
            .map(region::without_wrapper);
        text.map(|text| TraceSpecification { text, mapped })
            .ok_or_else(|| {
                "the model cannot be translated to PlusCal for trace validation".to_owned()
            })
    }

    /// Returns the source map from the labels and variables of the translation back to the model.
    #[must_use]
    pub fn origins(&self) -> Option<&Origins> {
        let find = |out: &mut Diagnostics| {
            let (file, modules) = self.files()?;
            let (trees, _) = self.translated_trees(out)?;
            let Trees { model, normal } = &*trees;
            pluscal::origins(&self.sources, file, modules, model, normal, out)
        };
        self.memoize(&self.origins, find).ok()
    }

    fn translate_trees(
        &self,
        file: &File,
        modules: &[Module],
        trees: &Trees,
        out: &mut Diagnostics,
    ) -> Option<Translation> {
        let translation =
            pluscal::translate(&self.sources, file, modules, trees, &HashSet::new(), out)?;
        if translation.compares_values {
            // Types are needed only if TLC has to compare values of variables. Type errors are irrelevant here.
            let infer = |trees| self.infer(trees, &mut Diagnostics::default());
            if let Some(TypedModel { model, types, .. }) =
                self.specialized_with_history().and_then(infer)
            {
                let variables = model.variables.iter().zip(&types.variables);
                let incomparable: HashSet<_> = variables
                    .filter(|(_, t)| !t.is_comparable(&types.records))
                    .map(|(v, _)| v.span)
                    .collect();
                if !incomparable.is_empty() {
                    // The first translation has already reported its diagnostics.
                    let out = &mut Diagnostics::default();
                    return pluscal::translate(
                        &self.sources,
                        file,
                        modules,
                        trees,
                        &incomparable,
                        out,
                    );
                }
            }
        }
        Some(translation)
    }

    fn translate(&self, out: &mut Diagnostics) -> Option<String> {
        let (file, modules) = self.files()?;
        self.check_instants()?;
        let (trees, _) = self.translated_trees(out)?;
        let translation = self.translate_trees(file, modules, &trees, out)?;
        portability::warn_module_name(self.sources.model(), &file.module, out);
        self.check_renamings();
        // Afterwards, no name has two meanings in the module.
        translation.check_names(out);
        // Afterwards, the text is valid plain PlusCal, unless an error was reported.
        if !out.has_errors() {
            pluscal::verify(
                &translation.text,
                &file.module,
                modules,
                file.block.name.span,
                out,
            );
        }
        Some(translation.text)
    }
}
