//! A world's secrets, and the masking of its recorded moments.

use super::{Moment, What, World, context};
use crate::evidence::Secrets;

impl World {
    /// Masks the value of an environment variable in everything that is reported or saved.
    ///
    /// Findings, events and programs' output show `<env:NAME>` instead, and packets show asterisks.
    /// Rules and hosts see the real value, except in the name of an event that a program prints and
    /// its log mapping does not list. A value below six characters is not masked, unless it has at
    /// least three and `name` suggests a credential. Call this while building the system.
    ///
    /// A test needs this only for a short value, or for one that is neither in its environment nor in
    /// a `.env` file. The others are masked anyway.
    ///
    /// ```
    /// let shop = holdover::system("shop", |world| {
    ///     world.secret("API_KEY", "not-a-real-key");
    ///     world.client("buyer", || async { Err("not-a-real-key has expired") });
    /// });
    /// let finding = shop.sweep().first_failure().unwrap().finding;
    /// assert!(finding.explanation().ends_with("<env:API_KEY> has expired"));
    /// ```
    pub fn secret(&mut self, name: &str, value: &str) {
        self.core.borrow_mut().settings.secrets.add(name, value);
    }

    /// Adds secrets. The names of the hosts so far stay readable, even if a private variable has one.
    #[doc(hidden)]
    pub fn add_secrets(&mut self, secrets: &Secrets) {
        let core = &mut *self.core.borrow_mut();
        core.settings.secrets.extend(secrets);
        let hosts = core.hosts.iter().map(|host| &*host.name);
        for name in hosts.chain(core.network.aliases.keys().map(String::as_str)) {
            core.settings.secrets.keep_readable(name);
        }
    }

    /// Returns the secrets, for masking the observations of watchers and taps.
    #[doc(hidden)]
    pub fn secrets(&self) -> Secrets {
        self.core.borrow().settings.secrets.clone()
    }

    /// Like [`record_trace`](Self::record_trace), for a caller that identifies payloads by their
    /// addresses and masks them itself.
    #[doc(hidden)]
    pub fn record_unmasked_trace(&mut self) {
        self.record_trace();
        self.masks_trace = false;
    }

    pub(super) fn mask_trace(&self, moments: &mut [Moment]) {
        let secrets = &self.core.borrow().settings.secrets;
        if !self.masks_trace {
            return;
        }
        for moment in &mut *moments {
            if let What::Event(event) = &mut moment.what {
                event.mask(secrets);
            }
        }
        if secrets.is_empty() {
            return;
        }
        secrets.mask_displayed_streams(moments.iter_mut().filter_map(
            |Moment { host, what, .. }| {
                let What::Packet { to, payload, .. } = what else { return None };
                Some(((&*host, &*to), payload))
            },
        ));
    }
}

/// Masks the calling host's text before it is shortened, which could cut a secret in two.
#[doc(hidden)]
pub fn masked(text: &str) -> String {
    context::with_current(|core, _| core.settings.secrets.mask(text).into_owned())
        .unwrap_or_else(|| text.into())
}
