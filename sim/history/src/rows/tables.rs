//! The result of one reading of the stores.

use std::ops::Deref;
use std::sync::Arc;

use super::table::Table;
use crate::changes::stream::Stream;

/// The tables of one reading, which several histories may share.
#[derive(Clone, Default, Debug)]
pub struct Tables {
    all: Arc<[Table]>,
    streams: Arc<[Stream]>,
}

impl Tables {
    /// Sets the streams of the servers, which have led to these rows.
    #[must_use]
    pub fn with_streams(self, streams: Vec<Stream>) -> Self {
        Self { streams: streams.into(), ..self }
    }

    pub(crate) fn streams(&self) -> &[Stream] {
        &self.streams
    }
}

impl FromIterator<Table> for Tables {
    fn from_iter<I: IntoIterator<Item = Table>>(tables: I) -> Self {
        Self { all: tables.into_iter().collect(), streams: Arc::default() }
    }
}

impl Deref for Tables {
    type Target = [Table];

    fn deref(&self) -> &[Table] {
        &self.all
    }
}

impl<'a> IntoIterator for &'a Tables {
    type Item = &'a Table;
    type IntoIter = std::slice::Iter<'a, Table>;

    fn into_iter(self) -> Self::IntoIter {
        self.all.iter()
    }
}
