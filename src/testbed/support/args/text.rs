//! Decodes the text files that users write.

/// Decodes a UTF-8 file. Drops its byte-order mark, and turns CRLF and a bare CR into `\n`.
///
/// # Errors
///
/// If it is not UTF-8, or has a NUL: UTF-16 can be valid UTF-8, with a NUL beside each letter.
pub fn decode(bytes: &[u8]) -> Result<String, String> {
    let text = str::from_utf8(bytes).map_err(|error| reject(&bytes[..error.valid_up_to()]))?;
    if let Some((before, _)) = text.split_once('\0') {
        return Err(reject(before.as_bytes()));
    }

    let text = text.trim_start_matches('\u{feff}');
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

/// The error for a file that is text only as far as `valid`.
fn reject(valid: &[u8]) -> String {
    let line = valid.split(|&byte| byte == b'\n').count();
    format!("line {line} is not UTF-8; save the file as UTF-8")
}
