//! Turns the containers of the project's own code into processes of the checkout.

use std::collections::BTreeMap;
use std::path::Path;

use holdover_wire::field_name::{may_name_credential, split};

use super::super::git;
use super::super::interpolation::Interpolator;
use super::super::location::shown;
use super::super::service::{Build, Condition, Role, Runner, Service};
use super::super::system::System;
use super::application::{Application, Applications, Process};
use super::cargo_project::is_worker_name;
use super::cargo_workspace::Binary;
use super::dockerfile::{self, Stage};
use super::text::read_text;
use super::{command_line, missing_files, private_line};

/// What may follow the project's name in that of its image, as in `acme/notes-api` or `notes/server`.
const IMAGE_SUFFIXES: [&str; 7] = ["", "api", "app", "backend", "server", "web", "worker"];

/// The programs that an image of a Rust service may have beside its binary.
const TOOLS: [&str; 8] = ["ash", "bash", "cargo", "diesel", "env", "sea-orm-cli", "sh", "sqlx"];

/// Takes the services that are built from the checkout, or published from it, out of `system`.
pub(super) fn of_compose(
    main: &Application,
    applications: &Applications,
    system: &mut System,
    interpolator: &Interpolator,
) -> Vec<Process> {
    // A worker often names the image that the server builds.
    let builds: BTreeMap<_, _> = system
        .services
        .iter()
        .filter_map(|service| Some((interpolator.reveal(&service.image), service.build.clone()?)))
        .collect();
    let dependencies = system.services.iter().flat_map(|service| &service.dependencies);
    let one_off: Vec<_> = dependencies
        .filter(|dependency| dependency.condition == Condition::Completed)
        .map(|dependency| dependency.service.clone())
        .collect();
    // A project may be named after a server that it uses.
    let builders = system.services.iter().filter(|service| {
        service
            .build
            .as_ref()
            .and_then(|build| built_by(build, main, applications))
            .is_some_and(|own| own.directory == main.directory)
    });
    let needed: Vec<_> =
        builders.flat_map(|service| &service.dependencies).map(|own| own.service.clone()).collect();
    let mut processes = Vec::new();
    for mut service in std::mem::take(&mut system.services) {
        let image = interpolator.reveal(&service.image);
        let stated = service.build.as_ref().or(builds.get(&image)).cloned();
        let is_published = stated.is_none()
            && !needed.contains(&service.name)
            && is_image_of(&image, main, applications);
        let build = if is_published { Some(usual_build(main, applications)) } else { stated };
        let application = build.as_ref().and_then(|build| built_by(build, main, applications));
        let application = if is_published { Some(main) } else { application };
        let (Runner::Image, Some(build), Some(application)) = (&service.runner, build, application)
        else {
            system.services.push(service);
            continue;
        };
        if application.is_for_browser() {
            system.leave_out(&service.name, "it builds or tests pages for a browser");
            continue;
        }
        if is_published {
            service.guess(format!(
                "the checkout replaces the image {}",
                interpolator.shown(&service.image)
            ));
        }
        let is_one_off = one_off.contains(&service.name);
        processes.extend(convert(service, &build, is_one_off, application, system, interpolator));
    }
    processes
}

/// The server of a Cargo project's Dockerfile. No convention tells the arguments of a binary, such as `serve`.
pub(super) fn of_dockerfile(
    application: &Application,
    applications: &Applications,
    system: &mut System,
    interpolator: &Interpolator,
) -> Option<Process> {
    let cargo = &application.manifest.cargo;
    if !application.is_rust_service() {
        return None;
    }
    let server = cargo.with_role(Role::Web).next()?;
    let build = usual_build(application, applications);
    let mut process =
        convert(Service::named("web"), &build, false, application, system, interpolator)?;
    let line = command_line::direct(&process.line, &application.manifest);
    if !line.is_empty() && cargo.started_by(&line).all(|binary| binary.name != server.name) {
        return None;
    }
    process.role = Role::Web;
    process.service.name = system.reserve_name("web");
    Some(process)
}

fn usual_build(application: &Application, applications: &Applications) -> Build {
    let own = &application.directory;
    let mut around = own.ancestors().filter(|above| applications.contains_key(*above));
    let context = around.find(|above| above.join("Dockerfile").is_file()).unwrap_or(own);
    Build { context: context.into(), dockerfile: context.join("Dockerfile"), ..Build::default() }
}

fn built_by<'a>(
    build: &Build,
    main: &Application,
    applications: &'a Applications,
) -> Option<&'a Application> {
    let own = [build.dockerfile.parent()?, &build.context].into_iter();
    let is_main_within = main.directory.starts_with(&build.context);
    let at = |path: &Path| {
        let owns =
            |found: &&Application| found.manifest.cargo.members.iter().any(|member| member == path);
        applications.get(path).or_else(|| applications.values().find(owns))
    };
    own.chain(is_main_within.then_some(&*main.directory))
        .filter_map(at)
        .find(|found| found.has_manifest() || found.has_file("Procfile"))
}

/// Whether an image has the name of the application, or of the project around it.
fn is_image_of(image: &str, main: &Application, applications: &Applications) -> bool {
    let plain = |name: &str| split(name).concat();
    let mut segments = image.split('@').next().unwrap_or_default().rsplit('/');
    let last = plain(segments.next().and_then(|last| last.split(':').next()).unwrap_or_default());
    let with_owner = plain(segments.next().unwrap_or_default()) + &last;
    let around = main.directory.ancestors().filter_map(|above| applications.get(above));
    let names = around.flat_map(Application::names).map(|name| plain(&name));
    // A directory `server` has nothing to do with the image `vaultwarden/server`.
    let mut names = names.filter(|name| !IMAGE_SUFFIXES.contains(&&**name));
    main.server_rank().is_some()
        && names.any(|name| {
            let mut suffixes =
                [&last, &with_owner].into_iter().filter_map(|own| own.strip_prefix(&name));
            suffixes.any(|suffix| IMAGE_SUFFIXES.contains(&suffix))
        })
}

/// The process has an empty line if its command does not suit the checkout.
fn convert(
    mut service: Service,
    build: &Build,
    is_one_off: bool,
    application: &Application,
    system: &mut System,
    interpolator: &Interpolator,
) -> Option<Process> {
    let text = read_text(&build.dockerfile).unwrap_or_default();
    let mut stage = Stage::parse(&text, build);
    if git::ignores(&build.dockerfile) {
        stage = stage.only_port();
    }
    if application.is_rust_service()
        && (text.contains("--features") || text.contains("--all-features"))
    {
        service.guess(format!(
            "the default features suffice, although {} names others",
            shown(&build.dockerfile)
        ));
    }
    system.note_if_ignored(&build.dockerfile);
    service.omissions.retain(|omission| omission.key == "env_file");
    let words = words(&mut service, build, &stage, application, interpolator);
    let mut line = private_line::join(&words, &application.manifest, interpolator);
    let real = private_line::real(&line, interpolator);
    if real.split([' ', '-']).any(|word| word == "flower") {
        system.leave_out(&service.name, "it only monitors Celery");
        return None;
    }
    let role = if is_one_off {
        Role::Migration
    } else {
        role(&service, build, &stage, &real, application)
    };
    if role == Role::Web && service.command.is_none() {
        service.port = service.port.or(stage.port);
    }
    // The others configure the image's tools, as `BUNDLE_PATH` does.
    service.environment.defaults = stage.variables;
    service.environment.defaults.retain(|name, value| {
        (dockerfile::refers_to(&real, name) || application.reads(name) || value.contains("0.0.0.0"))
            && !command_line::has_path_of_image(&value.replace("://", " "))
            && !may_name_credential(name)
    });
    let direct = command_line::direct(&real, &application.manifest);
    let cargo = &application.manifest.cargo;
    let is_replaceable = role == Role::Web && application.server_rank().is_some();
    if let Some(binary) = cargo.started_by(&direct).next() {
        // No convention could restore its arguments.
        if command_line::has_path_of_image(&direct.replace(&cargo.program(binary), "")) {
            service.guess(
                "its command has a path of the image; correct it, or add it to `mounts`".into(),
            );
        }
    } else if !command_line::is_portable(&direct)
        || is_replaceable && missing_files::lacks_program_of_image(&direct, application)
    {
        line.clear();
        if let Some(binary) = named_binary(&service, build, application) {
            service.guess("the command, from Cargo.toml".into());
            line = cargo.program(binary);
        }
    }
    Some(Process { service, role, directory: application.directory.clone(), line })
}

/// The entrypoint and the command, as Docker combines them.
fn words(
    service: &mut Service,
    build: &Build,
    stage: &Stage,
    application: &Application,
    interpolator: &Interpolator,
) -> Vec<String> {
    let (mut entrypoint, command) = match (&service.entrypoint, &service.command) {
        (Some(entrypoint), None) => return entrypoint.clone(),
        (Some(entrypoint), Some(command)) => (&entrypoint[..], &command[..]),
        (None, _) if stage.ignores_command => (&stage.entrypoint[..], &[][..]),
        (None, command) => (&stage.entrypoint[..], &command.as_ref().unwrap_or(&stage.command)[..]),
    };
    let is_init = |word: &String| word.ends_with("tini") || word.ends_with("dumb-init");
    if entrypoint.first().is_some_and(is_init) {
        let option_count = entrypoint[1..].iter().take_while(|word| word.starts_with('-')).count();
        entrypoint = &entrypoint[1 + option_count..];
    }
    // Such a program prepares the container, and then runs the command.
    let is_wrapper = entrypoint.iter().map(|word| interpolator.reveal(word)).any(|word| {
        word == "--"
            || word.contains("entrypoint")
            || Path::new(&word).extension() == Some("sh".as_ref())
    });
    let mut all = [entrypoint, command].concat();
    let has_entrypoint = !entrypoint.is_empty();
    let is_portable = command_line::is_portable(&private_line::real(
        &command_line::join(entrypoint),
        interpolator,
    ));
    let command = command.to_vec();
    if !is_wrapper
        && let Some(program) = all.first_mut()
        && let Some(copied) =
            copied_program(&interpolator.reveal(program), service, build, application)
    {
        *program = copied;
    } else if has_entrypoint && (is_wrapper || !is_portable) {
        service.omit("entrypoint", "it belongs to the image");
        return command;
    }
    all
}

/// The binary that a service, its stage or an argument of its build names.
fn named_binary<'a>(
    service: &Service,
    build: &Build,
    application: &'a Application,
) -> Option<&'a Binary> {
    if !application.is_rust_service() {
        return None;
    }
    let mut names = build.arguments.values().chain(&build.target).chain([&service.name]);
    names.find_map(|name| application.manifest.cargo.binary(name))
}

/// The binary or script that an image has at `path`. A binary may have another name there, as in `/app/server`.
fn copied_program(
    path: &str,
    service: &mut Service,
    build: &Build,
    application: &Application,
) -> Option<String> {
    let cargo = &application.manifest.cargo;
    let (_, file) = path.rsplit_once('/')?;
    if let Some(own) = cargo.own_file(path) {
        return path.starts_with('/').then(|| format!("./{own}"));
    }
    if cargo.binary(file).is_some() {
        return Some(file.into());
    }
    let is_other = file.contains('.') || file.contains("entrypoint") || TOOLS.contains(&file);
    let is_present = application.directory.join(path).is_file();
    if !application.is_rust_service() || is_other || is_present {
        return None;
    }
    let binary = named_binary(service, build, application).or(cargo.with_role(Role::Web).next())?;
    service.guess(format!("the image's program is the binary {}", binary.name));
    Some(binary.name.clone())
}

fn role(
    service: &Service,
    build: &Build,
    stage: &Stage,
    line: &str,
    application: &Application,
) -> Role {
    // A worker's stage may inherit the server's port.
    let mut names = [&service.name].into_iter().chain(&build.target);
    let is_called_worker = names.any(|name| is_worker_name(name));
    let runs_default = service.command.is_none() && service.entrypoint.is_none();
    if service.port.or(command_line::port(line)).is_some() {
        Role::Web
    } else if command_line::steps(line).last().is_some_and(|step| command_line::is_migration(step))
    {
        Role::Migration
    } else if is_called_worker {
        Role::Worker
    } else if service.command.is_none() && stage.port.is_some()
        || runs_default && application.server_rank().is_some()
    {
        Role::Web
    } else {
        Role::Worker
    }
}
