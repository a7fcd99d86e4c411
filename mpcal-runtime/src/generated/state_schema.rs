//! The schema of an archetype's state: a record of `pc`, the variables and `stack`, in the order of the generated
//! struct.

use crate::value::{Schema, Seq, Value};

/// The variables of an archetype or procedure. Each entry holds the variable's name in the model, and the schema that
/// describes its type. The schema is `None` if the type does not provide one.
type Variables = Vec<(&'static str, Option<Schema>)>;

/// The description of a procedure's stack frame, as part of the schema of an archetype's local state.
///
/// A procedure may be called with different variables bound to its `ref` parameters. Each combination of variables has
/// its own `FrameSchema`.
pub struct FrameSchema {
    /// The name that identifies this stack frame. It consists of the procedure's name and the variable passed for each
    /// `ref` parameter. For example, `ask(link = network)` is the procedure `ask` with `network` passed for `link`.
    pub name: &'static str,
    /// The index of the procedure's first label in the list of all labels that the archetype can execute. Each
    /// procedure's labels are contiguous in that list, so they end at the next procedure's `first_label`.
    pub first_label: usize,
    /// The variables in the procedure's stack frame.
    pub variables: Variables,
}

/// Returns the schema that describes an archetype's local state: its current label, its variables and its procedure
/// stack.
///
/// `labels` lists the archetype's labels except `Done`. `frames` describes its procedures, and must be sorted by
/// `first_label`.
#[must_use]
pub fn state_schema(
    labels: &[&str],
    variables: Variables,
    frames: Vec<FrameSchema>,
) -> Option<Schema> {
    let constant = |text: &str| Schema::Constant(Value::Str(text.into()));
    // Different procedures may use the same label, so qualify their labels with the procedure's name.
    let qualified = |(index, label): (usize, &&str)| match frames
        .iter()
        .rfind(|frame| frame.first_label <= index)
    {
        Some(frame) => constant(&format!("{}.{label}", frame.name)),
        None => constant(label),
    };
    let pc = Schema::OneOf(
        labels
            .iter()
            .enumerate()
            .map(qualified)
            .chain([constant("Done")])
            .collect(),
    );
    let fields = |variables: Variables| -> Option<Vec<(String, Schema)>> {
        let all = [("pc", Some(pc.clone()))].into_iter().chain(variables);
        all.map(|(name, schema)| Some((name.to_owned(), schema?)))
            .collect()
    };
    let frame = |frame: FrameSchema| {
        let mut fields = fields(frame.variables)?;
        fields.push(("procedure".to_owned(), constant(frame.name)));
        Some(Schema::record(fields))
    };
    let mut state = fields(variables)?;
    if !frames.is_empty() {
        let frames = frames.into_iter().map(frame).collect::<Option<_>>()?;
        state.push((
            "stack".to_owned(),
            Schema::Seq(Box::new(Schema::OneOf(frames))),
        ));
    } else if state.iter().all(|(name, _)| name != "stack") {
        // A constant field takes no bytes, and lets a stored state be read after the model's last procedure is removed.
        state.push(("stack".to_owned(), Schema::Constant(Value::Seq(Seq::new()))));
    }
    Some(Schema::record(state))
}
