//! The names of a shard's channels and stored values. They are part of the wire and log formats.

/// Returns the name that `name` has in `shard`.
pub(crate) fn qualify(shard: usize, name: &str) -> String {
    match shard {
        0 => name.to_owned(),
        _ => format!("shard-{shard}.{name}"),
    }
}

/// Returns the name that `name` has in shard 0, if it belongs to another shard.
pub(crate) fn unqualify(name: &str) -> Option<&str> {
    let (shard, rest) = name.strip_prefix("shard-")?.split_once('.')?;
    shard.parse::<usize>().is_ok().then_some(rest)
}
