//! Decodes the text files that users write.

/// Decodes a UTF-8 file. Drops its byte-order mark, and turns CRLF and a bare CR into `\n`.
///
/// # Errors
///
/// If it is not UTF-8, or has a NUL: UTF-16 can be valid UTF-8, with a NUL beside each letter.
pub fn decode(bytes: &[u8]) -> Result<String, String> {
    match str::from_utf8(bytes) {
        Ok(text) if !text.contains('\0') => {
            let text = text.trim_start_matches('\u{feff}');
            Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
        }
        _ => Err("it is not UTF-8 text; save the file as UTF-8".into()),
    }
}
