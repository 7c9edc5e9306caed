//! The rule of Jepsen's `set-full`, shared by the [checker](super::checker) and `results.edn`.

/// What became of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// The last read returned it.
    Stable,
    /// The last read began after the value was known, and did not return it.
    Lost,
    /// Neither of these.
    NeverRead,
}

impl Fate {
    /// Decides from three moments: when the value became known, and when the last reads with and
    /// without it began.
    pub fn of<M: Ord>(known: Option<M>, last_present: Option<M>, last_absent: Option<M>) -> Fate {
        if last_present > last_absent {
            Fate::Stable
        } else if known.is_some() && last_absent > known {
            Fate::Lost
        } else {
            Fate::NeverRead
        }
    }
}
