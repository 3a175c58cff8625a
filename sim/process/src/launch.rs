//! Turns a program's description into the parameters of a boot.

use std::ffi::{CString, OsStr, OsString};
use std::path::{Component, Path, PathBuf};
use std::{env, fs};

use holdover_engine::world::guest::{Kernel, TLS_AUTHORITY_PATH};

use crate::container::Image;
use crate::fingerprint;
use crate::isolated::{Closure, Entry};
use crate::program::{Program, Readiness};
use crate::sandbox::{Boot, Command, Layout, Owners, Payload, Reads, Stream, VOLATILE, identity};
use crate::unwind::preload;

/// Runtimes with compiled-in roots read further ones from these files.
const EXTRA_ROOT_VARIABLES: [&str; 2] = ["DENO_CERT", "NODE_EXTRA_CA_CERTS"];

/// A command that will visit the host.
pub(crate) struct Visitor {
    pub(crate) words: Vec<OsString>,
    pub(crate) streams: [Stream; 3],
}

pub(crate) fn plan(
    program: &Program,
    closure: Option<&Closure>,
    visitor: Option<&Visitor>,
    kernel: &Kernel,
) -> Result<Boot, String> {
    let host = kernel.host_name().to_string();
    let directory = program.resolve_directory()?;
    let mut environment = program.environment.clone();
    environment.entry("HOSTNAME".into()).or_insert_with(|| host.clone().into());
    let home = environment.entry("HOME".into()).or_insert_with(|| "/tmp".into());
    let image = program.container.as_ref().map(|container| &*container.image);
    let mounts = program.mounts.iter().map(|mount| resolve_mount(mount, image));
    let mounts: Vec<_> = mounts.collect::<Result<_, _>>()?;
    let volumes = program
        .volumes
        .iter()
        .map(|(source, target)| Ok((source.clone(), resolve_target(target, image)?)));
    let project = image.is_none().then_some(&*directory);
    let mut files = identity::files(&host, kernel.address());
    files.extend(
        image.is_none().then(|| identity::accounts(&home.to_string_lossy())).into_iter().flatten(),
    );
    if let Some(terminator) = kernel.tls() {
        files.push((TLS_AUTHORITY_PATH, terminator.authority_pem().into()));
        // An image's bundle may hold private authorities. The machine's would make runs depend on it.
        for name in
            EXTRA_ROOT_VARIABLES.into_iter().chain(image.is_none().then_some("SSL_CERT_FILE"))
        {
            environment.entry(name.into()).or_insert_with(|| TLS_AUTHORITY_PATH.into());
        }
    }
    if kernel.is_instrumented() {
        preload::install(&mut environment, &mut files);
    }
    let layout = Layout {
        owners: Owners::of(mounts.iter().map(|(source, _)| &**source).chain(project)),
        container: program.container.clone(),
        directory,
        mounts,
        volumes: volumes.collect::<Result<_, String>>()?,
        files,
        size_bytes: program.limits.disk_bytes.max(1),
    };
    let unlisted = unlisted_directories(program, &layout);
    let assignments =
        environment.into_iter().map(|(name, value)| [name, value].join(OsStr::new("=")));
    let (payload, arguments) = command(program, closure)?;
    let next_version = program.next_version().map(|next| command(&next, None)).transpose()?;
    let environment: Vec<_> = assignments.map(c_string).collect::<Result<_, _>>()?;
    let (stdio_port, commands) = (program.stdio_port, (&payload, &arguments, &next_version));
    let probe = match &program.readiness {
        Readiness::Command(words) => Some(probe(program, words)?),
        _ => None,
    };
    let description = format!("{:?}", (&host, &layout, stdio_port, commands, &probe, &environment));
    let identity = fingerprint::of_parts([description.as_bytes()]);
    let command = visitor.map(|visitor| visit(program, visitor, &environment)).transpose()?;
    Ok(Boot {
        identity,
        host,
        reads: program.inputs.as_ref().map(|inputs| Reads::of_preparation(inputs, &layout)),
        layout,
        stdio_port,
        unlisted,
        forwards: program.forwards.clone(),
        payload,
        arguments,
        next_version,
        probe,
        environment,
        command,
    })
}

/// The temporary directories in which the program has no file of its own. Python imports the
/// neighbours of a script only if it can list them.
fn unlisted_directories(program: &Program, layout: &Layout) -> Vec<&'static Path> {
    let search_paths =
        program.environment.iter().filter(|(name, _)| name.as_encoded_bytes().ends_with(b"PATH"));
    let texts = program.arguments.iter().chain(search_paths.map(|(_, value)| value));
    let words =
        texts.filter_map(|text| text.to_str()).flat_map(|text| text.split([' ', ':', '=', ';']));
    let named: Vec<_> = words.map(Path::new).chain([&*layout.directory]).collect();
    let volumes = layout.volumes.iter().map(|(_, target)| target);
    let targets: Vec<_> = layout.mounts.iter().map(|(_, target)| target).chain(volumes).collect();
    let is_foreign = |directory: &&Path| {
        let is_input = |path: &&Path| {
            path == directory
                || path.parent() == Some(directory)
                    && (path.is_file() || path.to_string_lossy().contains(['*', '?']))
        };
        layout.container.is_none()
            && !named.iter().any(is_input)
            && !targets.iter().any(|target| target.starts_with(directory))
    };
    ["/tmp", "/var/tmp"].into_iter().map(Path::new).filter(is_foreign).collect()
}

/// The executable is looked up in the sandbox, because the program may have created it.
fn visit(program: &Program, visitor: &Visitor, inherited: &[CString]) -> Result<Command, String> {
    let Visitor { words, streams } = visitor;
    let mut environment = inherited.to_vec();
    if let Some(kind) = env::var_os("TERM").filter(|_| streams[0] == Stream::Terminal) {
        environment.retain(|assignment| !assignment.as_bytes().starts_with(b"TERM="));
        environment.push(c_string(["TERM".into(), kind].join(OsStr::new("=")))?);
    }
    let paths = words.first().map_or_default(|name| program.search(name));
    Ok(Command {
        paths: paths.iter().map(c_string).collect::<Result<_, _>>()?,
        arguments: words.iter().map(c_string).collect::<Result<_, _>>()?,
        environment,
        streams: *streams,
    })
}

fn command(
    program: &Program,
    closure: Option<&Closure>,
) -> Result<(Payload, Vec<CString>), String> {
    let payload = match closure {
        Some(closure) => Payload::Closure(Entry::new(closure.clone())?),
        None => Payload::Executable(c_string(program.resolve_executable()?)?),
    };
    Ok((payload, program.arguments.iter().map(c_string).collect::<Result<_, _>>()?))
}

fn probe(program: &Program, words: &[OsString]) -> Result<(Payload, Vec<CString>), String> {
    command(&Program { arguments: words.into(), ..program.clone() }, None)
        .map_err(|reason| format!("cannot run its check `{}`: {reason}", words[0].display()))
}

fn resolve_mount(
    (source, target): &(PathBuf, PathBuf),
    image: Option<&Image>,
) -> Result<(PathBuf, PathBuf), String> {
    let target = resolve_target(target, image)?;
    let real = fs::canonicalize(source)
        .map_err(|error| format!("cannot mount `{}`: {error}", source.display()))?;
    Ok((real, target))
}

/// Follows the links above the target. A directory in their place would hide them.
fn resolve_target(target: &Path, image: Option<&Image>) -> Result<PathBuf, String> {
    if !target.is_absolute()
        || target.parent().is_none()
        || target.components().any(|part| part == Component::ParentDir)
    {
        return Err(format!(
            "cannot mount at `{}`: expected an absolute path below `/`, without `..`",
            target.display()
        ));
    }
    if let Some(image) = image {
        let resolved = image.resolve(target);
        return resolved
            .map_err(|error| format!("cannot mount at `{}`: {error}", target.display()));
    }
    let is_shown = |above: &&Path| !VOLATILE.iter().any(|volatile| above.starts_with(volatile));
    let resolved = target.ancestors().skip(1).filter(is_shown).find_map(|above| {
        Some(fs::canonicalize(above).ok()?.join(target.strip_prefix(above).ok()?))
    });
    Ok(resolved.unwrap_or_else(|| target.into()))
}

fn c_string(text: impl AsRef<OsStr>) -> Result<CString, String> {
    CString::new(text.as_ref().as_encoded_bytes())
        .map_err(|_| "an argument or variable contains a NUL byte".into())
}
