//! Draws commands for the nodes in `tests/designs/`, whose table says what each must pass or fail.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::Command;

use crate::processes::{output, quote, root, testbed};
use crate::random::Random;
use crate::search::added;
use crate::search::recording::Recording;

const TABLE: &str = include_str!("../../designs/designs.txt");

/// A `pass` row of the table: what a correct design is entitled to pass.
struct Entitlement {
    workloads: &'static str,
    model: &'static str,
    faults: &'static str,
    nodes: usize,
    /// In milliseconds.
    latency: usize,
    rate: usize,
    strict: &'static str,
    challenges: &'static str,
}

/// A command whose verdict on a design is known.
pub struct Trial {
    design: &'static str,
    args: String,
    /// The lines of `drawn.story`.
    story: Vec<String>,
    is_correct: bool,
}

/// The table's rows of one kind, as words, without the first.
fn list_rows(kind: &str) -> Vec<Vec<&'static str>> {
    let rows = TABLE.lines().map(|line| line.split('#').next().unwrap());
    let rows = rows.map(|row| Vec::from_iter(row.split_whitespace()));
    let chosen = rows.filter(|words| words.first() == Some(&kind));
    chosen.map(|words| words[1..].to_vec()).collect()
}

impl Trial {
    /// Successive seeds go through the table's rows.
    pub fn draw(seed: u64) -> Trial {
        let (correct, broken) = (list_rows("pass"), list_rows("fail"));
        let index = seed as usize % (correct.len() + broken.len());
        let is_correct = index < correct.len();
        let row = correct.iter().chain(&broken).nth(index).unwrap();

        let (mut args, story) = if is_correct {
            Entitlement::read(row).draw_command(&mut Random::new(seed))
        } else {
            (row[1..].join(" "), Vec::new())
        };
        if !args.starts_with("torture") && story.is_empty() {
            args += &format!(" --seed {seed} --virtual");
        }

        Trial {
            design: row[0],
            args,
            story,
            is_correct,
        }
    }

    /// Runs the command in `dir`, and keeps the node's build in `builds`. The error says what is
    /// wrong, and how to repeat it.
    pub fn check(&self, dir: &Path, builds: &Path) -> Result<(), String> {
        fs::write(dir.join("drawn.story"), self.story.join("\n")).unwrap();
        let (workload, _) = self.design.split_once('-').unwrap();
        let source = root().join(format!("tests/designs/{workload}.rs"));
        let args = format!("{} --bin {}", self.args, quote(source));

        let mut command = testbed(dir, &args);
        command.env("DESIGN", self.design);
        command.env("HUBCAST_BUILDS", builds);
        self.check_verdict(&mut command).map_err(|problem| {
            let (dir, design) = (dir.display(), self.design);
            format!("{problem}\n# In {dir}: DESIGN={design} hubcast {args}")
        })
    }

    fn check_verdict(&self, command: &mut Command) -> Result<(), String> {
        let exited = output(&mut *command);
        if exited.status != Some(if self.is_correct { 0 } else { 1 }) {
            return Err(format!("the verdict is wrong:\n{}", exited.printed()));
        }

        // A broken node must get a verdict, and not just any error.
        let has_verdict = |line: &str| line.starts_with("FAIL") || line.starts_with("LATE");
        if !self.is_correct && !exited.stdout.lines().any(has_verdict) {
            return Err(format!("there is no verdict:\n{}", exited.printed()));
        }

        let report = exited
            .stdout
            .lines()
            .find_map(|it| it.strip_prefix("report: "));
        if let Some(report) = report.filter(|_| self.args.contains(" -w txn")) {
            let dir = command.get_current_dir().unwrap().join(report);
            let run = Recording::read(dir.parent().unwrap(), exited.status, String::new());
            if let Some(rule) = added::find_broken_rule(&run) {
                return Err(format!("the run breaks the rule that {rule}"));
            }
        }
        Ok(())
    }
}

/// Picks one of the `choices` that are at most `limit`.
fn pick_up_to(limit: usize, choices: &[usize], random: &mut Random) -> usize {
    random.pick(&choices[..choices.partition_point(|it| *it <= limit)])
}

fn pick_from_list(list: &'static str, random: &mut Random) -> &'static str {
    random.pick(&Vec::from_iter(list.split(',')))
}

/// The step of a story that writes, in the workloads that `torture` has stories for.
fn find_write(workload: &str) -> Option<&'static str> {
    match workload {
        "broadcast" => Some("broadcast"),
        "kafka" => Some("send"),
        "g-counter" | "pn-counter" => Some("add"),
        _ => None,
    }
}

/// The cluster of a trial.
#[derive(Clone, Copy)]
struct Cluster {
    workload: &'static str,
    nodes: usize,
    /// In milliseconds.
    latency: usize,
}

impl Entitlement {
    fn read(row: &[&'static str]) -> Entitlement {
        Entitlement {
            workloads: row[1],
            model: row[2],
            faults: row[3],
            nodes: row[4].parse().unwrap(),
            latency: row[5].parse().unwrap(),
            rate: row[6].parse().unwrap(),
            strict: row[7],
            challenges: row[8],
        }
    }

    /// Returns the arguments of a command, and the story that it reads.
    fn draw_command(&self, random: &mut Random) -> (String, Vec<String>) {
        let workload = pick_from_list(self.workloads, random);
        let latencies = [0, 0, 10, 30, 100, 100, 300, 500, 1000];
        let cluster = Cluster {
            workload,
            nodes: pick_up_to(self.nodes, &[1, 2, 3, 3, 5, 5, 9, 15, 25], random),
            latency: pick_up_to(self.latency, &latencies, random),
        };

        let has_write = find_write(workload).is_some();
        let weighted_commands = [
            ("test", 8, true),
            ("workload", 8, true),
            ("partition", 6, true),
            ("crash", 5, self.faults.contains('k')),
            ("trace", 5, has_write || workload == "txn-rw-register"),
            ("torture", 1, has_write),
            ("challenges", 1, self.challenges != "-"),
        ];
        let possible = weighted_commands
            .iter()
            .filter(|(.., is_possible)| *is_possible);
        let lots = Vec::from_iter(possible.flat_map(|(name, weight, _)| vec![*name; *weight]));

        let args = match random.pick(&lots) {
            "trace" => return ("trace drawn.story".into(), self.draw_story(cluster, random)),
            "torture" => format!("torture -w {workload}"),
            "challenges" => format!("challenges {}", pick_from_list(self.challenges, random)),
            command => self.draw_run(command, cluster, random),
        };
        (args, Vec::new())
    }

    /// Draws the arguments of a run with a random load.
    fn draw_run(&self, command: &str, cluster: Cluster, random: &mut Random) -> String {
        let fault_chance = match command {
            "crash" => 100,
            "partition" => 0,
            _ => 25,
        };
        let mut faults = vec![('p', "partition"), ('k', "kill"), ('l', "pause")];
        faults.retain(|(letter, _)| self.faults.contains(*letter) && random.chance(fault_chance));
        let has_faults = command == "partition" || !faults.is_empty();

        let Cluster {
            workload, latency, ..
        } = cluster;
        let nodes = cluster.nodes.max(if has_faults { 3 } else { 1 });

        // A `cas` rarely matches, and in `test` one must.
        let (rate, seconds) = if workload == "lin-kv" {
            (self.rate, 20)
        } else {
            let rate = pick_up_to(self.rate, &[10, 30, 30, 100], random);
            (rate, random.pick(&[8, 12, 20]))
        };

        let mut args = format!(
            "{command} -w {workload} --node-count {nodes} --latency {latency} --rate {rate} \
             --time-limit {seconds}"
        );
        if !faults.is_empty() {
            let names = Vec::from_iter(faults.iter().map(|(_, name)| *name)).join(",");
            let interval = random.pick(&["0.5", "1", "1.5"]);
            args += &format!(" --nemesis {names} --nemesis-interval {interval}");
        }
        if self.model != "-" {
            args += &format!(" --consistency-models {}", self.model);
        }
        args + &self.draw_options(command, cluster, random)
    }

    /// Draws from the table's `may` rows.
    fn draw_options(&self, command: &str, cluster: Cluster, random: &mut Random) -> String {
        let mut traits = vec!["any", command, cluster.workload, self.strict];
        traits.extend(self.faults.matches(char::is_alphabetic));
        if (1..=self.latency).contains(&(3 * cluster.latency)) {
            traits.push("jitter");
        }

        let mut options = String::new();
        for row in list_rows("may") {
            if traits.contains(&row[0]) && random.chance(25) {
                options += &format!(" {}", row[1]);
                if row.len() > 2 {
                    options += &format!(" {}", random.pick(&row[2..]));
                }
            }
        }
        options
    }

    /// One request that has time alone, and then a few more amid faults, which end before 8 s.
    fn draw_story(&self, cluster: Cluster, random: &mut Random) -> Vec<String> {
        let (workload, nodes) = (cluster.workload, cluster.nodes.max(2));
        let later = Vec::from_iter((0..2 + random.below(6)).map(|_| 4000 + 100 * random.below(30)));
        let times = BTreeSet::from_iter([0].into_iter().chain(later));

        let mut steps = BTreeSet::new();
        for (time, value) in times.into_iter().zip(1..) {
            let first = random.below(nodes);
            let second = (first + 1 + random.below(nodes - 1)) % nodes;
            let [node, other] = [first, second].map(|it| format!("n{it}"));

            if let Some(write) = find_write(workload) {
                steps.insert((time, format!("{write} {node} {value}")));
                steps.extend(
                    random
                        .chance(30)
                        .then(|| (time + 80, format!("read {other}"))),
                );
            } else {
                let (read, written) = (value % 2, value % 3);
                steps.insert((time, format!("txn {node} r {read} w {written} {value}")));
            }

            let link = format!("{node} {other}");
            let faults = Vec::from_iter(self.faults.chars().chain(['-'; 2]));
            steps.extend(match random.pick(&faults) {
                _ if time == 0 => vec![],
                'p' => vec![(time, format!("cut {node}")), (7500, "heal".into())],
                'l' if random.chance(50) => vec![(time, format!("lose {link}"))],
                'l' => vec![(time, format!("delay {link} by 600"))],
                'd' => vec![(time, format!("duplicate {link} after 600"))],
                'k' => vec![
                    (time + value, format!("kill {node}")),
                    (time + 60, format!("start {node}")),
                ],
                _ => vec![],
            });
        }

        let mut lines = vec![
            format!("workload {workload}"),
            format!("nodes {nodes}"),
            format!("latency {}", cluster.latency),
        ];
        lines.extend(find_write(workload).map(|_| "expect all".into()));
        lines.extend(steps.iter().map(|(time, step)| format!("{time} {step}")));
        lines
    }
}
