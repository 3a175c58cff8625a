//! The design with which a system is compared, which may not have been written yet.

use std::path::PathBuf;
use std::sync::Arc;

use holdover_model::design::Design;

use super::{AS_DESIGNED, Absence, Broken, Demand, Judge, Subscription};
use crate::world::Record;

#[doc(hidden)]
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum DesignSource {
    Loaded(Arc<Design>),
    /// The file does not exist, so a sweep proposes one.
    Missing(PathBuf),
}

/// The rule `as-designed` for a file that does not exist. It is never checked.
pub(crate) struct MissingDesign(pub(crate) PathBuf);

impl Judge for MissingDesign {
    fn sees(&mut self, _: &Record) -> Result<(), Broken> {
        Ok(())
    }

    fn heard(&self) -> Vec<(Subscription, bool)> {
        vec![(Subscription::event(AS_DESIGNED, format!("the file {}", self.0.display())), false)]
    }

    fn design(&self) -> Option<DesignSource> {
        Some(DesignSource::Missing(self.0.clone()))
    }

    fn absence(&self) -> Absence {
        Absence::Fails
    }

    fn demands(&self) -> Vec<Demand> {
        vec![Demand { name: AS_DESIGNED.into(), meaning: "The system has a design file.".into() }]
    }

    fn can_break(&mut self, rule: &str) -> bool {
        rule == AS_DESIGNED
    }
}
