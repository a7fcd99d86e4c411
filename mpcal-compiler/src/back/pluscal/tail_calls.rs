//! A workaround for tail calls, after which `pcal.trans` does not restore the caller's parameters.
//!
//! In a procedure `P`, `call Q(…); return` pops the activation of `P`, but `pcal.trans` restores only the local
//! variables of `P`, not its parameters. An earlier activation of `P` on the stack would then resume with the wrong
//! parameters. Where such an activation can exist, the tail call becomes an ordinary call that returns to a new label
//! with its own `return`. All other tail calls are kept, so that tail recursion does not grow the stack.

use std::collections::HashSet;

use super::lower::LoweredProcedure;
use crate::base::fresh_name::fresh_name;
use crate::base::symbol::Symbol;
use crate::ir::normal::{Block, End, Jump, Section};

/// Works around a flaw in `pcal.trans`: after a tail call, it does not restore the parameters of the calling procedure.
/// Wherever an earlier activation of that procedure could see the wrong values, the tail call becomes an ordinary call
/// followed by a `return`.
///
/// Each call in `procedures` must identify its callee by an index into that slice.
pub(super) fn fix_parameter_restoration(procedures: &mut [LoweredProcedure]) {
    let affected: Vec<usize> = (0..procedures.len())
        .filter(|n| needs_return_label(procedures, *n))
        .collect();
    for n in affected {
        let procedure = &mut procedures[n];
        let label = fresh_label(&procedure.sections);
        let mut span = procedure.span;
        for section in &mut procedure.sections {
            if redirect_tail_calls(&mut section.block, n, &label) {
                span = section.span;
            }
        }
        procedure.sections.push(Section {
            label,
            modifier: None,
            // A counterexample attributes the new label to the section that makes the call.
            span,
            is_loop: false,
            inside: None,
            block: Block {
                steps: Vec::new(),
                end: End::Return,
            },
        });
    }
}

/// Returns `true` if the tail calls of the procedure with index `caller` must become ordinary calls.
///
/// `pcal.trans` does not restore a procedure's parameters when it tail-calls another procedure. This matters only if
/// the procedure has parameters, makes such a call, and can be on the call stack twice.
fn needs_return_label(procedures: &[LoweredProcedure], caller: usize) -> bool {
    let procedure = &procedures[caller];
    let non_tail_callees = calls(procedure)
        .into_iter()
        .filter(|(_, is_tail)| !is_tail)
        .map(|(callee, _)| callee);
    !procedure.parameters.is_empty()
        && calls(procedure)
            .into_iter()
            .any(|(callee, is_tail)| is_tail && callee != caller)
        && reaches(procedures, non_tail_callees.collect(), caller)
}

/// Returns `true` if `target` is reachable in the call graph from one of the procedures in `todo`.
fn reaches(procedures: &[LoweredProcedure], mut todo: Vec<usize>, target: usize) -> bool {
    let mut seen = HashSet::new();
    while let Some(n) = todo.pop() {
        if seen.insert(n) {
            todo.extend(calls(&procedures[n]).into_iter().map(|(callee, _)| callee));
        }
    }
    seen.contains(&target)
}

/// Returns the calls that a procedure makes, each as the callee's index and a flag that is `true` for a tail call.
fn calls(procedure: &LoweredProcedure) -> Vec<(usize, bool)> {
    let mut found = Vec::new();
    let mut visit = |b: &Block| {
        if let End::Call(callee, _, to) = &b.end {
            found.push((callee.index(), to.is_none()));
        }
    };
    procedure
        .sections
        .iter()
        .for_each(|s| s.block.each(&mut visit));
    found
}

/// Turns the tail calls in `block` into ordinary calls that return to `label`. Returns `true` if any call was changed.
///
/// `caller` is the index of the procedure that contains `block`. Its tail calls to itself are left unchanged.
fn redirect_tail_calls(block: &mut Block, caller: usize, label: &Symbol) -> bool {
    let mut found = false;
    block.each_mut(&mut |b| match &mut b.end {
        End::Call(callee, _, to @ None) if callee.index() != caller => {
            *to = Some(Jump::Label(*label));
            found = true;
        }
        _ => {}
    });
    found
}

fn fresh_label(sections: &[Section]) -> Symbol {
    Symbol::from(fresh_name("back", |n| {
        sections.iter().all(|s| *s.label != *n)
    }))
}
