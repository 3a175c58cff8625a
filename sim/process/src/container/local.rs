//! The images that Docker or Podman has on this machine. Neither is ever asked to pull one.

use std::fmt::Write as _;
use std::path::Path;
use std::process::{Command, Output, Stdio};

const TOOLS: [&str; 2] = ["docker", "podman"];

pub(super) struct LocalImage<'a> {
    tool: &'static str,
    name: &'a str,
    /// The tool's id for the image, which changes with its contents.
    pub(super) id: String,
}

fn complaint(output: &Output) -> String {
    let text = String::from_utf8_lossy(&output.stderr);
    text.lines().rfind(|line| !line.trim().is_empty()).unwrap_or("no message").trim().into()
}

impl<'a> LocalImage<'a> {
    pub(super) fn find(name: &'a str) -> Result<Self, String> {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._-/:@".contains(&byte);
        if !name.starts_with(|first: char| first.is_ascii_alphanumeric())
            || !name.bytes().all(is_plain)
        {
            return Err(
                "expected an OCI layout, a `docker save` archive, or the name of a local image"
                    .into(),
            );
        }
        let (mut answers, mut installed) = (String::new(), None);
        for tool in TOOLS {
            let mut inspect = Command::new(tool);
            inspect.args(["image", "inspect", "--format", "{{.Id}}", name]).stdin(Stdio::null());
            let Ok(output) = inspect.output() else { continue };
            if output.status.success() {
                return Ok(Self {
                    tool,
                    name,
                    id: String::from_utf8_lossy(&output.stdout).trim().into(),
                });
            }
            installed.get_or_insert(tool);
            let _ = write!(answers, " ({tool}: {})", complaint(&output));
        }
        let tool = installed.unwrap_or_else(|| {
            answers = ", and neither docker nor podman is installed".into();
            TOOLS[0]
        });
        Err(format!(
            "it is not a file or a local image{answers}. Pull it with `{tool} pull {name}`, or build it with \
             `{tool} build --tag {name} .` or `{tool} compose build`"
        ))
    }

    pub(super) fn save(&self, archive: &Path) -> Result<(), String> {
        let Self { tool, name, .. } = self;
        let mut save = Command::new(tool);
        save.args(["image", "save", "--output"]).arg(archive).arg(name).stdin(Stdio::null());
        match save.output() {
            Ok(output) if output.status.success() => Ok(()),
            Ok(output) => Err(format!("`{tool} image save` failed: {}", complaint(&output))),
            Err(error) => Err(format!("cannot run `{tool}`: {error}")),
        }
    }
}
