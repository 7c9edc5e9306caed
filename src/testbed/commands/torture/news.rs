//! Decides which failure to show the user while stories are still playing.

use super::plays::{Ended, Finding};
use crate::commands::torture::stories::BuiltIn;

/// The simplest story that has failed so far.
pub struct News<'a> {
    /// The story's index.
    pub index: usize,
    pub finding: &'a Finding,
    /// Whether all simpler stories have ended, so that none can take its place.
    pub is_settled: bool,
}

/// Picks the failure to tell the user about while other stories are still playing: that of the
/// simplest story. Returns `None` if none has failed, or if a play that may give a better failure
/// to show will end soon.
///
/// `stories` are sorted simplest first. Those with the same name differ only in their seeds.
/// `ended` maps the index of each story whose play has ended to its finding, if there is one.
pub fn find_news<'a>(stories: &[BuiltIn], ended: &'a Ended) -> Option<News<'a>> {
    let failures: Vec<(usize, &Finding)> = ended
        .iter()
        .filter_map(|(index, finding)| Some((*index, finding.as_ref()?)))
        .filter(|(_, finding)| finding.symptom.is_failure())
        .collect();
    let &(simplest, _) = failures.first()?;
    let is_same_story = |index: usize| stories[index].name == stories[simplest].name;

    // A rival is an unfinished play of a simpler story, or of the failed story with another seed.
    // Wait for a rival only if its story takes at most as long as the failed story.
    let shortest_rival = (0..stories.len())
        .filter(|&index| index < simplest || is_same_story(index))
        .filter(|index| !ended.contains_key(index))
        .map(|index| stories[index].duration())
        .min();
    if shortest_rival.is_some_and(|rival| rival <= stories[simplest].duration()) {
        return None;
    }

    // Of that story's seeds, take the one with the most serious failure.
    let (index, finding) = failures
        .into_iter()
        .filter(|(index, _)| is_same_story(*index))
        .min_by_key(|(_, finding)| finding.order())?;
    Some(News {
        index,
        finding,
        is_settled: shortest_rival.is_none(),
    })
}

#[cfg(test)]
mod tests {
    use hubcast::workload_name::Name;

    use super::*;
    use crate::commands::torture::stories::for_workload;
    use crate::support::failure::Failure;

    #[test]
    fn a_failure_is_told_without_waiting_for_longer_stories() {
        let stories = for_workload(Name::Broadcast);
        let tell = |passed: &[usize], failed| {
            let mut ended: Ended = passed.iter().map(|index| (*index, None)).collect();
            ended.insert(
                failed,
                Some(Finding::abort(&Failure::died(0), &Default::default())),
            );
            find_news(&stories, &ended).map(|news| (stories[news.index].name, news.is_settled))
        };

        assert_eq!(tell(&[], 0), Some(("one", true)));
        assert_eq!(tell(&[], 1), None);
        assert_eq!(tell(&[0, 1, 2, 3], 5), Some(("unheard", false)));
    }
}
