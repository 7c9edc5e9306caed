//! Evidence from `kafka`'s lists of committed offsets.
//!
//! The item `commits` stands for the requests that the testbed adds at the end: a repeated commit,
//! and lists of all keys. They are not in the history, so they are found among the messages.

use std::collections::BTreeMap;

use hubcast::json::Json;

use super::Explanation;
use super::timeline::{Exchanges, Focus};
use super::witness::unquoted;
use crate::recording::reader::{Party, Recorded};
use crate::support::words::list;
use crate::workloads::{FindingKind, Place};

/// The item name that selects those requests in `trace`.
pub const ITEM: &str = "commits";

/// Shows the added requests that a node has left unanswered. If there are none, or if the problem
/// has a `place`, shows one of each node's last lists instead, with a commit that it lacks.
pub fn explain(run: &Recorded<'_>, place: Option<&Place>) -> Option<Explanation> {
    let exchanges = Exchanges::new(run);
    let unanswered = place.is_none().then(|| explain_unanswered(&exchanges));
    unanswered
        .flatten()
        .or_else(|| explain_lists(&exchanges, place))
}

/// Shows the added requests that got no ok, even when they were retried.
pub fn explain_unanswered(exchanges: &Exchanges<'_>) -> Option<Explanation> {
    let (run, messages) = (exchanges.run, &exchanges.run.messages);
    let mut last_requests = BTreeMap::new();
    for request in find_added_requests(run) {
        let message = &messages[request];
        last_requests.insert((message.dest, message.kind()), request);
    }

    let mut focus = Focus::default();
    let mut names = Vec::new();
    for ((node, kind), request) in last_requests {
        let reply = exchanges.reply(request);
        if reply.is_none_or(|it| messages[it].kind() != format!("{kind}_ok")) {
            focus.messages.push(request);
            focus.messages.extend(reply);
            names.push(run.name(node));
        }
    }

    names.dedup();
    (!names.is_empty()).then(|| Explanation {
        failure: Some("did not succeed"),
        kind: FindingKind::NoFinalReply,
        conclusion: format!("the last such request to {} did not succeed.", list(names)),
        ..show(exchanges, &focus)
    })
}

/// Shows one list for each node: that with the key at `place`, or else the first to lack a commit.
fn explain_lists(exchanges: &Exchanges<'_>, place: Option<&Place>) -> Option<Explanation> {
    let run = exchanges.run;
    let all = OffsetLists::new(exchanges);
    let is_telling = |list: &OffsetList<'_>| match place {
        Some(place) => list.keys.contains(&place.key.to_string()),
        None => list.find_lacking_key().is_some(),
    };

    let mut lists: BTreeMap<Party, (bool, OffsetList<'_>)> = BTreeMap::new();
    for list in find_added_requests(run).filter_map(|request| all.read(request)) {
        if !matches!(lists.get(&list.node), Some((true, _))) {
            lists.insert(list.node, (is_telling(&list), list));
        }
    }

    // Not all lists may fit, so that of the node in question comes first.
    let mut lists = Vec::from_iter(lists.into_values().map(|(_, list)| list));
    lists.sort_by_key(|list| place.is_none_or(|it| it.node != run.name(list.node)));

    let mut focus = Focus::default();
    for list in &lists {
        focus.messages.push(list.reply);
        list.add_evidence(&mut focus, place);
    }
    (!lists.is_empty()).then(|| Explanation {
        failure: Some("broke a rule"),
        conclusion: "these are among the nodes' last lists.".into(),
        ..show(exchanges, &focus)
    })
}

fn show(exchanges: &Exchanges<'_>, focus: &Focus<'_>) -> Explanation {
    Explanation {
        item: ITEM.into(),
        title: "committed offsets".into(),
        ..Explanation::around(exchanges, focus)
    }
}

/// The clients' commits and lists that follow the history, as indices into the messages.
fn find_added_requests(run: &Recorded<'_>) -> impl Iterator<Item = usize> {
    let end = run.operations.iter().filter_map(|it| it.ended).max();
    (0..run.messages.len()).filter(move |&index| {
        let message = &run.messages[index];
        end.is_none_or(|end| message.sent.time >= end.time)
            && !message.is_between_servers()
            && ["commit_offsets", "list_committed_offsets"].contains(&message.kind())
    })
}

/// A commit that a node has acknowledged.
struct Commit {
    request: usize,
    reply: usize,
    body: Json<'static>,
}

/// Reads a run's lists, and compares them with its commits.
pub struct OffsetLists<'a> {
    exchanges: &'a Exchanges<'a>,
    /// In the order of their replies.
    commits: Vec<Commit>,
}

/// A node's reply to `list_committed_offsets`.
pub struct OffsetList<'a> {
    run: &'a Recorded<'a>,
    node: Party,
    /// The keys that the client asked for.
    keys: Vec<String>,
    reply: usize,
    body: Json<'static>,
    /// The commits that any node had acknowledged before the request.
    commits: &'a [Commit],
}

fn offset(body: &Json<'_>, key: &str) -> Option<i64> {
    body.get("offsets")?.get(key)?.as_int()
}

impl<'a> OffsetLists<'a> {
    pub fn new(exchanges: &'a Exchanges<'a>) -> OffsetLists<'a> {
        let messages = &exchanges.run.messages;
        let mut commits = Vec::new();
        for (reply, message) in messages.iter().enumerate() {
            if message.kind() == "commit_offsets_ok"
                && !message.is_between_servers()
                && let Some(request) = exchanges.request(reply)
            {
                let body = messages[request].body.load().to_static();
                commits.push(Commit {
                    request,
                    reply,
                    body,
                });
            }
        }
        OffsetLists { exchanges, commits }
    }

    /// The list in the reply to `request`. Returns `None` if it got no such reply.
    pub fn read(&self, request: usize) -> Option<OffsetList<'_>> {
        let run = self.exchanges.run;
        let is_list = |reply: &usize| run.messages[*reply].kind() == "list_committed_offsets_ok";
        let reply = self.exchanges.reply(request).filter(is_list)?;

        let asked = run.messages[request].body.load();
        let keys = asked.get("keys")?.as_array()?;
        let earlier = self.commits.partition_point(|it| it.reply < request);
        Some(OffsetList {
            run,
            node: run.messages[reply].src,
            keys: keys.iter().map(unquoted).collect(),
            reply,
            body: run.messages[reply].body.load().to_static(),
            commits: &self.commits[..earlier],
        })
    }
}

impl OffsetList<'_> {
    /// Shows the key at `place`, or else the first that lacks a commit.
    pub fn add_evidence(&self, focus: &mut Focus<'_>, place: Option<&Place>) {
        let named = place.map(|it| it.key.to_string());
        let Some(key) = named.or_else(|| self.find_lacking_key().cloned()) else {
            return;
        };
        focus.keys.push(key.clone());

        let Some(commit) = self.find_unlisted(&key) else {
            return;
        };
        focus.messages.push(commit);
        focus.messages.extend(self.find_sole_commit());

        // A shortened row cannot show that a key is absent.
        if offset(&self.body, &key).is_none() {
            let node = self.run.name(self.node);
            let fact = format!("{node}'s list has no offset for key {key}.");
            focus.facts.push(fact);
        }
    }

    fn find_lacking_key(&self) -> Option<&String> {
        self.keys.iter().find(|it| self.find_unlisted(it).is_some())
    }

    /// The last commit with a higher offset for `key` than the list's, preferably at its node.
    fn find_unlisted(&self, key: &str) -> Option<usize> {
        let listed = offset(&self.body, key);
        let commits = self.commits.iter();
        let higher = commits.filter(|it| offset(&it.body, key) > listed);
        let last = higher.max_by_key(|it| (self.is_own(it), it.request))?;
        Some(last.request)
    }

    /// The node's last commit, if the list has exactly its keys.
    fn find_sole_commit(&self) -> Option<usize> {
        let last = self.commits.iter().rfind(|it| self.is_own(it))?;
        let agrees =
            |key: &String| offset(&last.body, key).is_some() == offset(&self.body, key).is_some();
        self.keys.iter().all(agrees).then_some(last.request)
    }

    fn is_own(&self, commit: &Commit) -> bool {
        self.run.messages[commit.request].dest == self.node
    }
}
