//! One spelling for each JSON value, so that values can be compared as text.
//!
//! Maelstrom parses and re-encodes every message: `1e3` arrives as `1000.0`, and an object's
//! members may arrive in another order. No workload may take those for two values.

use std::collections::BTreeMap;

use super::Json;

impl<'a> Json<'a> {
    /// The same value, with each object's members sorted by name, and each number that has a
    /// fraction or an exponent spelled as the nearest `f64`. Integers of any size stay exact, and
    /// `1` still differs from `1.0`.
    pub fn to_canonical(&self) -> Json<'a> {
        match self {
            Json::Number(text) if text.contains(['.', 'e', 'E']) => match text.parse::<f64>() {
                Ok(float) if float.is_finite() => Json::Number(format!("{float:?}").into()),
                _ => self.clone(),
            },
            Json::Array(elements) => Json::Array(elements.iter().map(Json::to_canonical).collect()),
            Json::Object(members) => {
                // If a name is repeated, the last one wins, as in `Json::get`.
                let mut sorted = BTreeMap::new();
                for (name, value) in members {
                    sorted.insert(name.clone(), value.to_canonical());
                }
                Json::Object(sorted.into_iter().collect())
            }
            _ => self.clone(),
        }
    }
}
