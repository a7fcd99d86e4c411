//! The keys and values with which the benchmarks fill the tutorial's order store.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Order {
    pub item: String,
    pub quantity: u32,
}

/// Twelve bytes, distinct for each number, in no useful order.
pub fn key(number: u64) -> String {
    format!(
        "o{:011x}",
        number.wrapping_mul(0x9e3779b97f5) & ((1 << 44) - 1)
    )
}

/// Returns a text of 36 bytes.
pub fn item(number: u64, is_random: bool) -> String {
    if !is_random {
        return "thirty-six bytes of loose green tea.".into();
    }
    let mut random = fastrand::Rng::with_seed(number);
    (0..36).map(|_| random.alphanumeric()).collect()
}
