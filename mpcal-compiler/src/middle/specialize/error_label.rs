//! Insertion of a critical section for the implicit label `Error`, so that a procedure call can return to that label.
//!
//! ```text
//! call P(); goto Error;  ⇒  call P(); Error: goto Error;
//! ```
//!
//! A jump to `Error` fails at once, so it needs no section. A call that returns to `Error` must run its procedure
//! first, and does not fail if the procedure never returns. Its stack frame therefore needs a real label as the return
//! address. A call also returns to `Error` if it is the last statement of a procedure and no `return` follows.

use crate::base::symbol::Symbol;
use crate::ir::normal::{Block, End, Jump, Normal, Section};

/// Gives a real return address to each procedure call that returns to [`Jump::Error`]. The address is a new critical
/// section, labelled `Error`, that fails when it is executed.
pub(super) fn add_error_sections(normal: &mut Normal) {
    // The label is reserved, so no section of the model has it.
    let label = Symbol::from("Error");
    for body in normal.archetypes.iter_mut().chain(&mut normal.procedures) {
        let mut caller = None;
        for section in &mut body.sections {
            section.block.each_mut(&mut |block| {
                if let End::Call(_, _, Some(to @ Jump::Error)) = &mut block.end {
                    *to = Jump::Label(label);
                    caller.get_or_insert(section.span);
                }
            });
        }
        if let Some(span) = caller {
            let block = Block {
                steps: Vec::new(),
                end: End::Goto(Jump::Error),
            };
            body.sections.push(Section {
                label,
                modifier: None,
                span,
                is_loop: false,
                inside: None,
                block,
            });
        }
    }
}
