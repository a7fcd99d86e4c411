//! The decoding of the text files that a specification reads: bytes in, text or the cause of a refusal out.

const BYTE_ORDER_MARK: char = '\u{feff}';

/// Decodes a CSV or JSON file. The text has no byte order marks, and `\n` is its only line break.
pub(super) fn decode_lines(bytes: Vec<u8>) -> Result<String, String> {
    // Without a byte order mark, ASCII text in a wide encoding is valid UTF-8.
    if bytes.contains(&0) {
        return Err(
            "the file is binary, or encoded in UTF-16 or UTF-32; save it as UTF-8 text".to_owned(),
        );
    }

    let text = with_line_feeds(decode(bytes)?);
    if text.is_ascii() {
        return Ok(text);
    }

    // Concatenated files can have a mark at the start of any line.
    Ok(text
        .split_inclusive('\n')
        .map(|line| line.trim_start_matches(BYTE_ORDER_MARK))
        .collect())
}

/// Decodes UTF-8, and changes no character.
pub(super) fn decode(bytes: Vec<u8>) -> Result<String, String> {
    String::from_utf8(bytes).map_err(|error| {
        let valid = String::from_utf8_lossy(&error.as_bytes()[..error.utf8_error().valid_up_to()]);
        let line = with_line_feeds(valid.into_owned()).split('\n').count();
        format!("line {line} is not valid UTF-8; save the file as UTF-8")
    })
}

fn with_line_feeds(text: String) -> String {
    if text.contains('\r') {
        text.replace("\r\n", "\n").replace('\r', "\n")
    } else {
        text
    }
}
