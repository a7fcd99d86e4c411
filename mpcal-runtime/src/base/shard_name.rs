//! The names of a shard's channels and stored values. They are part of the wire and log formats.

/// The start of such a name. A program that shards by hand may already store names that start with `shard-`.
const PREFIX: &str = "mpcal.shard-";

/// Returns the name that `name` has in `shard`.
pub(crate) fn qualify(shard: usize, name: &str) -> String {
    match shard {
        0 => name.to_owned(),
        _ => format!("{PREFIX}{shard}.{name}"),
    }
}

/// Returns the name that `name` has in shard 0, if it belongs to another shard.
pub(crate) fn unqualify(name: &str) -> Option<&str> {
    split(name).map(|(_, rest)| rest)
}

/// Returns the shard of `name`, and the name that it has in shard 0, if it belongs to another shard.
pub(crate) fn split(name: &str) -> Option<(usize, &str)> {
    let (shard, rest) = name.strip_prefix(PREFIX)?.split_once('.')?;
    Some((shard.parse().ok()?, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_programs_own_name_belongs_to_no_shard() {
        assert_eq!(unqualify(&qualify(3, "a.b")), Some("a.b"));
        assert_eq!(unqualify("shard-3.a"), None);
    }
}
