//! What a run adds to a rule's explanation of a violation.
//!
//! [`Broken`](super::Broken) cannot gain a field, so the explanation is the stored form. Only this
//! module writes an addendum, or finds one.

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Addendum {
    /// The clients that have not finished while a liveness goal is open.
    StuckClients,
    /// The skip that was needed to find the violation.
    AfterSkip,
}

impl Addendum {
    /// In the order in which a run adds them.
    const ALL: [Self; 2] = [Self::StuckClients, Self::AfterSkip];

    fn separator(self) -> &'static str {
        match self {
            Self::StuckClients => "; in addition, ",
            Self::AfterSkip => "; found by skipping idle time ",
        }
    }

    pub(super) fn append(self, explanation: &str, text: &str) -> String {
        [explanation, self.separator(), text].concat()
    }

    /// The rule's own explanation, and the first addendum after it.
    pub(super) fn split(explanation: &str) -> (&str, Option<Self>) {
        let split = |kind: Self| Some((explanation.rsplit_once(kind.separator())?.0, Some(kind)));
        Self::ALL.into_iter().find_map(split).unwrap_or((explanation, None))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rules_own_words_are_recovered() {
        assert_eq!(Addendum::split("7 is unpaid"), ("7 is unpaid", None));
        for kind in Addendum::ALL {
            assert_eq!(
                Addendum::split(&kind.append("7 is unpaid", "x")),
                ("7 is unpaid", Some(kind))
            );
        }
    }
}
