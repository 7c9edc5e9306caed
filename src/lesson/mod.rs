//! The lesson: when may a node say ok? It begins with an empty file, and ends with a vote.
//!
//! The chapters are Markdown files in `src/lesson/`, and the reference pages are in `src/docs/`.
//!
// The pages link to files. For `cargo doc`, each is prefixed with `rustdoc-links.txt` and
// `rustdoc-pictures.txt`, whose link definitions take precedence. `tests/lesson/` generates both.
// Only `cargo doc` reads the pages, so editing one triggers no rebuild.
#![cfg_attr(not(doc), allow(missing_docs))]
// This page lies one directory above the others.
#![cfg_attr(doc, doc = "[star]: ../../star/index.html")]
#![cfg_attr(doc, doc = include_str!("../docs/rustdoc-links.txt"))]
#![cfg_attr(doc, doc = include_str!("README.md"))]

/// Declares a module for each page.
macro_rules! pages {
    ($($file:literal => $module:ident)*) => {$(
        #[cfg_attr(doc, doc = include_str!("../docs/rustdoc-links.txt"))]
        #[cfg_attr(doc, doc = include_str!("../docs/rustdoc-pictures.txt"))]
        #[cfg_attr(doc, doc = include_str!($file))]
        pub mod $module {}
    )*};
}

pages! {
    "01-one-value.md" => one_value
    "02-one-lost-message.md" => one_lost_message
    "03-silence.md" => silence
    "04-the-bill.md" => the_bill
    "05-the-bus.md" => the_bus
    "underneath.md" => underneath
    "the-poll-loop.md" => the_poll_loop
    "offsets.md" => offsets
    "reading-the-star.md" => reading_the_star
    "take-the-star-apart.md" => take_the_star_apart
    "the-full-node.md" => the_full_node
    "06-late-lost-or-dead.md" => late_lost_or_dead
    "07-the-hub-dies.md" => the_hub_dies
    "08-waking-up.md" => waking_up
    "09-sums.md" => sums
    "10-the-last-seat.md" => the_last_seat
    "11-two-tickets.md" => two_tickets
    "12-break-it-yourself.md" => break_it_yourself
    "13-somebody-elses-memory.md" => somebody_elses_memory
    "timetable.md" => the_timetable
    "../docs/README.md" => reference
    "../docs/star.md" => star
    "../docs/working-on-the-star.md" => working_on_the_star
    "../docs/installing.md" => installing
    "../docs/testing.md" => testing_your_node
    "../docs/failures.md" => failures
    "../docs/results.md" => results
    "../docs/results-json.md" => results_json
    "../docs/workloads.md" => workloads
    "../docs/stories.md" => stories
    "../docs/playground.md" => playground
    "../docs/maelstrom.md" => maelstrom
    "../docs/further-reading.md" => further_reading
    "../docs/changelog.md" => changelog
    "../docs/options.md" => options
    "../docs/journals.md" => journals
    "../docs/replicated-log.md" => replicated_log
    "../docs/protocol.md" => protocol
    "../docs/measurements.md" => measurements
    "../docs/mechanisms.md" => mechanisms
    "../docs/architecture.md" => architecture
    "../docs/contributing.md" => contributing
    "../docs/license.md" => license
}

/// Declares a deprecated module for each former page name.
macro_rules! earlier_names {
    ($($page:ident: $($module:ident)*;)*) => {$($(
        #[doc(hidden)]
        #[deprecated = concat!("this page is now `lesson::", stringify!($page), "`")]
        pub mod $module {}
    )*)*};
}

earlier_names! {
    one_value: flooding reading_a_trace reading_a_story write_your_own;
    one_lost_message: lost_values it_loses;
    the_bill: the_tree;
    the_bus: the_star batching misleading_metrics figures_that_fool;
    late_lost_or_dead: offsets_and_acks holes timeouts recovery one_way_cuts good_news;
    the_hub_dies: backup_hubs when_the_hub_is_away;
    waking_up: restarts incarnations anti_entropy durability;
    sums: counters joins transactions;
    the_last_seat: the_log one_log_three_services;
    break_it_yourself: testing how_we_know;
    the_timetable: the_promise round_trips;
}
