//! The checksum for journal records.

/// The divisor of CRC-32, with its bits reversed.
const POLYNOMIAL: u32 = 0xedb8_8320;

/// The remainder for each byte value, so that the checksum advances a byte at a time. It is
/// computed at compile time, where `for` loops are not available.
const TABLE: [u32; 256] = {
    let mut table = [0; 256];
    let mut byte = 0;
    while byte < 256 {
        table[byte] = remainder(byte as u32);
        byte += 1;
    }
    table
};

/// Divides one byte by the polynomial, bit by bit. Subtraction is XOR in this arithmetic.
const fn remainder(byte: u32) -> u32 {
    let mut rest = byte;
    let mut bit = 0;
    while bit < 8 {
        let has_carry = rest & 1 != 0;
        rest >>= 1;
        if has_carry {
            rest ^= POLYNOMIAL;
        }
        bit += 1;
    }
    rest
}

/// Returns the IEEE 802.3 CRC-32, as used by gzip and PNG.
///
/// It detects every burst error of up to 32 bits, and misses one in 4 billion longer ones.
pub fn crc32(bytes: &[u8]) -> u32 {
    let mut sum = u32::MAX;
    for &byte in bytes {
        sum = (sum >> 8) ^ TABLE[usize::from(sum as u8 ^ byte)];
    }
    !sum
}
