//! The sentences that report a failed run.

use std::fmt::{self, Display, Formatter};

use super::{
    BulkData, Circumstances, Lack, Missing, PendingRequest, RunError, Shortfall, Storage, Timer,
    Violation,
};

impl Display for RunError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            RunError::Violated { time, violation } => write!(f, "at {time} s: {violation}"),
            RunError::WithLongerFault(error) => write!(f, "{error} (with a longer fault)"),
            RunError::Panicked => f.write_str("a panic; see stderr"),
        }
    }
}

impl Display for Violation {
    /// Says what went wrong, such as `n2 has 4 values, but 5 were delivered to it`. The arms are in
    /// the order of the variants.
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            // Recovery from the faults.
            Self::NotConverged { limit, shortfall } => {
                let seconds = limit.as_secs_f64();
                write!(f, "after {seconds:.1} s without faults {shortfall}")
            }
            Self::QuietTooEarly(shortfall) => write!(f, "the cluster is quiet, but {shortfall}"),
            Self::NotQuiet { due, timers } => {
                let timers: Vec<String> = timers.iter().map(Timer::to_string).collect();
                write!(
                    f,
                    "all nodes have everything, but the cluster is not quiet: at {due} s there are \
                     timers for {timers:?}"
                )
            }
            Self::MessageStorm { steps } => write!(
                f,
                "the cluster is not quiet after {steps} steps: messages keep triggering more \
                 messages"
            ),
            Self::UnackedWithoutTimer { node, peer } => write!(
                f,
                "n{node} has items that {peer} has not acknowledged, but no timer"
            ),
            Self::ComponentDiverged {
                component,
                since,
                item_counts,
            } => write!(
                f,
                "the nodes {component:?} have been connected since {since} s, but their states \
                 differ; item counts: {item_counts:?}"
            ),
            Self::SlowDetour {
                node,
                value,
                cut_at,
            } => write!(
                f,
                "n{node} still lacks the small value {value}, which was sent by {cut_at} s, when \
                 the large value's link was cut"
            ),

            // A node's turn.
            Self::UnexpectedExit { node } => {
                write!(f, "n{node} exited although no fault was injected")
            }
            Self::TimerNotInFuture { node, timer } => write!(
                f,
                "n{node} has set a timer to {timer} s, which is not in the future"
            ),
            Self::MessageRejected { node, event } => {
                write!(f, "n{node} rejects a message: {event}")
            }
            Self::UnknownNeighbour => f.write_str("a neighbour is not a node"),
            Self::ReceivedMoreThanSent { node, peer } => write!(
                f,
                "between n{node} and n{peer}, more items were received than sent"
            ),
            Self::JournalRejected(reason) => f.write_str(reason),

            // The lines that a node writes.
            Self::BadLine {
                node,
                line,
                violation,
            } => write!(f, "n{node} sends {line}: {violation}"),
            Self::LineTooLong { bytes } => write!(f, "a line of {bytes} bytes is too long to read"),
            Self::NotJson(error) => write!(f, "{error}"),
            Self::MalformedMessage(reason) => f.write_str(reason),
            Self::UnknownReceiver => f.write_str("there is no such receiver"),
            Self::UnexpectedReply => f.write_str("no client waits for this answer"),
            Self::UnexpectedStreamReply => f.write_str("no client waits for this reply"),
            Self::WrongReplyType { request } => write!(f, "the client has sent {}", request.name()),
            Self::InvalidReply(reason) => f.write_str(reason),
            Self::ValidRequestRejected => f.write_str("the request was valid"),
            Self::FinalRequestRejected => {
                f.write_str("all nodes were connected and quiet before the request")
            }

            // What the clients see.
            Self::SilentExpiry { oldest, violation } => write!(f, "{oldest}: {violation}"),
            Self::WrongHistory { problems } => f.write_str(&problems.join("; ")),

            // Sets.
            Self::InventedValue { node, item } => {
                write!(f, "n{node} receives {item}, which no client has sent")
            }
            Self::WrongValueCount {
                node,
                count,
                delivered,
            } => write!(
                f,
                "n{node} has {count} values, but {delivered} were delivered to it"
            ),
            Self::JournalLostValue { node, value } => write!(
                f,
                "n{node} has restarted without {value}, which its journal had"
            ),

            // States that are merged.
            Self::LostPiece { node, piece } => write!(f, "n{node}: the node has lost {piece}"),
            Self::StateNotJson { node, error } => write!(f, "n{node}: {error}"),
            Self::UnreadablePiece { node } => {
                write!(f, "n{node}: a part of the state cannot be read back")
            }
            Self::StateChangedByReading { node } => {
                write!(f, "n{node}: the state changes if it is read back")
            }

            // The replicated log.
            Self::LeftCluster { node, id } => {
                write!(f, "n{node}: has left cluster {id}, which a majority holds")
            }
            Self::SecondCluster {
                node,
                id,
                committed,
            } => write!(
                f,
                "n{node}: is in cluster {id}, although {committed} was committed"
            ),
            Self::CommittedEntriesDiffer {
                node,
                at,
                entry,
                other,
            } => write!(
                f,
                "n{node}: has committed {entry} at {at}, where another voter has {other}"
            ),
            Self::CommittedStatesDiffer {
                node,
                commit,
                state,
                other,
            } => write!(
                f,
                "n{node}: has the state {state} after {commit} entries, where another voter has \
                 {other}"
            ),
            Self::LogsOfTermDiffer {
                node,
                other_node,
                term,
                at,
                entry,
            } => write!(
                f,
                "n{node}: has {entry} at {at} in term {term}, unlike n{other_node}"
            ),
            Self::JournalLostEntry { node, at, entry } => {
                write!(f, "n{node}: its journal has lost the entry {entry} at {at}")
            }
            Self::JournalWentBack {
                node,
                before,
                restored,
            } => write!(
                f,
                "n{node}: its journal has {} committed entries of term {}, and before the restart \
                 it had {} of term {}",
                restored.commit, restored.term, before.commit, before.term
            ),
            Self::VotesWithoutEntry { node, at } => write!(
                f,
                "n{node}: counts again, but lacks the entry at {at}, committed before its memory \
                 loss"
            ),
            Self::VotesWithoutPiece { node, piece } => {
                write!(f, "n{node}: counts again, but lacks {piece}")
            }
            Self::InEarlierCluster(violation) => write!(f, "in the earlier cluster: {violation}"),

            // Progress in steady runs.
            Self::NeedlessElections { count, since } => write!(
                f,
                "a healthy cluster has held {count} elections since {since} s"
            ),
            Self::HealthyWriteFailed { node, sent, error } => {
                let outcome = match error {
                    Some(code) => format!("error {code}"),
                    None => "no reply".into(),
                };
                write!(
                    f,
                    "in a healthy cluster, a write to n{node} at {sent} s got {outcome}"
                )
            }
            Self::HealthyWritesSlow {
                node,
                slow,
                all,
                since,
                limit,
            } => write!(
                f,
                "in a healthy cluster, {slow} of {all} writes to n{node} from {since} s on took \
                 over {limit:?}"
            ),
            Self::WritesNotServed {
                node,
                failed,
                all,
                period,
                circumstances,
            } => write!(
                f,
                "{failed} of {all} writes to n{node} failed from {} s to {} s, {circumstances}",
                period.start, period.end
            ),
            Self::LatencyNotRecovered {
                node,
                before,
                after,
            } => write!(
                f,
                "writes to n{node} took {before:?} before the fault, and still {after:?} long \
                 after it"
            ),
            Self::LateError {
                node,
                code,
                sent,
                delay,
            } => write!(
                f,
                "n{node} sent error {code} after {delay:?} for a request from {sent} s, too late \
                 for its client"
            ),

            // Cost.
            Self::CostlySplit {
                dropped,
                since,
                bound,
            } => write!(
                f,
                "{dropped} messages have run into the split since {since} s; {bound} are allowed"
            ),
            Self::TooManyCopies { dest, copies } => write!(
                f,
                "n{dest} has been sent the large value {copies} times, although no link has failed"
            ),
            Self::StorageTooLarge {
                node,
                storage,
                bytes,
                state_bytes,
                bound,
            } => write!(
                f,
                "n{node}'s {storage} has {bytes} bytes; a state of {state_bytes} bytes allows \
                 {bound}"
            ),
            Self::CostlyCatchUp {
                src,
                dest,
                data,
                bytes,
                transfer_bytes,
                state_bytes,
                bound,
            } => write!(
                f,
                "n{src} has sent n{dest} {bytes} bytes of {data} since the fault ended; \
                 it may have had to send {transfer_bytes} of {state_bytes} bytes, which allows \
                 {bound}"
            ),
        }
    }
}

impl Display for Shortfall {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::SeveralClusters => f.write_str("the nodes still belong to several clusters"),
            Self::State { lack, item_counts } => write!(f, "{lack}; item counts: {item_counts:?}"),
            Self::Reply(Some(request)) => write!(f, "{request}"),
            Self::Reply(None) => f.write_str("no client waits"),
        }
    }
}

impl Display for Lack {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "n{} does not have {}", self.node, self.missing)
    }
}

impl Display for Missing {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Value(value) => write!(f, "{value}"),
            Self::Piece(piece) => f.write_str(piece),
            Self::CommittedEntry(entry) => write!(f, "the committed entry {entry}"),
            Self::WayPastGap { key, offset } => {
                write!(f, "a way past a gap to offset {offset} of key {key}")
            }
            Self::SameLog { own, first } => {
                write!(f, "the same log as n0, after a loss: {own}; n0 has {first}")
            }
        }
    }
}

impl Display for PendingRequest {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let PendingRequest { node, kind, since } = self;
        let kind = kind.name();
        write!(
            f,
            "{node} has not answered {kind}, which it received at {since} s"
        )
    }
}

impl Display for Timer {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Link { node, peer, state } => write!(f, "n{node} to {peer}: {state}"),
            Self::Other { node } => write!(f, "n{node}, for no link"),
        }
    }
}

impl Display for Circumstances {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::ConnectedToMajority => "while it was connected to a voter with a majority",
            Self::OtherNodeCatchingUp => "while another node caught up",
        })
    }
}

impl Display for Storage {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::SuspectQueue => "queue for a suspect neighbour",
            Self::Log => "log with its snapshot",
            Self::Journal => "journal",
            Self::TurnOutput => "output of one turn",
        })
    }
}

impl Display for BulkData {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Values => "values",
            Self::Keys => "keys",
        })
    }
}
