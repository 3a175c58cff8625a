//! The ids in the headers, the query and the body of a request.

use std::collections::BTreeMap;

use holdover_wire::field_name;
use holdover_wire::id_name::{Basis, basis, is_flag};

/// The value by which a server may recognise a request.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Id {
    /// Its header, or the path of its field.
    pub name: String,
    pub value: String,
    pub is_header: bool,
    pub basis: Basis,
}

impl Id {
    /// The ids of a request with these headers and [fields](crate::request_fields). A request with a key has no other id.
    pub fn all_of(headers: &[(String, String)], fields: &BTreeMap<String, String>) -> Vec<Self> {
        let of_fields = fields.iter().filter_map(|(name, value)| Self::new(name, value, false));
        let of_headers = headers.iter().filter_map(|(name, value)| Self::new(name, value, true));
        let ids: Vec<_> = of_fields.chain(of_headers).collect();
        match ids.iter().rfind(|id| id.basis == Basis::Key) {
            Some(key) => vec![key.clone()],
            None => ids,
        }
    }

    fn new(name: &str, value: &str, is_header: bool) -> Option<Self> {
        let basis = basis(name).filter(|basis| !is_header || *basis != Basis::Other)?;
        let is_value = !matches!(value, "" | "null") && !is_flag(name, value);
        is_value.then(|| Self { name: name.into(), value: value.into(), is_header, basis })
    }

    /// Whether a report must conceal it, like an `api_key`.
    pub fn may_be_credential(&self) -> bool {
        self.basis == Basis::Other && field_name::may_be_credential(&self.name, &self.value)
    }
}
