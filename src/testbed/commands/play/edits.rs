//! Compiles the node again whenever the user has changed its source.

use std::fs;
use std::path::PathBuf;

use crate::nodes::choice;
use crate::nodes::compiler::{self, BuildError, Product};
use crate::nodes::program::Program;
use crate::nodes::tested::TestedNode;

/// A node's source, as it was for the build that runs.
pub struct Edits {
    source: PathBuf,
    /// Each of its files, and the content, if it could be read.
    files: Vec<(PathBuf, Option<Vec<u8>>)>,
    is_simulated: bool,
}

impl Edits {
    /// Watches the source of `node`, if it has one. For the star that a clone's `run.sh` has built,
    /// that is the clone's.
    pub fn watch(node: &TestedNode) -> Option<Edits> {
        let program = node.program()?;
        let (source, paths) = if program.is_source {
            (program.to_path_buf(), compiler::list_files(program))
        } else {
            let source = choice::find_clones_star().filter(|_| program.is_star())?;
            let modules = fs::read_dir(source.with_extension("")).ok()?.flatten();
            let paths = modules
                .map(|it| it.path())
                .chain([source.clone()])
                .collect();
            (source, paths)
        };

        Some(Edits {
            source,
            files: read_all(paths),
            is_simulated: node.can_be_simulated(),
        })
    }

    /// Compiles the source if it has changed, and returns the node that it then is.
    ///
    /// # Errors
    ///
    /// The compiler's messages, or why the session cannot go on with this edit.
    pub fn compile(&mut self) -> Result<Option<TestedNode>, String> {
        let is_same = |(path, content): &(PathBuf, _)| fs::read(path).ok() == *content;
        if self.files.iter().all(is_same) {
            return Ok(None);
        }

        // The files are read before the build that will run, so that no edit goes unnoticed.
        let source = &self.source;
        compiler::recompile(source, Product::Object).map_err(describe_error)?;
        let files = read_all(compiler::list_files(source));

        let program = Program::identify(source).map_err(|error| error.0)?;
        let node = TestedNode::from(program).for_stories();
        if node.can_be_simulated() != self.is_simulated {
            let name = source.display();
            return Err(format!(
                "this edit changes which clock the node runs on: start play again, with --bin {name}"
            ));
        }

        let product = if self.is_simulated {
            Product::Stepper
        } else {
            Product::Executable
        };
        compiler::recompile(source, product).map_err(describe_error)?;
        self.files = files;
        Ok(Some(node))
    }
}

fn read_all(paths: Vec<PathBuf>) -> Vec<(PathBuf, Option<Vec<u8>>)> {
    let read = |path: PathBuf| (path.clone(), fs::read(path).ok());
    paths.into_iter().map(read).collect()
}

/// The compiler's first error. The later ones often follow from it, and would push the story off the
/// screen.
fn describe_error(BuildError { failure, output }: BuildError) -> String {
    match output.split("\n\n").find(|it| it.starts_with("error")) {
        Some(first) => format!("{first}\n\n{failure}. The terminal has all of rustc's messages."),
        None => failure.text,
    }
}
