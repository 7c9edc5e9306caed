//! Checks each figure in a page's prose against the mark that gives its source.

/// A figure with its mark.
pub struct Figure<'a> {
    /// The number's byte offset in the page.
    pub start: usize,
    pub number: &'a str,
    /// The mark without its brackets: `out`, or a formula after `=`.
    pub mark: &'a str,
}

pub fn find_figures(text: &str) -> Vec<Figure<'_>> {
    let mut figures = Vec::new();
    for (mark_start, _) in text.match_indices("<!--") {
        let rest = &text[mark_start + 4..];
        // Code block marks start with a space.
        if rest.starts_with(' ') {
            continue;
        }
        let (mark, _) = rest.split_once("-->").expect("the end of a mark");
        let before = &text[..mark_start];
        let last_digit = before.rfind(|c: char| c.is_ascii_digit());
        let end = last_digit.expect("a figure before its mark") + 1;
        let is_part = |c: char| c.is_ascii_digit() || c == '.';
        let start = text[..end].rfind(|c| !is_part(c)).map_or(0, |at| at + 1);
        figures.push(Figure {
            start,
            number: &text[start..end],
            mark: mark.trim(),
        });
    }
    figures
}

/// A figure that doesn't match the printed output.
pub struct Mismatch {
    pub reason: String,
    /// The correct number, if the mark is a formula.
    pub right_number: Option<String>,
}

/// Checks a figure against `printed`, the output of all the page's commands.
pub fn check_figure(figure: &Figure<'_>, printed: &str) -> Option<Mismatch> {
    let Some(formula) = figure.mark.strip_prefix('=') else {
        assert_eq!(figure.mark, "out", "a mark is out or a formula");
        return (!has_number(printed, figure.number)).then(|| Mismatch {
            reason: "is not printed".into(),
            right_number: None,
        });
    };
    let rest = formula.trim();
    match (Formula { rest, printed }).sum() {
        Err(reason) => Some(Mismatch {
            reason,
            right_number: None,
        }),
        Ok(result) => {
            let decimals = figure.number.split_once('.');
            let decimals = decimals.map_or(0, |(_, decimals)| decimals.len());
            let result = format!("{result:.decimals$}");
            (result != figure.number).then(|| Mismatch {
                reason: format!("is {result}"),
                right_number: Some(result),
            })
        }
    }
}

/// Whether `text` contains `number`, other than as part of a longer one.
fn has_number(text: &str, number: &str) -> bool {
    let is_no_digit = |c: char| !c.is_ascii_digit();
    text.match_indices(number).any(|(at, _)| {
        let (before, after) = (&text[..at], &text[at + number.len()..]);
        let last = before.chars().next_back();
        let next = after.strip_prefix('.').unwrap_or(after).chars().next();
        last.is_none_or(|c| is_no_digit(c) && c != '.') && next.is_none_or(is_no_digit)
    })
}

/// Evaluates arithmetic with `+ - * /` and parentheses. A number in braces must appear in
/// `printed`.
struct Formula<'a> {
    /// The input still to evaluate.
    rest: &'a str,
    printed: &'a str,
}

impl Formula<'_> {
    /// Consumes `sign` if it comes next, and returns whether it did.
    fn skip(&mut self, sign: char) -> bool {
        let rest = self.rest.trim_start().strip_prefix(sign);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn sum(&mut self) -> Result<f64, String> {
        let mut sum = self.product()?;
        loop {
            if self.skip('+') {
                sum += self.product()?;
            } else if self.skip('-') {
                sum -= self.product()?;
            } else {
                return Ok(sum);
            }
        }
    }

    fn product(&mut self) -> Result<f64, String> {
        let mut product = self.factor()?;
        loop {
            if self.skip('*') {
                product *= self.factor()?;
            } else if self.skip('/') {
                product /= self.factor()?;
            } else {
                return Ok(product);
            }
        }
    }

    /// Evaluates a number or a sum in parentheses.
    fn factor(&mut self) -> Result<f64, String> {
        if self.skip('(') {
            let sum = self.sum()?;
            assert!(self.skip(')'), "no ')' before '{}'", self.rest);
            return Ok(sum);
        }
        let must_be_printed = self.skip('{');
        self.rest = self.rest.trim_start();
        let end = self.rest.find(|c: char| !c.is_ascii_digit() && c != '.');
        let (number, rest) = self.rest.split_at(end.unwrap_or(self.rest.len()));
        self.rest = rest;
        if must_be_printed {
            assert!(self.skip('}'), "no '}}' before '{}'", self.rest);
            if !has_number(self.printed, number) {
                return Err(format!("needs {number}, which is not printed"));
            }
        }
        number.parse().map_err(|_| format!("no number: '{number}'"))
    }
}
