use std::fs;

use super::reader::read_excerpt;
use super::*;
use crate::tests::in_scratch_dir;

#[test]
fn a_log_keeps_raw_text_and_timestamps_across_restarts() {
    in_scratch_dir(|dir| {
        fs::create_dir_all(dir.join("node-logs")).unwrap();
        let at = Instant::from_micros;
        let write = |pieces: &[(u64, &str, bool)]| {
            let mut log = NodeLog::open(dir, "n0").unwrap();
            for (time, piece, is_new) in pieces {
                log.write(at(*time), piece.as_bytes(), *is_new).unwrap();
            }
            log.flush().unwrap();
        };
        write(&[
            (5, "{\"a\":1}\ntw", true),
            (6, "o\n", false),
            (7, "killed in a", true),
        ]);
        write(&[(9, "again\n", true)]);
        let text = fs::read_to_string(log_path(dir, "n0")).unwrap();
        assert_eq!(text, "{\"a\":1}\ntwo\nkilled in aagain\n");
        let expected = [
            (5, "{\"a\":1}"),
            (5, "two"),
            (7, "killed in a"),
            (9, "again"),
        ];
        let expected = expected.map(|(time, line)| (at(time), line.to_owned()));
        assert_eq!(read_log(dir, "n0"), expected);
        assert_eq!(read_log(dir, "n1"), []);
    });
}

/// Writes the pieces a microsecond apart, with occasional node restarts.
fn write_pieces(dir: &Path, limit: u64, pieces: &[String]) {
    fs::create_dir_all(dir.join("node-logs")).unwrap();
    let mut times = (0..).map(Instant::from_micros);
    let mut is_new = true;
    for pieces in pieces.chunks(700) {
        let mut log = NodeLog {
            limit,
            ..NodeLog::open(dir, "n0").unwrap()
        };
        for (piece, at) in pieces.iter().zip(&mut times) {
            log.write(at, piece.as_bytes(), is_new).unwrap();
            is_new = piece.ends_with('\n');
        }
        log.flush().unwrap();
    }
}

fn numbered_lines(count: usize) -> Vec<String> {
    (0..count).map(|number| format!("{number}\n")).collect()
}

#[test]
fn truncation_keeps_both_ends_and_counts_the_rest() {
    in_scratch_dir(|dir| {
        let pieces = numbered_lines(5000);
        write_pieces(dir, 4000, &pieces);
        let path = log_path(dir, "n0");
        let size = |path: &Path| fs::metadata(path).unwrap().len();
        assert!(size(&path) + size(&path.with_extension("times")) <= 4000);
        let (gaps, lines): (Vec<_>, Vec<_>) = read_log(dir, "n0")
            .into_iter()
            .partition(|(_, line)| line.starts_with('['));
        for (at, line) in &lines {
            assert_eq!(*line, at.as_micros().to_string());
        }
        assert_eq!((&*lines[0].1, &*lines[lines.len() - 1].1), ("0", "4999"));
        let kept: usize = lines.iter().map(|(_, line)| line.len() + 1).sum();
        let omitted = pieces.concat().len() - kept;
        assert_eq!(gaps.len(), 1);
        let marker = format!("[log truncated: {omitted} bytes omitted here]");
        assert_eq!(gaps[0].1, marker);
        assert!(is_log_truncated(&path));
    });
}

#[test]
fn an_unterminated_line_is_truncated_too() {
    in_scratch_dir(|dir| {
        let mut pieces = vec!["x".repeat(50_000); 100];
        pieces.push("\npanic: the end\n".into());
        write_pieces(dir, 1 << 20, &pieces);
        let text = fs::read_to_string(log_path(dir, "n0")).unwrap();
        assert!(text.len() <= 1 << 20 && text.ends_with("x\npanic: the end\n"));
    });
}

#[test]
fn excerpts_keep_the_first_and_last_lines_after_a_given_time() {
    in_scratch_dir(|dir| {
        write_pieces(dir, MAX_LOG, &numbered_lines(100));
        let excerpt = read_excerpt(&log_path(dir, "n0"), Instant::from_micros(10), 200);
        let lines: Vec<String> = excerpt.into_iter().map(|(_, line)| line).collect();
        let gap = "[log truncated: 86 lines not shown here; see node-logs/]";
        assert_eq!(lines, ["10", "11", gap, "98", "99"]);
        assert!(!is_log_truncated(&log_path(dir, "n0")));
    });
}
