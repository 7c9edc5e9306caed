//! The library's errors work with `?` and `Box<dyn Error>`, and print what went wrong.

use std::error::Error;

use hubcast::link::LinkError;
use hubcast::message::ErrorCode;

fn boxed(error: impl Error + Send + Sync + 'static) -> String {
    Box::<dyn Error + Send + Sync>::from(error).to_string()
}

#[test]
fn a_refusal_prints_its_text_and_code() {
    let refusal = ErrorCode::KeyDoesNotExist.because("no key 5");
    assert_eq!(boxed(refusal), "no key 5 (error 20)");
}

#[test]
fn a_link_error_says_why_the_segment_was_rejected() {
    let stale = LinkError::StaleSegment { epoch: 3, peer: 7 };
    assert_eq!(boxed(stale), "epoch 3, but the sender has already used 7");
    assert_eq!(boxed(LinkError::Wrong("ack 9".into())), "ack 9");
}
