//! A run's settings, as the terminal and the report show them.

use std::time::Duration;

use super::summary::{Layout, millis};
use crate::run::options::{self, Job, Options};
use crate::sim::world::network::Distribution;
use crate::support::words::{list, plural};

fn seconds(time: Duration) -> String {
    format!("{} s", time.as_secs_f64())
}

fn percent(chance: f64) -> String {
    // As an `f64`, the product would print with a rounding error, as in 7.000000000000001.
    format!("{}%", (chance * 100.0) as f32)
}

/// The name and value of each setting, for the HTML report. Faults, losses and stalls are omitted
/// if there are none.
pub fn settings(options: &Options) -> Vec<(&'static str, String)> {
    let network = &options.network;
    let mut settings = Vec::new();
    let mut add = |is_shown: bool, name, value| settings.extend(is_shown.then_some((name, value)));
    add(true, "nodes", options.nodes.count.to_string());
    let (latency, distribution) = (millis(network.latency), network.latency_dist.name());
    add(true, "latency", format!("{latency} {distribution}"));
    add(true, "load", load(options));
    add(network.loss > 0.0, "lost", percent(network.loss));
    add(
        network.duplicate > 0.0,
        "duplicated",
        percent(network.duplicate),
    );
    let service = format!("{} per message", millis(network.service));
    add(!network.service.is_zero(), "inbox", service);
    add(
        !options.faults.stall.is_zero(),
        "stalls of a node",
        stalls(options),
    );
    let faults = format!(
        "{}, about every {}",
        options.fault_names(" "),
        seconds(options.faults.interval)
    );
    add(!options.faults.types.is_empty(), "faults", faults);
    add(options.nodes.volatile, "journals", "none".into());
    add(true, "quiet at the end", seconds(options.load.quiet));
    // Maelstrom has no seed, so no two runs are the same.
    add(!options.maelstrom, "seed", options.seed.to_string());
    let clock = if options.maelstrom {
        "real, on Maelstrom"
    } else if options.virtual_time {
        "virtual, nodes in memory"
    } else {
        "real, one process per node"
    };
    add(true, "clock", clock.into());
    match (
        &options.nodes.bin,
        options::node_config(&options.nodes.args),
    ) {
        (None, Ok(config)) => {
            add(true, "latency target", millis(config.within));
            add(true, "hubs", options.hubs().to_string());
        }
        (Some(bin), _) => add(true, "node", bin.display().to_string()),
        (None, Err(_)) => {}
    }
    let arguments = options.nodes.args.join(" ");
    add(!arguments.is_empty(), "node options", arguments);
    settings
}

fn load(options: &Options) -> String {
    format!(
        "{} ops/s for {}",
        options.load.rate,
        seconds(options.load.time_limit)
    )
}

fn stalls(options: &Options) -> String {
    format!(
        "up to {} every {}",
        millis(options.faults.stall),
        seconds(options.faults.stall_every)
    )
}

/// The line that introduces a run in the terminal, followed by a blank line.
pub fn headline(options: &Options, layout: Layout) -> String {
    let network = &options.network;
    let mut parts = vec![format!(
        "{}: {}",
        options.workload.name(),
        plural(options.nodes.count, "node")
    )];
    if let Some(name) = options.nodes.bin.as_ref().and_then(|bin| bin.file_name()) {
        parts[0] += &format!(" running {}", name.display());
    }
    let mut add = |is_shown: bool, part: String| parts.extend(is_shown.then_some(part));
    let latency = match network.latency_dist {
        Distribution::Constant => millis(network.latency),
        other => format!("{} {}", millis(network.latency), other.name()),
    };
    add(!network.latency.is_zero(), format!("{latency} latency"));
    add(true, load(options));
    add(
        network.loss > 0.0,
        format!("{} loss", percent(network.loss)),
    );
    add(
        network.duplicate > 0.0,
        format!("{} duplication", percent(network.duplicate)),
    );
    add(
        !network.service.is_zero(),
        format!("{} service time", millis(network.service)),
    );
    add(
        !options.faults.stall.is_zero(),
        format!("stalls of {}", stalls(options)),
    );
    // `partition` and `crash` always have faults, and list them.
    let faults: Vec<String> = options
        .faults
        .types
        .iter()
        .map(|fault_type| format!("{}s", fault_type.name()))
        .collect();
    add(
        !faults.is_empty() && !matches!(options.job, Job::Partition | Job::Crash),
        format!("with {}", list(&faults)),
    );
    add(options.nodes.volatile, "no journals".into());
    add(
        !options.nodes.args.is_empty(),
        format!("node options: {}", options.nodes.args.join(" ")),
    );
    let reason = if options.chooses_seed() {
        ", chosen to separate nodes"
    } else {
        ""
    };
    let mode = if options.maelstrom {
        "on Maelstrom".into()
    } else if options.virtual_time {
        format!("simulated, seed {}{reason}", options.seed)
    } else {
        format!("seed {}{reason}", options.seed)
    };
    let last = parts.len() - 1;
    parts[last] += &format!(" ({mode})");
    layout.list(&parts) + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_text::Text;

    fn headline_of(line: &str) -> String {
        let args: Vec<String> = line.split_whitespace().map(String::from).collect();
        let options = Options::new(Job::Efficient).with(&args).expect(line);
        headline(&options, Layout::for_stdout(&options))
    }

    #[test]
    fn settings_are_shown_without_rounding_errors() {
        let headline = headline_of("--latency 1001 --loss 0.07");
        headline.assert_contains(" 1001 ms latency");
        headline.assert_contains(" 7% loss");
    }

    #[test]
    fn the_headline_omits_unused_settings() {
        assert_eq!(
            headline_of("--seed 3 --virtual"),
            "broadcast: 25 nodes, 100 ms latency, 100 ops/s for 20 s (simulated, seed 3)\n\n"
        );
        assert_eq!(
            headline_of("--seed 3 --loss 0.05 --service-ms 0.5 --nemesis kill,pause -- --hubs 2"),
            "broadcast: 25 nodes, 100 ms latency, 100 ops/s for 20 s, 5% loss,\n  \
             0.5 ms service time, with kills and pauses, node options: --hubs 2 (seed 3)\n\n"
        );
    }
}
