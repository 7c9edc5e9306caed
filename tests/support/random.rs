//! Deterministic randomness for tests. The integration tests include this file too.
#![allow(dead_code, reason = "each test binary uses only some of it")]

/// Pseudo-random numbers from a seed (xorshift).
#[derive(Clone, Debug)]
pub struct Random(pub u64);

impl Random {
    /// Scrambles `seed`, so that it may be 0 and consecutive seeds give unrelated numbers.
    pub fn new(seed: u64) -> Random {
        Random((seed + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15))
    }

    pub fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    pub fn pick<T: Clone>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())].clone()
    }

    /// A number below `bound`.
    pub fn below(&mut self, bound: usize) -> usize {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        (self.0 % bound as u64) as usize
    }
}
