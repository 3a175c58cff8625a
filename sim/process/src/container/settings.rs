//! Combines a program's settings with those of its image, as `docker run` does.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::sync::Arc;

use super::account;
use super::load::load;
use super::ownership::OwnerTable;
use super::tree::{Container, Image, Overrides};
use crate::machine::disk::is_durable;
use crate::program::{DEFAULTS, Program};

const DEFAULT_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// Stands for the image's stop signal until the program sets its own.
const SIGNAL_OF_IMAGE: i32 = 0;

impl Program {
    /// Describes a container image, which becomes the host's root file system.
    ///
    /// `name` is the path of an OCI layout or a `docker save` archive, with an optional `:TAG`, or an
    /// image that `docker` or `podman` has locally. The program gets the image's entrypoint, command,
    /// variables, working directory, user, volumes, stop signal and health check, and nothing from the machine.
    /// [`args`](Self::args) replace the command, and [`current_dir`](Self::current_dir) is a path in the image.
    ///
    /// ```ignore
    /// world.program("db", Program::image("postgres:17").env("POSTGRES_PASSWORD", "test").ready_on_port(5432));
    /// ```
    pub fn image(name: &str) -> Self {
        Self {
            environment: BTreeMap::new(),
            stop_signal: SIGNAL_OF_IMAGE,
            overrides: Some(Overrides::default()),
            ..Self::new(name)
        }
    }

    /// Replaces the entrypoint of an [image](Self::image), and discards its command.
    ///
    /// # Panics
    ///
    /// Panics if the program has no image.
    pub fn entrypoint(mut self, words: impl IntoIterator<Item: AsRef<OsStr>>) -> Self {
        let overrides = self.overrides.as_mut().expect("only an image has an entrypoint");
        overrides.entrypoint = Some(words.into_iter().map(|word| word.as_ref().into()).collect());
        self
    }

    /// Replaces the user of an [image](Self::image) with `USER` or `USER:GROUP`, each a name or a number.
    ///
    /// # Panics
    ///
    /// Panics if the program has no image.
    pub fn user(mut self, user: &str) -> Self {
        self.overrides.as_mut().expect("only an image has users").user = Some(user.into());
        self
    }

    /// Loads the program's image now, if it has one. A relative path starts at `directory`.
    ///
    /// # Errors
    ///
    /// Fails if the image is missing or invalid.
    #[doc(hidden)]
    pub fn load_image(mut self, directory: &Path) -> Result<Self, String> {
        if let Some(Overrides { image: image @ None, .. }) = &mut self.overrides {
            *image = Some(load(&self.arguments[0].to_string_lossy(), directory)?);
        }
        Ok(self)
    }

    /// Fills in the settings of a loaded image. Returns whether the program has an entrypoint.
    pub(crate) fn apply_image(&mut self) -> Result<bool, String> {
        let Some(Overrides { entrypoint, user, image: Some(image) }) = self.overrides.take() else {
            return Ok(false);
        };
        let process = &image.process;
        let words = |list: &Option<Vec<String>>| {
            list.iter().flatten().map(OsString::from).collect::<Vec<_>>()
        };
        let command = match &self.arguments[1..] {
            [] if entrypoint.is_none() => words(&process.cmd),
            given => given.into(),
        };
        let mut entrypoint = entrypoint.unwrap_or_else(|| words(&process.entrypoint));
        entrypoint.retain(|word| !word.is_empty());
        if entrypoint.is_empty() && command.is_empty() {
            return Err("it has no entrypoint and no command; give the host a command".into());
        }
        let user = user.as_deref().or(process.user.as_deref()).unwrap_or_default();
        let (user, home) = account::look_up(user, |path| image.locate(Path::new(path)))?;
        if self.stop_signal == SIGNAL_OF_IMAGE {
            self.stop_signal = process.stop_signal()?;
        }
        self.apply_volumes(&image)?;
        let working_directory =
            Path::new("/").join(process.working_dir.as_deref().unwrap_or_default());
        self.directory = working_directory.join(&self.directory);

        self.arguments = command;
        for words in
            [&mut self.arguments].into_iter().chain(&mut self.next_arguments).chain(&mut self.setup)
        {
            words.splice(..0, entrypoint.iter().cloned());
        }
        let defaults = DEFAULTS.into_iter().filter(|(name, _)| !matches!(*name, "LANG" | "USER"));
        let given = std::mem::take(&mut self.environment);
        let variables =
            defaults.chain([("HOME", &*home), ("PATH", DEFAULT_PATH)]).chain(process.variables());
        self.environment = variables.map(|(name, value)| (name.into(), value.into())).collect();
        self.environment.extend(given);
        self.data_hashes.push(("image", image.digest));
        let health_check = process.health_check().map(|check| words(&Some(check)));
        self.container = Some(Container {
            image: Arc::clone(&image),
            user,
            health_check,
            volume_owners: OwnerTable::default(),
        });
        Ok(!entrypoint.is_empty())
    }

    /// Adds the image's volumes. Like Docker's, each volume starts with the image's files at its path.
    fn apply_volumes(&mut self, image: &Image) -> Result<(), String> {
        for declared in image.process.volumes.iter().flat_map(BTreeMap::keys).map(Path::new) {
            let declared = image.resolve(declared).map_err(|error| {
                format!("cannot use its volume `{}`: {error}", declared.display())
            })?;
            let volumes = self.volumes.iter().map(|(_, target)| target);
            let mut targets = volumes.chain(self.mounts.iter().map(|(_, target)| target));
            let is_covered =
                targets.any(|own| own.starts_with(&declared) || declared.starts_with(own));
            if !is_covered && is_durable(&declared) && declared.parent().is_some() {
                self.volumes.push((None, declared));
            }
        }
        for (source, target) in &mut self.volumes {
            *source = image.locate(target).filter(|real| real.is_dir());
        }
        Ok(())
    }
}
