//! Batches: the records of one write, and their packing.
//!
//! A commit adds only its record's body to the log's buffer. The thread that writes the buffer adds the headers, and
//! *packs* each run of small records: they share one header, and their length-prefixed bodies form one LZ4 block. That
//! removes the names of resources and fields that they repeat, and the copies of a value that is both stored and sent.
//!
//! A crash tears a packed record as a whole. That loses no output, because one fsync covers the whole batch.

use super::entry::{framed_length, push_length, take_framed};
use super::record::{self, Positions, number};

/// The length in bytes of the longest body that is packed. A longer one has little to gain, and would delay the fsync.
const MAX_PACKED_BODY: usize = 2 << 10;

/// The length in bytes up to which bodies are packed together. Recovery unpacks a record once for each large resource that
/// it changes, so longer runs would slow down the restart of a node with many shards.
const MAX_RUN_LENGTH: usize = 4 << 10;

/// The greatest length in bytes of a packed record's bodies that the format allows. Lowering it would refuse valid logs.
const MAX_UNPACKED_LENGTH: usize = 32 << 10;

/// Appends the body of a record to the buffer `bodies`. Each item of `changes` is a resource's name and a change to it.
pub(super) fn push<'e>(
    bodies: &mut Vec<u8>,
    changes: impl Iterator<Item = (&'e str, &'e [u8])> + Clone,
) {
    let entry_length =
        |(name, change): (&str, &[u8])| framed_length(name.len()) + framed_length(change.len());
    push_length(bodies, changes.clone().map(entry_length).sum());
    record::encode_body(changes, bodies);
}

/// Iterates over the length-prefixed bodies in `bytes`.
fn bodies(mut bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::from_fn(move || take_framed(&mut bytes))
}

/// Appends the records for the bodies in `buffer` to `out`. `last` is the position of the last one, and `durable` is that
/// of the last record on disk.
///
/// Returns the length that the records would have without packing. Compaction counts that length, because the time of a
/// recovery depends on it.
pub(super) fn seal(buffer: &[u8], nonce: u64, last: u64, durable: u64, out: &mut Vec<u8>) -> u64 {
    let (count, plain_length) = measure(buffer);
    let mut first = last + 1 - count;

    let mut rest = buffer;
    while let Some(first_body) = bodies(rest).next() {
        let (run, count) = take_run(&mut rest);
        let positions = Positions { first, count };
        if count == 1 {
            record::write(first_body, nonce, positions, durable, out);
        } else {
            let packed = lz4_flex::block::compress_prepend_size(run);
            record::write(&packed, nonce, positions, durable, out);
        }
        first += count;
    }
    plain_length
}

/// Returns the number of length-prefixed bodies in `bytes`, and the total length of their records without packing.
fn measure(bytes: &[u8]) -> (u64, u64) {
    bodies(bytes).fold((0, 0), |(count, length), body| {
        (count + 1, length + record::total_length(body))
    })
}

/// Removes the longest run of bodies that can share a record from `rest`. Returns the run and its number of bodies.
fn take_run<'b>(rest: &mut &'b [u8]) -> (&'b [u8], u64) {
    let start = *rest;
    let mut count = 0;

    let mut ahead = start;
    while let Some(body) = take_framed(&mut ahead) {
        let fits = body.len() <= MAX_PACKED_BODY && start.len() - ahead.len() <= MAX_RUN_LENGTH;
        if fits || count == 0 {
            *rest = ahead;
            count += 1;
        }
        if !fits {
            break;
        }
    }
    (&start[..start.len() - rest.len()], count)
}

/// Replaces the contents of `unpacked` with the length-prefixed bodies of a packed record. Returns `None` if `packed` is
/// malformed.
pub(super) fn unpack(packed: &[u8], unpacked: &mut Vec<u8>) -> Option<()> {
    let length = usize::try_from(u32::from_le_bytes(number(packed, 0)?)).ok()?;
    if length > MAX_UNPACKED_LENGTH {
        return None;
    }

    unpacked.resize(length, 0);
    let written = lz4_flex::block::decompress_into(&packed[4..], unpacked).ok()?;
    (written == length).then_some(())
}

/// Passes the position and the body of each record in `stored`, which may be packed, to `visit`. Returns `None` if `stored`
/// is malformed or `visit` returns `None`.
#[cfg(feature = "replicas")]
pub(super) fn for_each_body(
    stored: &[u8],
    positions: Positions,
    scratch: &mut Vec<u8>,
    mut visit: impl FnMut(u64, &[u8]) -> Option<()>,
) -> Option<()> {
    if positions.count == 1 {
        return visit(positions.first, stored);
    }

    unpack(stored, scratch)?;
    let mut rest = &scratch[..];
    for position in positions.first..=positions.last() {
        visit(position, take_framed(&mut rest)?)?;
    }
    rest.is_empty().then_some(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wal::record::RecordHeader;

    /// Seals changes of the given lengths, checks that they are read back, and returns the count of each record.
    fn counts(lengths: &[usize]) -> Vec<u64> {
        let mut buffer = Vec::new();
        for length in lengths {
            push(&mut buffer, [("x", &vec![7; *length][..])].into_iter());
        }
        let mut sealed = Vec::new();
        seal(&buffer, 1, 9 + lengths.len() as u64, 9, &mut sealed);

        let (mut counts, mut found) = (Vec::new(), Vec::new());
        let mut rest = &sealed[..];
        while let Some(head) = RecordHeader::read(1, rest) {
            assert_eq!(head.positions.first, 10 + counts.iter().sum::<u64>());
            let record = rest.split_off(..head.total_length().unwrap() as usize);
            let body = head.body(1, record.unwrap()).unwrap();
            if head.positions.count == 1 {
                crate::wal::entry::frame(&mut found, body);
            } else {
                let mut unpacked = Vec::new();
                unpack(body, &mut unpacked).unwrap();
                found.extend(unpacked);
            }
            counts.push(head.positions.count);
        }
        assert!(rest.is_empty() && found == buffer);
        counts
    }

    #[test]
    fn only_runs_of_small_records_are_packed() {
        assert_eq!(counts(&[5]), [1]);
        assert_eq!(
            counts(&[5, 5, 9000, 9000, 5, 9000, 5, 5]),
            [2, 1, 1, 1, 1, 2]
        );
        assert_eq!(counts(&[1018; 10]), [4, 4, 2]);
        assert_eq!(counts(&[0; 1500]), [1024, 476]);
    }
}
