//! Converts a Compose project or a checkout to a system file, for `init --from`.
//!
//! Both become a `System` of Compose's services. `preset` replaces the images of known servers, and `checkout`
//! replaces the project's own images with commands.
//!
//! A private value travels as a placeholder of `interpolation`. `environment` writes a reference in its place, which
//! `reference` follows whenever the system file is loaded.

mod checkout;
mod dotenv;
mod environment;
pub(super) mod git;
mod interpolation;
mod keys;
mod known_image;
mod location;
mod long_syntax;
mod output;
mod preset;
mod private_compose;
mod procfile;
mod project;
mod reference;
mod service;
mod storage;
mod system;
mod topology;
mod value_part;
mod words;
mod yaml;

use crate::Problem;
use crate::conversion::{Conversion, Converted};
use interpolation::Interpolator;
use output::one_line;
pub(super) use reference::ReferenceReader;
use system::System;

/// Reads a project's files. It runs nothing and writes nothing.
///
/// # Errors
///
/// Fails if a file cannot be read or converted.
pub fn convert(conversion: &Conversion<'_>) -> Result<Converted, Problem> {
    let converted = read(conversion).and_then(|(system, interpolator)| {
        let label = system.label.clone();
        system.write(&interpolator, conversion).map_err(|error| format!("{label}: {error}"))
    });
    converted.map_err(|error| one_line(&error).into())
}

fn read(conversion: &Conversion<'_>) -> Result<(System, Interpolator), String> {
    if let [root] = conversion.sources
        && root.is_dir()
        && !conversion.keeps_images
    {
        if let Some(found) = checkout::read(root, conversion.profiles)? {
            return Ok(found);
        }
        if project::files(conversion.sources).is_err() {
            return Err(format!(
                "found no server in {}: expected a Procfile, a compose.yaml, or a requirements.txt, pyproject.toml, \
                 Pipfile, package.json, Gemfile or Cargo.toml with a web framework. Write `web: COMMAND` in a Procfile, or start \
                 from `holdover init`",
                root.display()
            ));
        }
    }
    let files = project::files(conversion.sources)?;
    let (mut system, interpolator) =
        System::load(&files, conversion.profiles, Interpolator::default())?;
    if !conversion.keeps_images {
        for service in &mut system.services {
            known_image::replace(service, &interpolator, known_image::Fidelity::Exact);
        }
    }
    Ok((system, interpolator))
}
