//! The division of a critical section into [methods](super::methods): which steps get a method, and under which name.
//!
//! A macro call always becomes a method call, with two exceptions. A macro with a `while` loop takes several steps, and
//! a short macro is clearer in place if an argument cannot be evaluated before the call. A branch gets a method only in
//! a long function.

use std::collections::HashSet;

use proc_macro2::TokenStream;
use quote::quote;

use super::Emitter;
use super::analysis::uses::{bound_of, is_mentioned};
use super::code::Scope;
use super::methods::Heading;
use super::names::snake;
use crate::ir::alpha_rename::free::bound_by;
use crate::ir::normal::{Block, End, Jump, Section, Step};
use crate::ir::regions::RegionId;
use crate::middle::plan::terms::node_count;
use crate::syntax::comments;
use crate::syntax::expand::MacroUse;

/// The estimated number of lines above which a function's branches become methods.
const LONG_FUNCTION: usize = 70;

/// The estimated number of lines from which a branch of an `either` gets a method even without a comment to name it.
const LONG_CHOICE: usize = 6;

/// The estimated number of lines from which a branch of an `if` gets a method.
const LONG_CONDITIONAL: usize = 20;

/// The maximum number of statements in a macro that is clearer in place than as a method for a single use.
const SHORT_MACRO: usize = 4;

/// The typical number of expression nodes on a generated line.
const NODES_PER_LINE: usize = 4;

/// The maximum number of words in the name of a method that is named after a comment.
const MAX_WORDS: usize = 6;

/// A part of a critical section that becomes a method.
#[derive(Clone)]
pub(super) struct Fragment {
    /// The code. Its terminator is a placeholder unless `has_end` is `true`.
    pub(super) block: Block,
    has_end: bool,
}

impl Fragment {
    fn new(steps: &[Step], end: Option<&End>) -> Self {
        let block = Block {
            steps: steps.to_vec(),
            end: end.cloned().unwrap_or(End::Goto(Jump::Done)),
        };
        Self {
            block,
            has_end: end.is_some(),
        }
    }

    pub(super) fn end(&self) -> Option<&End> {
        self.has_end.then_some(&self.block.end)
    }
}

/// The facts about the Rust function that is being generated.
#[derive(Default)]
pub(super) struct Function {
    pub(super) name: String,
    /// The estimated number of lines, if no branch becomes a method.
    pub(super) line_count: usize,
    /// `false` if the function is certain to call no method.
    pub(super) may_call: bool,
    /// `true` to repeat the model's comments between the statements.
    pub(super) has_comments: bool,
    /// The Rust names that quantifiers and other expressions bind. They would shadow a local of the same name.
    pub(super) binders: HashSet<String>,
}

/// The position of a branch in its statement.
#[derive(Clone, Copy)]
pub(super) enum Branch {
    /// The branch of an `either` with this index.
    Either(usize),
    Then,
    Else,
}

/// A generated call of a macro's method.
pub(super) struct MacroCall {
    pub(super) tokens: TokenStream,
    /// The number of steps that the call replaces.
    pub(super) step_count: usize,
    /// `true` if the call also replaces the terminator after the steps.
    pub(super) has_end: bool,
}

impl Emitter<'_> {
    /// Analyzes the function `name`, whose code is `block`.
    pub(super) fn function_facts(&self, name: &str, block: &Block, scope: &Scope) -> Function {
        let line_count = self.line_count(&block.steps, Some(&block.end), scope);
        let regions = &self.model.regions;
        let mut binders = HashSet::new();
        let mut may_call = line_count > LONG_FUNCTION;
        block.each_step(&mut |step| {
            may_call |= self.call_around(regions.of_step(step), scope).is_some()
        });
        block.each(&mut |block| {
            may_call |= self
                .call_around(regions.of_end(&block.end), scope)
                .is_some()
        });
        block.each_expr(&mut |e| {
            e.each(&mut |e| {
                binders.extend(
                    bound_by(e)
                        .into_iter()
                        .map(|b| self.names.value(&self.model.bound(b).name)),
                );
            });
        });
        Function {
            name: name.to_owned(),
            line_count,
            may_call,
            has_comments: false,
            binders,
        }
    }

    /// Returns the macro calls that contain the `while` loop of `section`, and so cannot become methods.
    pub(super) fn calls_around_loop(&self, section: &Section) -> Vec<RegionId> {
        let region = self
            .model
            .regions
            .of_end(&section.block.end)
            .filter(|_| section.is_loop);
        region
            .into_iter()
            .flat_map(|region| self.model.regions.calls(region))
            .map(|(id, _)| id)
            .collect()
    }

    /// Returns the outermost macro call around `region` that the code in `scope` is not already inside.
    fn call_around(
        &self,
        region: Option<RegionId>,
        scope: &Scope,
    ) -> Option<(RegionId, &MacroUse)> {
        self.model
            .regions
            .calls(region?)
            .into_iter()
            .find(|(id, _)| !scope.entered.contains(id))
    }

    /// Estimates the number of lines that `steps` and `end` take, if each macro is a method.
    fn line_count(&self, steps: &[Step], end: Option<&End>, scope: &Scope) -> usize {
        let regions = &self.model.regions;
        let mut last_call = None;
        let mut of_call = |region| {
            let (id, _) = self.call_around(region, scope)?;
            let span = regions.get(id).span;
            let is_new = last_call.replace(id) != Some(id);
            Some(if is_new {
                1 + self.source.slice(span).split_whitespace().count() / NODES_PER_LINE
            } else {
                0
            })
        };
        let mut count = 0;
        for step in steps {
            count += of_call(regions.of_step(step)).unwrap_or_else(|| {
                let mut nodes = 0;
                step.each_expr(&mut |e| nodes += node_count(e));
                let inner = step
                    .inner()
                    .into_iter()
                    .map(|inner| 1 + self.line_count(inner, None, scope));
                1 + nodes / NODES_PER_LINE + inner.sum::<usize>()
            });
        }
        let Some(end) = end else { return count };
        let of_end = of_call(regions.of_end(end)).unwrap_or_else(|| {
            let mut nodes = 0;
            end.each_expr(&mut |e| nodes += node_count(e));
            let inner = end
                .blocks()
                .into_iter()
                .map(|b| 1 + self.line_count(&b.steps, Some(&b.end), scope));
            1 + nodes / NODES_PER_LINE + inner.sum::<usize>()
        });
        count + of_end
    }

    /// Generates a call for the macro that starts at the first of `steps`, or at `end` if there are no steps.
    ///
    /// Returns `None` if no macro starts there, or if its code is to be generated in place.
    pub(super) fn macro_call(
        &self,
        steps: &[Step],
        end: Option<&End>,
        scope: &mut Scope,
    ) -> Option<MacroCall> {
        let regions = &self.model.regions;
        let first = steps
            .first()
            .map_or_else(|| regions.of_end(end?), |step| regions.of_step(step));
        while let Some((id, call)) = self
            .call_around(first, scope)
            .filter(|_| scope.function.may_call)
        {
            scope.entered.push(id);
            let is_inside = |region: RegionId| regions.ancestors(region).any(|around| around == id);
            // A step that the compiler has inserted has no region.
            let known = steps
                .iter()
                .enumerate()
                .filter_map(|(n, step)| Some((n, regions.of_step(step)?)));
            let last = known.take_while(|(_, region)| is_inside(*region)).last();
            let has_end = end
                .and_then(|end| regions.of_end(end))
                .is_some_and(is_inside);
            let step_count = if has_end {
                steps.len()
            } else {
                last.map_or(0, |(n, _)| n + 1)
            };
            let (region_steps, rest) = steps.split_at(step_count);
            if !has_end
                && region_steps
                    .iter()
                    .filter_map(bound_of)
                    .any(|bound| is_mentioned(bound, rest, end))
            {
                continue;
            }
            if let Some(tokens) = self.call_of(
                id,
                call,
                &Fragment::new(region_steps, end.filter(|_| has_end)),
                scope,
            ) {
                return Some(MacroCall {
                    tokens,
                    step_count,
                    has_end,
                });
            }
        }
        None
    }

    /// Generates the method for the macro call `id`, whose expansion is `body`, and returns the call of that method.
    fn call_of(
        &self,
        id: RegionId,
        call: &MacroUse,
        body: &Fragment,
        scope: &mut Scope,
    ) -> Option<TokenStream> {
        let members = scope.members.clone()?;
        let parameters: Vec<&str> = call.arguments.iter().map(|(name, _)| &**name).collect();
        let signature = format!("Macro `{}({})`", call.name, parameters.join(", "));
        let span = call.declaration;
        let doc = self.documented(self.origin(&signature, call.declaration), call.declaration);
        let heading = Heading {
            name: snake(&call.name),
            doc,
            span,
            is_macro: true,
            region: Some(id),
        };
        let mut statement_count = 0;
        body.block.each_step(&mut |step| {
            statement_count += usize::from(!matches!(step, Step::Read { .. }))
        });
        // The second attempt passes only names, which cannot change how the body is generated.
        // A failure is remembered, because each enclosing macro would otherwise double the number of attempts.
        let failed_count = usize::from(members.borrow().names_only.contains(&id));
        for passes_expressions in [true, false].into_iter().skip(failed_count) {
            let mut inner = scope.clone();
            let mut body = body.clone();
            let passed = self.macro_arguments(call, &mut body, passes_expressions, &mut inner);
            if passed.keeps_expression && statement_count <= SHORT_MACRO {
                return None;
            }
            let method_count = members.borrow().methods.len();
            let (tokens, report) =
                self.attempt(|| self.method_call(&heading, &body, &passed.arguments, &inner));
            let is_worse = report.converts_argument || !report.problems.is_empty();
            if is_worse
                && passed
                    .arguments
                    .iter()
                    .any(|argument| argument.subject.is_none())
            {
                members.borrow_mut().names_only.insert(id);
                members.borrow_mut().truncate(method_count);
                continue;
            }
            self.keep(report);
            let comments = self.comments_up_to(Some(id), !passed.is_complete, scope);
            let reads = passed.reads;
            return Some(quote!(#comments #reads #tokens));
        }
        None
    }

    /// Generates a branch of a long function as a call of a new method. Returns `None` if the branch stays in place.
    pub(super) fn branch_call(
        &self,
        branch: Branch,
        (steps, end): (&[Step], Option<&End>),
        variant: Option<String>,
        scope: &Scope,
    ) -> Option<TokenStream> {
        let regions = &self.model.regions;
        let function = &scope.function;
        if function.line_count <= LONG_FUNCTION || !function.may_call {
            return None;
        }
        let line_count = self.line_count(steps, end, scope);
        let first = steps
            .iter()
            .find_map(|step| regions.of_step(step))
            .or_else(|| regions.of_end(end?))?;
        let (region, span, comment, name) = match branch {
            Branch::Either(n) => {
                let region = regions.branch(steps, end)?;
                let span = regions.get(region).span;
                let comment = comments::of_branch(self.source, span);
                if line_count < LONG_CHOICE && (comment.is_empty() || line_count < 2) {
                    return None;
                }
                let name = name_from(&comment)
                    .unwrap_or_else(|| format!("{}_branch_{}", function.name, n + 1));
                (Some(region), span, comment, name)
            }
            Branch::Then | Branch::Else => {
                // A method for nearly the whole function, or for the rest of an `else if` chain, would be as long.
                let is_most = line_count * 4 > function.line_count * 3;
                if line_count < LONG_CONDITIONAL
                    || is_most
                    || matches!(branch, Branch::Else) && is_if(steps, end)
                {
                    return None;
                }
                let outermost = self.regions_up_to(first, scope).first().copied();
                let span = regions.get(outermost.unwrap_or(first)).span;
                let word = if matches!(branch, Branch::Then) {
                    "then"
                } else {
                    "else"
                };
                let name = variant.map(|variant| format!("{}_{}", function.name, snake(&variant)));
                let name = name.or_else(|| name_from(&comments::above(self.source, span)));
                (
                    scope.region,
                    span,
                    Vec::new(),
                    name.unwrap_or_else(|| format!("{}_{word}", function.name)),
                )
            }
        };
        let doc = super::docs::doc_comment(
            &comment,
            &self.origin(&format!("A branch of `{}`", function.name), span),
        );
        let heading = Heading {
            name,
            doc,
            span,
            is_macro: false,
            region,
        };
        Some(self.method_call(&heading, &Fragment::new(steps, end), &[], scope))
    }
}

/// Returns `true` if `steps` and `end` are a single `if` statement, with the reads that its condition needs.
fn is_if(steps: &[Step], end: Option<&End>) -> bool {
    let mut others = steps
        .iter()
        .filter(|step| !matches!(step, Step::Read { .. }));
    matches!(
        (others.next(), others.next(), end),
        (Some(Step::If(..)), None, _) | (None, _, Some(End::If(..)))
    )
}

/// Returns a method name made of the first clause of `comment`, or `None` if that clause is not made of plain words.
fn name_from(comment: &[String]) -> Option<String> {
    const LINKS: [&str; 16] = [
        "and", "as", "at", "by", "for", "from", "if", "in", "is", "of", "on", "or", "that", "to",
        "when", "with",
    ];
    let text = comment
        .join(" ")
        .replace("'s ", " ")
        .replace(['`', '\''], "");
    let clause = text.split(['.', ',', ':', ';', '(']).next()?;
    if !clause
        .chars()
        .all(|c| c.is_ascii_alphanumeric() || matches!(c, ' ' | '-' | '_'))
    {
        return None;
    }
    let is_article = |word: &&str| matches!(&*word.to_lowercase(), "a" | "an" | "the");
    let mut words: Vec<&str> = clause
        .split_whitespace()
        .filter(|word| !is_article(word))
        .collect();
    if words.len() >= MAX_WORDS {
        let link = words
            .iter()
            .take(MAX_WORDS + 1)
            .rposition(|word| LINKS.contains(word));
        words.truncate(link.filter(|at| *at > 1).unwrap_or(MAX_WORDS));
    }
    words
        .first()?
        .starts_with(char::is_alphabetic)
        .then(|| snake(&words.join(" ")))
}

#[cfg(test)]
mod tests {
    use super::name_from;

    #[test]
    fn a_branch_is_named_after_the_first_clause_of_its_comment() {
        let name = |text: &str| name_from(&[text.to_owned()]);
        assert_eq!(
            name("Send a heartbeat. It is empty.").unwrap(),
            "send_heartbeat"
        );
        assert_eq!(
            name("Handle one message from another server").unwrap(),
            "handle_one_message"
        );
        assert_eq!(
            name("Persist the leader's `fresh` entries, in order").unwrap(),
            "persist_leader_fresh_entries"
        );
        assert_eq!(
            [name("x[1] := 2"), name("1."), name("")],
            [None, None, None]
        );
    }
}
