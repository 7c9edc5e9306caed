//! Declares a command's options. A test checks the declarations against the help.

/// An option's names, and whether it takes a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Spec {
    pub long: &'static str,
    pub short: Option<&'static str>,
    pub takes_value: bool,
}

/// The options that a run forwards to its nodes. The testbed sets `--workload` itself.
pub const NODE_OPTIONS: &[Spec] = &[
    Spec::value("--within-ms"),
    Spec::value("--hubs"),
    Spec::value("--data-dir"),
    Spec::value("--log"),
    Spec::value("--pace"),
];

impl Spec {
    pub const fn flag(long: &'static str) -> Spec {
        Spec {
            long,
            short: None,
            takes_value: false,
        }
    }

    pub const fn value(long: &'static str) -> Spec {
        Spec {
            takes_value: true,
            ..Spec::flag(long)
        }
    }

    /// Adds a short name.
    pub const fn or(self, short: &'static str) -> Spec {
        Spec {
            short: Some(short),
            ..self
        }
    }
}

/// Looks up an option by either of its names.
pub fn find_option(specs: &[Spec], name: &str) -> Option<Spec> {
    let has_name = |spec: &Spec| spec.long == name || spec.short == Some(name);
    specs.iter().copied().find(has_name)
}

/// Whether `name` is an option that takes a value.
pub fn takes_value(specs: &[Spec], name: &str) -> bool {
    find_option(specs, name).is_some_and(|spec| spec.takes_value)
}
