//! Decodes text files in the encodings that editors commonly use.

/// Decodes a file, and normalises its line endings to `\n`.
///
/// Notepad and PowerShell add a byte-order mark or save as UTF-16. Old editors end lines with a
/// bare carriage return.
///
/// # Errors
///
/// If the file is not valid Unicode. The message names the line, because only the author can tell
/// which legacy code page it uses.
pub fn decode(bytes: &[u8]) -> Result<String, String> {
    let text = match bytes {
        [0xff, 0xfe, rest @ ..] => decode_utf16(rest, u16::from_le_bytes)?,
        [0xfe, 0xff, rest @ ..] => decode_utf16(rest, u16::from_be_bytes)?,
        // Without a BOM, the first letter's zero byte reveals the byte order.
        [1..=255, 0, ..] => decode_utf16(bytes, u16::from_le_bytes)?,
        [0, 1..=255, ..] => decode_utf16(bytes, u16::from_be_bytes)?,
        _ => {
            let text = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes);
            let text = std::str::from_utf8(text).map_err(|error| {
                let before = &text[..error.valid_up_to()];
                let line = 1 + before.iter().filter(|&&byte| byte == b'\n').count();
                format!("line {line} is not UTF-8; save the file as UTF-8")
            })?;
            text.to_owned()
        }
    };
    Ok(text.replace("\r\n", "\n").replace('\r', "\n"))
}

fn decode_utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, String> {
    let (units, rest) = bytes.as_chunks::<2>();
    let text = String::from_utf16(&units.iter().copied().map(unit).collect::<Vec<_>>());
    match text {
        Ok(text) if rest.is_empty() => Ok(text),
        _ => Err("it is not valid UTF-16; save the file as UTF-8".into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "nodes 3\n0 say Hé 👋\n";

    fn utf16(mark: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        let text = format!("{mark}{TEXT}");
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn every_encoding_decodes_to_the_same_string() {
        for (form, bytes) in [
            ("plain", TEXT.into()),
            ("a byte-order mark", format!("\u{feff}{TEXT}").into_bytes()),
            ("CRLF", TEXT.replace('\n', "\r\n").into_bytes()),
            ("CR alone", TEXT.replace('\n', "\r").into_bytes()),
            ("UTF-16 of Windows", utf16("\u{feff}", u16::to_le_bytes)),
            ("big-endian UTF-16", utf16("\u{feff}", u16::to_be_bytes)),
            ("UTF-16 without a mark", utf16("", u16::to_le_bytes)),
            ("unmarked big-endian UTF-16", utf16("", u16::to_be_bytes)),
        ] {
            assert_eq!(decode(&bytes).as_deref(), Ok(TEXT), "encoding: {form}");
        }
        assert_eq!(decode(b"").as_deref(), Ok(""));
    }

    #[test]
    fn a_legacy_code_page_is_rejected_with_the_line_number() {
        let error = decode(b"nodes 3\n0 say H\xe9\n").unwrap_err();
        assert_eq!(error, "line 2 is not UTF-8; save the file as UTF-8");
        assert!(decode(b"\xff\xfen\0o").is_err());
    }
}
