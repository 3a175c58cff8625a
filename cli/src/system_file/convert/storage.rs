//! Converts `volumes`, `secrets` and `configs` to volumes and mounts that do not overlap.

use std::path::{Path, PathBuf};

use serde_json::Value;

use super::super::paths::VOLATILE;
use super::interpolation::Interpolator;
use super::keys::{Keys, NO_EQUIVALENT, Omission};
use super::location::shown;

#[derive(Clone)]
pub(super) struct Mount {
    /// The path of the Compose key.
    pub(super) key: String,
    pub(super) target: PathBuf,
    /// The machine's file or directory, unless this is a volume.
    pub(super) source: Option<PathBuf>,
    /// The named volume or writable path, through which services may share data.
    pub(super) shared: Option<String>,
}

impl Mount {
    pub(super) fn omission(&self, reason: String) -> Omission {
        Omission { key: self.key.clone(), reason }
    }
}

/// `files` has the top-level `secrets` and `configs`.
pub(super) fn convert(
    service: &mut Keys,
    (files, is_built): (&Value, bool),
    interpolator: &Interpolator,
    omissions: &mut Vec<Omission>,
) -> Result<Vec<Mount>, String> {
    let mut mounts = Vec::new();
    for section in ["volumes", "secrets", "configs"] {
        let mut entries = service.table(section)?;
        for target in entries.names() {
            if !target.starts_with('/') {
                return Err(service.expected(section, "a list"));
            }
            let mut entry = entries.table(&target)?;
            let source = entry.text("source", interpolator)?;
            let key = entries.omission(&target, "").key;
            let mut mount = Mount { key, target: target.into(), source: None, shared: None };
            if section == "volumes" {
                let kind = entry.text("type", interpolator)?;
                let is_read_only = entry.flag("read_only", interpolator)? == Some(true);
                if is_read_only {
                    omissions
                        .push(entry.omission("read_only", "the host can write to its own copy"));
                }
                match (kind.as_deref(), source) {
                    (Some("volume"), name) => mount.shared = name,
                    (Some("bind"), Some(path)) => {
                        mount.shared = (!is_read_only).then(|| path.clone());
                        mount.source = Some(path.into());
                    }
                    (Some("bind"), None) => return Err(entry.expected("source", "a path")),
                    (None, _) => return Err(entry.expected("type", "`volume` or `bind`")),
                    (Some(kind), _) => {
                        omissions
                            .push(mount.omission(format!("no equivalent of the type `{kind}`")));
                        continue;
                    }
                }
            } else {
                let Some(definition) = source.and_then(|name| files[section].get(name)) else {
                    let form = format!("a name from the top-level `{section}`");
                    return Err(entry.expected("source", &form));
                };
                let Some(file) = definition["file"].as_str() else {
                    let reason = "it has no `file`; write one and add it to `mounts`";
                    omissions.push(mount.omission(reason.into()));
                    continue;
                };
                mount.source = Some(file.into());
            }
            omissions.extend(entry.rest(NO_EQUIVALENT));
            mounts.extend(usable(mount, section == "volumes", omissions));
        }
    }
    Ok(without_overlaps(mounts, is_built, omissions))
}

fn usable(mut mount: Mount, may_be_created: bool, omissions: &mut Vec<Omission>) -> Option<Mount> {
    let is_volatile = |path: &Path| VOLATILE.iter().any(|volatile| path.starts_with(volatile));
    let reason = match &mount.source {
        _ if mount.target.parent().is_none() => "the image is the root directory".into(),
        None if is_volatile(&mount.target) => "a power loss erases this directory".into(),
        None => return Some(mount),
        Some(source) if source.parent().is_none() || may_be_created && is_volatile(source) => {
            "a host cannot use the machine's devices, sockets or root directory".into()
        }
        Some(source) if source.is_file() || source.is_dir() => return Some(mount),
        Some(source) if may_be_created && !source.exists() && !is_volatile(&mount.target) => {
            let reason = format!("{} does not exist, so this is a volume", shown(source));
            omissions.push(mount.omission(reason));
            mount.source = None;
            return Some(mount);
        }
        Some(source) => format!("{} is not a file or directory", shown(source)),
    };
    omissions.push(mount.omission(reason));
    None
}

fn without_overlaps(
    mut mounts: Vec<Mount>,
    is_built: bool,
    omissions: &mut Vec<Omission>,
) -> Vec<Mount> {
    mounts.sort_by(|one, other| one.target.cmp(&other.target));
    let mut kept: Vec<Mount> = Vec::new();
    for inner in mounts {
        let Some(outer) = kept.pop_if(|outer| inner.target.starts_with(&outer.target)) else {
            kept.push(inner);
            continue;
        };
        let keeps_inner = match (&outer.source, &inner.source) {
            // The rest of the host's disk is durable too.
            (None, Some(_)) => true,
            // As in `.:/app` with `/app/node_modules`, where the image has both.
            (Some(_), None) => is_built,
            _ => false,
        };
        let (winner, loser) = if keeps_inner { (inner, outer) } else { (outer, inner) };
        omissions.push(loser.omission(format!("it overlaps {}", winner.target.display())));
        kept.push(winner);
    }
    kept
}
