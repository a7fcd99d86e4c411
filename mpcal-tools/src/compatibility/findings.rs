//! The explanation of each difference between two versions: its impact, its source location and its remedy.

use mpcal_compiler::base::source::Span;
use mpcal_compiler::ir::layout::{Field, Layout, LayoutKind};
use mpcal_compiler::ir::resolved::{Constant, Model};
use mpcal_compiler::ir::standard::Delivery;
use mpcal_schema::check_compatible;

use super::interface::{Item, Role};
use super::resolution::{Difference, DifferenceKind, Filler, Rules, differences};
use super::{Area, Finding, Impact, Version};

/// The remedy for stored data that does not convert.
const MIGRATE: &str = "convert the stored value with `Wal::migrate`";

/// The remedy for the entries of a replicated log that the new version must not read.
pub(super) const CATCH_UP: &str =
    "stop the clients, let every replica read every entry, and then stop all nodes for the upgrade";

/// The remedy for messages that do not convert.
const STOP_ALL: &str = "stop all nodes for the upgrade";

impl Finding {
    /// Creates a finding about the declaration of `item`.
    pub(super) fn new(item: &Item, version: Version, impact: Impact, message: String) -> Self {
        let Item {
            area, name, span, ..
        } = item;
        Self {
            area: *area,
            impact,
            subject: name.clone(),
            path: name.clone(),
            message,
            help: None,
            version,
            span: *span,
        }
    }

    pub(super) fn help(self, help: impl Into<String>) -> Self {
        Self {
            help: Some(help.into()),
            ..self
        }
    }

    /// Points the finding at `span` in `version`, if there is such a span.
    pub(super) fn at(self, version: Version, span: Option<Span>) -> Self {
        let Some(span) = span else { return self };
        Self {
            version,
            span,
            ..self
        }
    }
}

/// Explains why nodes would refuse each other because of their constants, whose values they compare by position.
pub(super) fn of_constants(
    old: &[(&Constant, Layout)],
    new: &[(&Constant, Layout)],
) -> Option<Finding> {
    let lacks =
        |all: &[(&Constant, Layout)], name| all.iter().all(|(constant, _)| constant.name != name);
    let (version, (constant, _), edit) = if new.len() > old.len() {
        (
            Version::New,
            new.iter().find(|(constant, _)| lacks(old, constant.name))?,
            "is new",
        )
    } else if new.len() < old.len() {
        (
            Version::Old,
            old.iter().find(|(constant, _)| lacks(new, constant.name))?,
            "is removed",
        )
    } else {
        let is_moved = |before: &Constant, after: &Constant| {
            before.name != after.name && !lacks(old, after.name)
        };
        let (before, after) = old
            .iter()
            .zip(new)
            .find(|(a, b)| a.1.hash != b.1.hash || is_moved(a.0, b.0))?;
        (
            Version::New,
            after,
            if is_moved(before.0, after.0) {
                "has moved"
            } else {
                "has another type"
            },
        )
    };
    let message = format!(
        "the constant `{}` {edit}, and nodes whose constants differ refuse each other",
        constant.name
    );
    let help = format!(
        "keep the constants as they are, or list the old `MODEL_HASH` as `compatible`, or {STOP_ALL}"
    );
    Some(of_handshake(&constant.name, message, version, constant.span).help(help))
}

/// Explains each constant whose value in the configuration has changed. That value is a generated node's default.
pub(super) fn of_defaults(
    old: &[(&Constant, Layout)],
    new: &[(&Constant, Layout)],
) -> Vec<Finding> {
    let differs = |after: &Constant| {
        old.iter()
            .any(|(before, _)| before.name == after.name && before.given != after.given)
    };
    let explain = |Constant { name, span, .. }: &Constant| {
        let message = format!(
            "the configuration gives `{name}` another value, and nodes whose constants differ refuse each other"
        );
        let finding = Finding {
            impact: Impact::Conditional,
            ..of_handshake(name, message, Version::New, *span)
        };
        finding.help(format!(
            "set it under `[constants]` in the cluster file, and pass `--ignore {name}`"
        ))
    };
    new.iter()
        .map(|(constant, _)| *constant)
        .filter(|constant| differs(constant))
        .map(explain)
        .collect()
}

/// Explains why nodes would refuse each other because the model, whose name is at `span`, is renamed.
pub(super) fn of_name(old: &Model, new: &Model, span: Span) -> Option<Finding> {
    let message = format!(
        "the model is renamed from `{}`, so its nodes do not accept those as another version",
        old.name
    );
    let help = "keep the name, or list the old `MODEL_HASH` as `compatible`";
    (old.name != new.name).then(|| of_handshake(&new.name, message, Version::New, span).help(help))
}

fn of_handshake(name: &str, message: String, version: Version, span: Span) -> Finding {
    let subject = name.to_owned();
    let path = name.to_owned();
    Finding {
        area: Area::Wire,
        impact: Impact::Breaking,
        subject,
        path,
        message,
        help: None,
        version,
        span,
    }
}

/// Explains an item that only the new version has.
pub(super) fn of_added(new: &Item) -> Finding {
    let message = match (new.area, new.role) {
        (Area::Wire, _) => format!(
            "`{}` is new, so only upgraded nodes receive its messages",
            new.name
        ),
        (Area::Storage, Role::Messages(_)) => format!(
            "`{}` is newly stored, and starts without messages",
            new.name
        ),
        (Area::Storage, Role::Alarms) => {
            format!("`{}` is newly stored, and starts disarmed", new.name)
        }
        (Area::Storage, Role::Variable | Role::Archetype) => format!(
            "`{}` is newly stored, and starts with its initial value",
            new.name
        ),
    };
    Finding::new(new, Version::New, Impact::Safe, message)
}

/// Explains an item that only the old version has. `added` are the items that only the version `model` has.
pub(super) fn of_removed(old: &Item, added: &[&Item], model: &Model) -> Finding {
    let name = &old.name;
    let short_name = old.name.rsplit('.').next().unwrap_or_default();
    let hashes = |item: &Item| {
        item.values
            .each_ref()
            .map(|layout| layout.as_ref().map(|layout| layout.hash))
    };
    let renamed = added
        .iter()
        .find(|new| (new.area, new.role) == (old.area, old.role) && hashes(new) == hashes(old));
    let remains = match old.role {
        Role::Archetype => model
            .archetypes
            .iter()
            .find(|new| *new.name == *short_name)
            .map(|new| new.span),
        Role::Messages(_) | Role::Variable | Role::Alarms => model
            .variables
            .iter()
            .find(|new| *new.name == *short_name)
            .map(|new| new.span),
    };
    let impact = if old.is_declared {
        Impact::Breaking
    } else {
        Impact::Conditional
    };
    let finding = |message| Finding::new(old, Version::Old, impact, message);
    let effect = match old.area {
        Area::Wire => "no upgraded node receives the messages that old nodes send through it",
        Area::Storage => "the new version never reads its stored value",
    };
    match (renamed, remains, old.area) {
        (Some(new), ..) => finding(format!(
            "`{name}` seems to be renamed to `{}`, so {effect}",
            new.name
        ))
        .help(if old.role == Role::Alarms {
            format!(
                "keep the name `{short_name}`, or pass `PROCESS(_).{short_name}` to `stored_as`, with the name of the process declaration"
            )
        } else {
            format!("keep the name `{name}`, by which the runtime finds the data")
        })
        .at(Version::New, Some(new.span)),
        (None, Some(span), Area::Storage) if old.is_declared || super::declares_storage(model) => {
            let remedy = match old.role {
                Role::Variable | Role::Archetype => "write `\\* @durable` above it",
                Role::Messages(_) => "map it with `DurableLink`",
                Role::Alarms => "map it with `Alarm`",
            };
            finding(format!("`{name}` is no longer durable, so {effect}"))
                .help(format!(
                    "{remedy}, or pass `--ignore {name}` if the value may be lost"
                ))
                .at(Version::New, Some(span))
        }
        (None, _, Area::Wire) => {
            finding(format!("`{name}` no longer carries messages, so {effect}")).help(format!(
                "keep reading it until no node sends to it, or pass `--ignore {name}` if none does"
            ))
        }
        (None, Some(span), Area::Storage) => finding(format!(
            "`{name}` is no longer a plain variable of a process, so {effect}"
        ))
        .help(format!(
            "pass `--ignore {name}` if the program does not store it"
        ))
        .at(Version::New, Some(span)),
        (None, None, Area::Storage) => finding(format!("`{name}` is removed, so {effect}")).help(
            format!("keep it under this name, or pass `--ignore {name}` if the value may be lost"),
        ),
    }
}

/// Explains the differences between the old and the new version of an item.
pub(super) fn of_pair(old: &Item, new: &Item) -> Vec<Finding> {
    let remedy = if old.log.is_some() {
        CATCH_UP
    } else if old.area == Area::Wire {
        STOP_ALL
    } else {
        MIGRATE
    };
    let breaking = |message| {
        vec![
            Finding::new(new, Version::New, Impact::Breaking, message)
                .help(format!("undo this edit, or {remedy}")),
        ]
    };
    let name = &new.name;
    if old.indices.len() != new.indices.len() {
        return breaking(format!(
            "`{name}` has {} `[_]` instead of {}",
            new.indices.len(),
            old.indices.len()
        ));
    }
    if old.is_declared && new.is_declared && old.is_divided != new.is_divided {
        let (before, after) = if old.is_divided {
            ("by entry", "as one value")
        } else {
            ("as one value", "by entry")
        };
        let message = format!(
            "`{name}` was stored {before} and is now stored {after}, so the node refuses to start"
        );
        let help = "undo the change of its indices: a variable is stored by entry only while all are fixed, like `self`";
        return vec![Finding::new(new, Version::New, Impact::Breaking, message).help(help)];
    }
    match (old.role, new.role) {
        (Role::Messages(Some(before)), Role::Messages(Some(after)))
            if before.delivery() != after.delivery() =>
        {
            let before = before.name();
            let after = after.name();
            return breaking(format!(
                "`{name}` changes from `{before}` to `{after}`, and nodes must agree on the delivery"
            ));
        }
        (Role::Messages(_), Role::Messages(_)) if old.log.is_some() == new.log.is_some() => {}
        (before, after) if before != after || old.log.is_some() != new.log.is_some() => {
            return breaking(format!("`{name}` is now another kind of resource"));
        }
        _ => {}
    }
    let entry = format!("{name}{}", "[_]".repeat(new.indices.len()));
    let filler = if matches!(new.role, Role::Messages(_)) {
        Filler::Nothing
    } else {
        Filler::Initial
    };
    let keys = old
        .indices
        .iter()
        .zip(&new.indices)
        .map(|both| (both, format!("{name}[key]"), Filler::Nothing));
    let mut values: Vec<_> = old
        .values
        .iter()
        .zip(&new.values)
        .filter_map(|(a, b)| a.as_ref().zip(b.as_ref()))
        .collect();
    if values.is_empty() {
        values.extend(old.values.iter().flatten().zip(new.values.iter().flatten()));
    }
    let mut found = Vec::new();
    for ((before, after), root, filler) in
        keys.chain(values.into_iter().map(|both| (both, entry.clone(), filler)))
    {
        let mut add = |finding: Finding, path: &str| {
            let finding = Finding {
                path: format!("{root}{path}"),
                ..finding
            };
            // Both directions of the wire meet the same edit, and may reach it through different variants.
            let is_same = |known: &Finding| {
                known.message == finding.message
                    && (known.path == finding.path || known.span == finding.span)
            };
            if !found.iter().any(is_same) {
                found.push(finding);
            }
        };
        if old.area == Area::Storage {
            for Difference { path, kind } in differences(before, after, filler, Rules::Storage) {
                let mut finding = stored(new, kind, &path);
                if new.log.is_some() {
                    finding.help = finding.help.map(|help| help.replace(MIGRATE, CATCH_UP));
                }
                add(finding, &path);
            }
            continue;
        }
        for (writer, reader, sender) in
            [(before, after, Version::Old), (after, before, Version::New)]
        {
            for Difference { path, kind } in
                differences(writer, reader, Filler::Nothing, Rules::Wire)
            {
                sent(new, kind, sender)
                    .into_iter()
                    .for_each(|finding| add(finding, &path));
            }
        }

        // The handshake can refuse types whose values all convert, such as a very large union.
        // It compares only the types of messages, not those of their indices.
        let is_explained = found
            .iter()
            .any(|finding| finding.impact == Impact::Breaking);
        if root == entry && !is_explained {
            found.extend(refused(new, &root, before, after));
        }
    }
    found
}

/// Explains why the handshake refuses two versions of the type at `root`, if it does.
fn refused(item: &Item, root: &str, before: &Layout, after: &Layout) -> Option<Finding> {
    let conflict = check_compatible(before, after).err()?;

    let message = format!("old and new nodes refuse each other: {}", conflict.problem);
    let mut finding = Finding::new(item, Version::New, Impact::Breaking, message);
    finding.path = format!("{root}{}", conflict.path);
    Some(finding.help(format!("undo this edit, or {STOP_ALL}")))
}

/// Explains a difference that the stored values of `item` meet at `path`.
fn stored(item: &Item, kind: DifferenceKind, path: &str) -> Finding {
    let finding = |impact, message| Finding::new(item, Version::New, impact, message);
    // The fields of an archetype's state, and of its stack frames, are variables.
    let is_frame = path.strip_prefix(".stack[_]").is_some_and(|rest| {
        rest.rsplit(')')
            .next()
            .is_some_and(|end| end.matches('.').count() == 1)
    });
    let is_variable =
        item.role == Role::Archetype && (is_frame || path.matches(['.', '[', '{']).count() == 1);
    let noun = if is_variable { "variable" } else { "field" };
    match kind {
        DifferenceKind::MissingField(field, filler) => {
            let name = field.name;
            let (impact, effect) = match filler {
                Filler::Default => (Impact::Safe, "gets its default"),
                Filler::Initial => (Impact::Safe, "gets its initial value"),
                Filler::MaybeInitial => (
                    Impact::Conditional,
                    "has no default, so only records that the initial value also has convert",
                ),
                Filler::Nothing if is_variable => (
                    Impact::Conditional,
                    "has no value in a call that is in progress",
                ),
                Filler::Nothing => (
                    Impact::Breaking,
                    "has no default, so no stored record converts",
                ),
            };
            let finding = finding(impact, format!("the new {noun} `{name}` {effect}"))
                .at(Version::New, field.span);
            match impact {
                Impact::Safe => finding,
                _ if is_variable => finding.help(format!(
                    "upgrade while no process is in the procedure, or {MIGRATE}"
                )),
                Impact::Conditional | Impact::Breaking => finding.help(default_help(&field)),
            }
        }
        DifferenceKind::UnknownField(Field { name, span, .. }) => finding(
            Impact::Breaking,
            format!(
                "the {noun} `{name}` is removed or renamed, and the runtime discards no stored data"
            ),
        )
        .help(format!("keep the {noun}, or {MIGRATE}"))
        .at(Version::Old, span),
        DifferenceKind::UnknownVariant(variant) => {
            let text = variant.text();
            let (message, keep) = match item.role == Role::Archetype && path.ends_with(".pc") {
                true => (
                    format!(
                        "the label {text} is removed, so a process that has stopped there cannot resume"
                    ),
                    "label",
                ),
                false => (
                    format!(
                        "{text} is no longer possible, so a stored value that contains it does not convert"
                    ),
                    "variant",
                ),
            };
            finding(Impact::Conditional, message)
                .help(format!("keep the {keep}, or {MIGRATE}"))
                .at(Version::Old, variant.span)
        }
        DifferenceKind::UnexpectedTag(tag) => finding(
            Impact::Safe,
            format!(
                "a stored {} is loaded, although the new version never writes it",
                tag.text()
            ),
        )
        .at(Version::Old, tag.span),
        DifferenceKind::Ambiguous(variant) => finding(
            Impact::Breaking,
            format!(
                "a stored {} lacks fields of several new variants",
                variant.text()
            ),
        )
        .help(format!(
            "keep a variant with exactly these fields, or {MIGRATE}"
        ))
        .at(Version::Old, variant.span),
        DifferenceKind::Merged(variant) => finding(
            Impact::Conditional,
            format!(
                "different elements or keys may become the same {}",
                variant.text()
            ),
        )
        .help(format!("keep the variants apart, or {MIGRATE}"))
        .at(Version::New, variant.span),
        DifferenceKind::Narrowed(from, to, span) => {
            let message = format!(
                "the type narrows from {} to {}, so some values do not convert",
                from.text(),
                to.text()
            );
            finding(Impact::Conditional, message)
                .help(format!(
                    "keep the old type with a `@type` annotation, or {MIGRATE}"
                ))
                .at(Version::New, span)
        }
        DifferenceKind::Changed(from, to, span) => finding(
            Impact::Breaking,
            format!("the type changes from {} to {}", from.text(), to.text()),
        )
        .help(format!("keep the old type, or {MIGRATE}"))
        .at(Version::New, span),
    }
}

/// Explains a difference that the messages of `item` meet if `sender` writes them and the other version reads them.
/// Returns `None` if the opposite direction explains it.
fn sent(item: &Item, kind: DifferenceKind, sender: Version) -> Option<Finding> {
    let finding = |impact, message| Finding::new(item, Version::New, impact, message);
    let receiver = if sender == Version::Old {
        Version::New
    } else {
        Version::Old
    };
    let age = |version| {
        if version == Version::Old {
            "old"
        } else {
            "new"
        }
    };
    let from = age(sender);
    let to = age(receiver);
    let is_lossy = matches!(item.role, Role::Messages(Some(link)) if link.delivery() == Some(Delivery::Relaxed));
    let waits = if item.log.is_some() {
        "stops each old replica until that is upgraded"
    } else {
        "waits until its receiver is upgraded, and so do the sender's later messages to that receiver"
    };
    let one_sided = |field: Field, owner| {
        let name = field.name;
        let finding = match (owner, field.has_default()) {
            (Version::New, true) => {
                let fate = if is_lossy { "is dropped until its receiver is upgraded" } else { waits };
                finding(
                    Impact::Safe,
                    format!(
                        "the new field `{name}` gets its default in messages from old nodes, and a message with another \
                         value {fate}"
                    ),
                )
            }
            (Version::Old, true) => finding(
                Impact::Conditional,
                format!(
                    "the field `{name}` is removed, so an upgraded node never receives a message in which it differs \
                     from its default"
                ),
            )
            .help(format!("keep the field until no running version gives `{name}` another value")),
            (Version::New, false) => finding(
                Impact::Breaking,
                format!("the new field `{name}` has no default, so old and new nodes cannot exchange this message"),
            )
            .help(default_help(&field)),
            (Version::Old, false) => finding(
                Impact::Breaking,
                format!("the field `{name}` is removed or renamed, and old nodes have no default for it"),
            )
            .help(format!(
                "keep the field, or first deploy the old version with `\\* @default: {name} = {};`",
                example(&field.layout)
            )),
        };
        finding.at(owner, field.span)
    };
    Some(match kind {
        DifferenceKind::MissingField(field, _) => one_sided(field, receiver),
        DifferenceKind::UnknownField(field) => one_sided(field, sender),
        DifferenceKind::UnexpectedTag(tag) => {
            let text = tag.text();
            let message = format!(
                "{to} nodes never write {text} here, but their type holds it, so they receive it at once"
            );
            finding(Impact::Safe, message).at(sender, tag.span)
        }
        DifferenceKind::UnknownVariant(variant) => {
            let text = variant.text();
            let finding = match (sender, is_lossy, item.is_declared) {
                (Version::New, true, _) => finding(
                    Impact::Safe,
                    format!("a message with the new variant {text} is dropped until its receiver is upgraded"),
                ),
                (Version::New, false, true) => {
                    finding(Impact::Safe, format!("a message with the new variant {text} {waits}"))
                }
                (Version::New, false, false) => finding(
                    Impact::Safe,
                    format!("a message with the new variant {text} {waits}; a lossy link drops it"),
                ),
                (Version::Old, true, _) => finding(
                    Impact::Safe,
                    format!("a message with the removed variant {text} is dropped if its receiver is upgraded"),
                ),
                (Version::Old, false, _) => finding(
                    Impact::Conditional,
                    format!("{text} is removed, so an upgraded node never receives a message that contains it"),
                )
                .help("keep the variant until no running version sends it"),
            };
            finding.at(sender, variant.span)
        }
        DifferenceKind::Ambiguous(variant) => finding(
            Impact::Breaking,
            format!(
                "{} from {from} nodes fits several variants of {to} nodes",
                variant.text()
            ),
        )
        .help(format!(
            "tell the variants apart with a field such as `kind`, or {STOP_ALL}"
        ))
        .at(sender, variant.span),
        DifferenceKind::Merged(variant) => finding(
            Impact::Conditional,
            format!(
                "different elements or keys may become the same {} on {to} nodes",
                variant.text()
            ),
        )
        .help(format!("keep the variants apart, or {STOP_ALL}"))
        .at(receiver, variant.span),
        DifferenceKind::Narrowed(wide, narrow, span) => {
            let wide = wide.text();
            let narrow = narrow.text();
            let finding = match sender {
                Version::New => finding(Impact::Safe, format!("the type widens from {narrow} to {wide}, and a value outside the old type counts as a new variant")),
                Version::Old => finding(Impact::Conditional, format!("the type narrows from {wide} to {narrow}, so upgraded nodes never receive some messages"))
                    .help(format!("keep the old type with a `@type` annotation, or {STOP_ALL}")),
            };
            finding.at(receiver, span)
        }
        DifferenceKind::Changed(..) if sender == Version::New => return None,
        DifferenceKind::Changed(old, new, span) => finding(
            Impact::Breaking,
            format!("the type changes from {} to {}", old.text(), new.text()),
        )
        .help(format!(
            "keep the old type and add a field with a default, or {STOP_ALL}"
        ))
        .at(Version::New, span),
    })
}

fn default_help(field: &Field) -> String {
    format!(
        "add a default to the model, such as `\\* @default: {} = {};`",
        field.name,
        example(&field.layout)
    )
}

/// Returns a literal of the given layout, or `...` if there is no obvious one.
fn example(layout: &Layout) -> String {
    match &*layout.kind {
        LayoutKind::Value | LayoutKind::Int => "0".to_owned(),
        LayoutKind::Bool => "FALSE".to_owned(),
        LayoutKind::Str => "\"\"".to_owned(),
        LayoutKind::Constant(_) => layout.text(),
        LayoutKind::Seq(_) | LayoutKind::Function(..) => "<<>>".to_owned(),
        LayoutKind::Set(_) => "{}".to_owned(),
        LayoutKind::OneOf(variants) => variants.first().map_or_else(|| "...".to_owned(), example),
        LayoutKind::Model
        | LayoutKind::Opaque(_)
        | LayoutKind::Tuple(_)
        | LayoutKind::Record(_) => "...".to_owned(),
    }
}
