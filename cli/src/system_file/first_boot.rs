//! The progress and the errors of an image's first boot.

use std::fmt;
use std::sync::Once;

use holdover_events::text::one_line;
use holdover_process::{FirstBootObserver, OutputReceiver};

use super::secrets::Variables;
use crate::progress::Watch;

const LINE_CHARS_MAX: usize = 120;

pub(super) struct FirstBootReporter {
    variables: Variables,
    warning: Once,
}

impl FirstBootReporter {
    pub(super) fn new(variables: &Variables) -> Self {
        Self { variables: variables.clone(), warning: Once::new() }
    }
}

impl fmt::Debug for FirstBootReporter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("FirstBootReporter").finish_non_exhaustive()
    }
}

impl FirstBootObserver for FirstBootReporter {
    fn begin(&self, host: &str) -> OutputReceiver {
        let (watch, variables) = (Watch::nested(), self.variables.clone());
        let step = format!("preparing: the first boot of {host}");
        watch.tell(step.clone());
        Box::new(move |at, line| {
            let line: String = variables.mask(line).chars().take(LINE_CHARS_MAX).collect();
            watch.tell(one_line(&format!("{step}, at {:.1} s: {line}", at.as_secs_f64())));
        })
    }

    fn discard(&self, host: &str, reason: &str) {
        self.warning.call_once(|| {
            Watch::nested().note(&format!(
                "warning: each run repeats the first boot of {host}, which did not succeed alone: {}",
                self.variables.mask(reason)
            ));
        });
    }
}
