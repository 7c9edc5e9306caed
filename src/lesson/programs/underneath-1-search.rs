use std::collections::BTreeSet;
use std::io;

/// Returns the text between `"name":` and the next comma or closing brace.
fn field<'a>(line: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = line.split_once(&format!("\"{name}\":"))?;
    let (value, _) = rest.split_once([',', '}'])?;
    Some(value.trim())
}

fn reply(line: &str, values: &mut BTreeSet<String>) -> Option<String> {
    let (src, me) = (field(line, "src")?, field(line, "dest")?);
    let kind = field(line, "type")?.trim_matches('"');
    let id = field(line, "msg_id")?;

    let mut body = format!(r#""type":"{kind}_ok","in_reply_to":{id}"#);
    if kind == "broadcast" {
        values.insert(field(line, "message")?.to_owned());
    }
    if kind == "read" {
        let list = Vec::from_iter(values.iter().cloned()).join(",");
        body += &format!(r#","messages":[{list}]"#);
    }
    Some(format!(r#"{{"src":{me},"dest":{src},"body":{{{body}}}}}"#))
}

fn main() -> io::Result<()> {
    let mut values = BTreeSet::new();
    for line in io::stdin().lines() {
        let reply = reply(&line?, &mut values);
        println!("{}", reply.expect("a field is missing"));
    }
    Ok(())
}
