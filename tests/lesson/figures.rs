//! Checks each figure in a page's prose against the marker that says where it comes from.

/// A figure and its marker.
pub struct Figure<'a> {
    /// The number's byte offset in the page.
    pub start: usize,
    pub number: &'a str,
    /// The marker's contents: `out`, or a formula after `=`.
    pub marker: &'a str,
}

pub fn find_figures(text: &str) -> Vec<Figure<'_>> {
    let mut figures = Vec::new();
    for (marker_start, _) in text.match_indices("<!--") {
        let rest = &text[marker_start + 4..];
        // Code block markers start with a space.
        if rest.starts_with(' ') {
            continue;
        }
        let (marker, _) = rest.split_once("-->").expect("`<!--` should have a `-->`");
        let before = &text[..marker_start];
        let last_digit = before.rfind(|c: char| c.is_ascii_digit());
        let end = last_digit.expect("a marker should follow a figure") + 1;
        let is_number_char = |c: char| c.is_ascii_digit() || c == '.';
        let start = text[..end]
            .rfind(|c| !is_number_char(c))
            .map_or(0, |at| at + 1);
        figures.push(Figure {
            start,
            number: &text[start..end],
            marker: marker.trim(),
        });
    }
    figures
}

/// Returns the number that a figure should be, given `printed`, the output of all the page's
/// commands. An error says why there is no such number.
pub fn expected_number(figure: &Figure<'_>, printed: &str) -> Result<String, String> {
    let Some(formula) = figure.marker.strip_prefix('=') else {
        assert_eq!(figure.marker, "out", "expected \"out\" or a formula");
        let number = has_number(printed, figure.number).then(|| figure.number.into());
        return number.ok_or("is not printed".into());
    };
    let rest = formula.trim();
    let result = Formula { rest, printed }.sum()?;
    let (_, decimals) = figure.number.split_once('.').unwrap_or_default();
    Ok(format!("{result:.*}", decimals.len()))
}

/// Whether `text` contains `number`, other than as part of a longer one.
fn has_number(text: &str, number: &str) -> bool {
    let is_non_digit = |c: char| !c.is_ascii_digit();
    text.match_indices(number).any(|(at, _)| {
        let (before, after) = (&text[..at], &text[at + number.len()..]);
        let last = before.chars().next_back();
        let next = after.strip_prefix('.').unwrap_or(after).chars().next();
        last.is_none_or(|c| is_non_digit(c) && c != '.') && next.is_none_or(is_non_digit)
    })
}

/// Evaluates arithmetic with `+ - * /` and parentheses. A number in braces must appear in
/// `printed`.
struct Formula<'a> {
    /// The remaining input.
    rest: &'a str,
    printed: &'a str,
}

impl Formula<'_> {
    /// Consumes `symbol` if it comes next, and returns whether it did.
    fn skip(&mut self, symbol: char) -> bool {
        let rest = self.rest.trim_start().strip_prefix(symbol);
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
            assert!(self.skip(')'), "expected ')' before '{}'", self.rest);
            return Ok(sum);
        }
        let must_be_printed = self.skip('{');
        self.rest = self.rest.trim_start();
        let end = self.rest.find(|c: char| !c.is_ascii_digit() && c != '.');
        let (number, rest) = self.rest.split_at(end.unwrap_or(self.rest.len()));
        self.rest = rest;
        if must_be_printed {
            assert!(self.skip('}'), "expected '}}' before '{}'", self.rest);
            if !has_number(self.printed, number) {
                return Err(format!("needs {number}, which is not printed"));
            }
        }
        number.parse().map_err(|_| format!("no number: '{number}'"))
    }
}
