//! The claims of a [`Guarantee`] as settings that can be read, changed and compared by name.

use crate::design::asked::Asked;
use crate::design::guarantee::{FencedFrom, Guarantee};
use crate::design::setting::SettingSet;
use crate::design::value::{names, words};

impl Asked<'_, Guarantee> {
    /// The claims in which two designs differ.
    pub(super) fn differing(self, other: Self) -> SettingSet {
        let (ours, theirs) = (self.settings, other.settings);
        let differs = [
            ("fenced-from", ours.fenced_from != theirs.fenced_from),
            ("expiry", ours.expiry != theirs.expiry),
            ("revocation", ours.revocation != theirs.revocation),
            ("automatic-takeover", ours.automatic_takeover != theirs.automatic_takeover),
            ("stable-identity", ours.stable_identity != theirs.stable_identity),
            ("definite-outcomes", ours.definite_outcomes != theirs.definite_outcomes),
            (
                "rejects-invented-epochs",
                ours.rejects_invented_epochs != theirs.rejects_invented_epochs,
            ),
        ];
        let id = |name| self.id(Guarantee::SECTION.place(name));
        differs.iter().filter(|(_, differs)| *differs).map(|(name, _)| id(name)).collect()
    }

    /// Returns whether takeover needs no operator. This is the only claim that affects the roles.
    pub fn automatic_takeover(self) -> bool {
        self.note(const { Guarantee::SECTION.place("automatic-takeover") });
        self.settings.automatic_takeover
    }
}

names! { Guarantee {
    "fenced-from" => fenced_from,
    "expiry" => expiry,
    "revocation" => revocation,
    "automatic-takeover" => automatic_takeover,
    "stable-identity" => stable_identity,
    "definite-outcomes" => definite_outcomes,
    "rejects-invented-epochs" => rejects_invented_epochs,
} }

words! { FencedFrom {
    "ready" => Ready,
    "grant" => Grant,
    "first-write" => FirstWrite,
    "never" => Never,
} }
