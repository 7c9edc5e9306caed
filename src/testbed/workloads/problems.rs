//! The problems of a run: one sentence for each, with the rule that it breaks.
//!
//! There are Maelstrom's rules, and stricter ones of the testbed. The report decides which of them
//! make a run invalid: all of them for hubcast, only Maelstrom's for any other node.

use std::collections::BTreeSet;

use super::{AnomalyKind, Contradiction, Verdict};

/// The maximum number of problems that are stored for each form and rule. All further ones are only
/// counted.
const MAX_PROBLEMS: usize = 20;

/// The maximum number of forms for each rule. The problems of all further forms are only counted.
const MAX_FORMS: usize = 20;

/// The maximum length of a problem, in characters. The rest is cut off. Problems quote nodes, and a
/// line of a node may have any length.
const MAX_LENGTH: usize = 1000;

/// The rule that a problem breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// A rule of Maelstrom: Maelstrom calls the run invalid.
    Maelstrom,
    /// A rule of the testbed alone: Maelstrom accepts the run.
    Stricter,
    /// Maelstrom's clients refuse the reply, or cannot use it. The run may be valid nevertheless.
    UselessReply,
}

impl Rule {
    /// The rules that decide a strict run.
    pub const STRICT: &[Rule] = &[Rule::Maelstrom, Rule::Stricter];

    /// The rules that decide whether a run is valid.
    pub fn deciding(is_strict: bool) -> &'static [Rule] {
        if is_strict {
            Rule::STRICT
        } else {
            &[Rule::Maelstrom]
        }
    }
}

/// A problem.
#[derive(Clone, Debug, PartialEq)]
struct Problem {
    text: String,
    /// The client to whose operation a node has given the wrong answer, if that is known.
    client: Option<usize>,
    anomaly: Option<AnomalyKind>,
}

/// The problems of one form: they differ only in names, numbers and quoted values.
#[derive(Clone, Debug, PartialEq)]
struct Group {
    rule: Rule,
    /// Whether they are about items, so that the items' stories may explain them.
    is_about_items: bool,
    form: String,
    /// The first problems.
    stored: Vec<Problem>,
    /// The number of further ones.
    more: u64,
}

/// The problems of a run, up to a maximum number for each form and rule.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Problems {
    groups: Vec<Group>,
    /// For each rule, the number of problems of further forms.
    more: [u64; 3],
    contradictions: Vec<Contradiction>,
}

impl Problems {
    /// Adds a problem that makes the run invalid in Maelstrom.
    pub fn add(&mut self, text: String) {
        self.insert(Problem::new(text), Rule::Maelstrom, false);
    }

    /// Adds a contradiction as a problem that makes the run invalid in Maelstrom. If it is about an
    /// item, the story of this item may explain the problem.
    pub fn add_about(&mut self, contradiction: Contradiction) {
        self.insert_contradiction(contradiction, None, "");
    }

    /// Like [`add_about`](Self::add_about), for an anomaly of this kind. `details` follow the
    /// contradiction's sentence.
    pub fn add_anomaly_about(&mut self, kind: AnomalyKind, found: Contradiction, details: &str) {
        self.insert_contradiction(found, Some(kind), details);
    }

    /// Adds an anomaly that names no operations.
    pub fn add_anomaly(&mut self, rule: Rule, kind: AnomalyKind, text: String) {
        let problem = Problem {
            anomaly: Some(kind),
            ..Problem::new(text)
        };
        self.insert(problem, rule, false);
    }

    fn insert_contradiction(
        &mut self,
        found: Contradiction,
        anomaly: Option<AnomalyKind>,
        details: &str,
    ) {
        let problem = Problem {
            text: format!("{}{details}", found.text),
            client: found.operations.last().map(|last| last.client),
            anomaly,
        };
        self.insert(problem, Rule::Maelstrom, found.item.is_some());
        self.contradictions.push(found);
    }

    /// Adds contradictions for which another sentence stands.
    pub fn add_contradictions(&mut self, found: impl IntoIterator<Item = Contradiction>) {
        self.contradictions.extend(found);
    }

    /// The contradictions behind the problems.
    pub fn contradictions(&self) -> &[Contradiction] {
        &self.contradictions
    }

    /// The items that have a problem, each one once.
    pub fn items(&self) -> Vec<String> {
        let mut seen = BTreeSet::new();
        let items = self
            .contradictions
            .iter()
            .filter_map(|each| each.item.as_ref());
        items.filter(|item| seen.insert(*item)).cloned().collect()
    }

    /// The same problems without those about items. The items' stories explain them better.
    pub fn without_items(&self) -> Problems {
        let mut others = self.clone();
        others.groups.retain(|group| !group.is_about_items);
        others
    }

    /// Removes the problems that mean only that too little happened for a check.
    pub fn ignore_lack_of_data(&mut self) {
        self.groups
            .retain(|group| !group.anomaly().is_some_and(AnomalyKind::is_lack_of_data));
    }

    /// Adds a problem that Maelstrom accepts.
    pub fn add_stricter(&mut self, text: String) {
        self.insert(Problem::new(text), Rule::Stricter, false);
    }

    /// Adds a reply that Maelstrom's clients refuse.
    pub fn add_useless_reply(&mut self, text: String) {
        self.insert(Problem::new(text), Rule::UselessReply, false);
    }

    fn insert(&mut self, mut problem: Problem, rule: Rule, is_about_items: bool) {
        if let Some((end, _)) = problem.text.char_indices().nth(MAX_LENGTH) {
            problem.text.truncate(end);
            problem.text += "...";
        }
        let form = form(&problem.text);
        let of_rule = self.groups.iter().filter(|group| group.rule == rule);
        let is_full = of_rule.count() >= MAX_FORMS;
        match self.find_group(rule, &form) {
            // A transaction may make the same mistake twice.
            Some(group) if group.stored.iter().any(|each| each.text == problem.text) => {}
            Some(group) if group.stored.len() < MAX_PROBLEMS => group.stored.push(problem),
            Some(group) => group.more += 1,
            None if is_full => self.more[rule as usize] += 1,
            None => self.groups.push(Group {
                rule,
                is_about_items,
                form,
                stored: vec![problem],
                more: 0,
            }),
        }
    }

    fn find_group(&mut self, rule: Rule, form: &str) -> Option<&mut Group> {
        let mut groups = self.groups.iter_mut();
        groups.find(|group| group.rule == rule && group.form == form)
    }

    /// Adds a cause to each wrong answer to one of these clients. Returns whether there is such a problem.
    pub fn add_cause(&mut self, is_asked_by: impl Fn(usize) -> bool, cause: &str) -> bool {
        let problems = self.groups.iter_mut().flat_map(|group| &mut group.stored);
        let mut count = 0;
        for problem in problems.filter(|problem| problem.client.is_some_and(&is_asked_by)) {
            problem.text += &format!("; {cause}");
            count += 1;
        }
        count > 0
    }

    /// Adds all problems of another list behind the present ones.
    pub fn append(&mut self, other: &Problems) {
        for group in &other.groups {
            for problem in &group.stored {
                self.insert(problem.clone(), group.rule, group.is_about_items);
            }
            match self.find_group(group.rule, &group.form) {
                Some(own) => own.more += group.more,
                None => self.more[group.rule as usize] += group.more,
            }
        }
        for (more, others) in self.more.iter_mut().zip(other.more) {
            *more += others;
        }
        self.contradictions
            .extend(other.contradictions.iter().cloned());
    }

    /// The problems that break these rules: the first of each form, with the number of the others.
    pub fn select(&self, rules: &[Rule]) -> Vec<String> {
        let more: u64 = rules.iter().map(|&rule| self.more[rule as usize]).sum();
        let more = (more > 0).then(|| format!("and {more} more"));
        self.groups_of(rules)
            .map(Group::summary)
            .chain(more)
            .collect()
    }

    /// The first problem that breaks one of these rules, without the number of similar ones.
    pub fn first(&self, rules: &[Rule]) -> Option<&str> {
        Some(&self.groups_of(rules).next()?.stored[0].text)
    }

    /// Whether this text is a stored problem, possibly with a [cause](Self::add_cause) after it.
    pub fn contains(&self, text: &str) -> bool {
        let mut stored = self.groups.iter().flat_map(|group| &group.stored);
        stored.any(|problem| {
            let rest = text.strip_prefix(&problem.text);
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with("; "))
        })
    }

    /// The anomalies in the [selection](Self::select), each with its kind.
    pub fn anomalies(&self, rules: &[Rule]) -> Vec<(AnomalyKind, String)> {
        self.groups_of(rules)
            .filter_map(|group| Some((group.anomaly()?, group.summary())))
            .collect()
    }

    /// The replies that Maelstrom's clients reject or cannot use.
    pub fn useless_replies(&self) -> Vec<String> {
        self.select(&[Rule::UselessReply])
    }

    fn groups_of(&self, rules: &[Rule]) -> impl Iterator<Item = &Group> {
        self.groups
            .iter()
            .filter(|group| rules.contains(&group.rule))
    }

    /// All stored problems, one by one.
    #[cfg(test)]
    pub fn all(&self) -> Vec<String> {
        let groups = self.groups.iter();
        let stored = groups.flat_map(|group| &group.stored);
        stored.map(|problem| problem.text.clone()).collect()
    }

    /// A verdict that consists of these problems.
    pub fn verdict(&self) -> Verdict {
        Verdict {
            problems: self.clone(),
            ..Verdict::default()
        }
    }
}

impl Problem {
    fn new(text: String) -> Problem {
        Problem {
            text,
            client: None,
            anomaly: None,
        }
    }
}

impl Group {
    fn anomaly(&self) -> Option<AnomalyKind> {
        self.stored[0].anomaly
    }

    /// The first problem, with the number of the others.
    fn summary(&self) -> String {
        let first = &self.stored[0].text;
        match self.stored.len() as u64 - 1 + self.more {
            0 => first.clone(),
            others => format!("{first} (and {others} more like this)"),
        }
    }
}

/// The form of a problem: its words without names, numbers and quoted values.
fn form(text: &str) -> String {
    // "1 value was known" and "2 values were known" have the same form.
    let plural = |word| match word {
        "value" => "values",
        "message" => "messages",
        "was" => "were",
        word => word,
    };
    let is_plain =
        |word: &&str| !word.contains(|c: char| c.is_ascii_digit() || "\"{}[]".contains(c));
    let words = text.split(' ').filter(is_plain);
    let words = words.filter(|word| !["and", "more"].contains(word));
    words.map(plural).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workloads::OperationId;

    #[test]
    fn a_problem_that_is_added_twice_is_listed_once() {
        let mut problems = Problems::default();
        problems.add_stricter("T87 reads nothing".into());
        problems.add_stricter("T87 reads nothing".into());
        assert_eq!(problems.all(), ["T87 reads nothing"]);
    }

    #[test]
    fn of_the_problems_that_differ_only_in_names_and_values_the_first_is_listed_with_their_number()
    {
        let mut problems = Problems::default();
        problems.add("n1 is missing 1 value that was acknowledged or seen: 7".into());
        for number in (0..MAX_PROBLEMS + 5).chain([0, 1]) {
            problems.add(format!(
                "value {number} is lost, and n1 shows {{\"a\":[{number}]}}"
            ));
        }
        problems
            .add("n2 is missing 3 values that were acknowledged or seen: 7, 8 and 1 more".into());
        let expected = [
            "n1 is missing 1 value that was acknowledged or seen: 7 (and 1 more like this)",
            "value 0 is lost, and n1 shows {\"a\":[0]} (and 24 more like this)",
        ];
        assert_eq!(problems.select(Rule::STRICT), expected);
    }

    #[test]
    fn replies_that_maelstrom_refuses_have_a_list_of_their_own() {
        let mut problems = Problems::default();
        (1..=5).for_each(|reply| problems.add_useless_reply(format!("reply {reply}")));
        assert_eq!(problems.select(Rule::STRICT), [""; 0]);
        assert_eq!(
            problems.useless_replies(),
            ["reply 1 (and 4 more like this)"]
        );
    }

    #[test]
    fn a_cause_is_added_only_to_the_problems_of_its_node() {
        let mut problems = Problems::default();
        for client in [1, 10] {
            let read = OperationId {
                client,
                ..OperationId::default()
            };
            let text = format!("n{client}'s final read returned 3");
            problems.add_about(Contradiction::new("sum", "wrong sum", [], read, text));
        }
        assert!(problems.add_cause(|client| client == 1, "it was shown an old state"));
        assert!(!problems.add_cause(|client| client == 2, "it was shown an old state"));
        let expected = [
            "n1's final read returned 3; it was shown an old state",
            "n10's final read returned 3",
        ];
        assert_eq!(problems.all(), expected);
    }
}
