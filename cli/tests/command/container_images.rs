//! Hosts whose root file system is a container image.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

mod builder;

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};
use std::process::Command;

use serde_json::{Value, json};
use tar::EntryType;

use self::builder::{Image, Layer, Project, gzip, zstd};
use super::host_keys::assert_has;
use super::released::{read, sample};
use super::{folder, text};

const CLIENT: &str = "[clients.till]\nimage = 'image'\n";

/// A server, and a client that waits for it.
const SERVER: &str = "[clients.till]\nimage = 'image'\nentrypoint = ['sh', '-c', 'echo client; sleep 2']\nafter = ['db']
    [hosts.db]\nimage = 'image'\n";

/// An image whose command is a shell script.
fn running(script: &str, tools: &[&str], layers: impl IntoIterator<Item = Layer>) -> Image {
    let base = Layer::with_tools(&[&["sh"], tools].concat());
    Image::new(&json!({ "Cmd": ["sh", "-ec", script] }), [base].into_iter().chain(layers))
}

/// An image whose entrypoint is a shell script.
fn serving(script: &str, tools: &[&str], mut process: Value) -> Image {
    process["Entrypoint"] = json!(["sh", "-ec", script]);
    Image::new(&process, [Layer::with_tools(&[&["sh", "sleep"], tools].concat())])
}

/// Writes `plan.toml`, with a fault after half a second.
fn write_plan(project: &Project, fault: &str) {
    let plan = format!(
        "format = 2\nsystem = 'shop'\n[plan]\nseed = 1\nheal_at_us = 8000000\nfaults = [{{ trigger.at.at_us = 500000, fault.{fault} }}]\n\
         link = {{ latency_us_min = 100, latency_us_max = 600 }}\nwork.system_file = 'holdover.toml'\n\
         [expected]\nfinding = 'none'\nexplanation = ''\nversion = '0'\ndigest = '{}'\n",
        "0".repeat(64),
    );
    project.write("plan.toml", &plan);
}

#[test]
fn settings_combine_as_in_docker_run() {
    let show = r#"echo "$0 $*|$A $B ${PYTHONPATH-unset}|$PWD|$HOME|$(id)""#;
    let process = json!({
        "Entrypoint": ["sh", "-c", show, "entry"], "Cmd": ["one", "two"], "Env": ["A=a", "B=b=c"],
        "WorkingDir": "/srv/shop", "User": "app",
    });
    let project =
        Project::with_image(&Image::new(&process, [Layer::with_tools(&["sh", "id"])]), "");
    let app = "/home/app|uid=70(app) gid=71(app) groups=71(app),50(staff)";
    for (keys, expected) in [
        ("", format!("entry one two|a b=c unset|/srv/shop|{app}")),
        (
            "command = ['three']\nenv.A = '${B}!'\nexpand = true\ncwd = '/etc'",
            format!("entry three|b=c! b=c unset|/etc|{app}"),
        ),
        (
            "user = '9:staff'",
            "entry one two|a b=c unset|/srv/shop|/|uid=9 gid=50(staff) groups=50(staff)".into(),
        ),
        ("entrypoint = ['id', '-u']\nuser = 0", "0".into()),
        ("entrypoint = []\ncommand = ['id', '-un']", "app".into()),
    ] {
        project.set_system(&format!("{CLIENT}{keys}"));
        assert_eq!(project.printed(), [expected], "{keys}");
    }
    project.set_system(&format!("{CLIENT}user = 'stranger'"));
    assert_has(&project.output("run holdover.toml").1, "its /etc/passwd has no \"stranger\"");
}

#[test]
fn a_released_system_file_keeps_its_image_keys() {
    let project = Project::with_image(&running("exit 1", &["id"], []), "");
    project.write("holdover.toml", &read(sample("84503030/image/holdover.toml")));
    let (code, output) = project.output("run holdover.toml");
    assert_eq!(code, 0, "{output}");
    assert_has(&output, "user=app group=staff");
}

#[test]
fn layers_hide_replace_and_link_files() {
    let lower = ["gone", "tree/gone", "opaque/gone", "opaque/deep/gone", "kept", "swapped/gone"]
        .iter()
        .fold(Layer::default(), |layer, name| layer.file(&format!("x/{name}"), "old\n"))
        .hard_link("x/twin", "x/kept")
        .symlink("absolute", "/x")
        .entry(EntryType::Regular, "x/owned", b"", 70)
        .entry(EntryType::Regular, "x/reset", b"", 70);
    let upper = Layer::default()
        .file("x/.wh.gone", "")
        .file("x/.wh.tree", "")
        .file("x/opaque/deep/new", "")
        .file("x/opaque/.wh..wh..opq", "")
        .file("x/swapped", "")
        .file("x/kept", "new\n")
        .file("x/reset", "")
        .file("absolute/linked", "")
        .hard_link("x/third", "x/twin");
    let script =
        "cd x; echo * opaque/* opaque/*/*; cat kept twin; [ twin -ef third ]; [ ! -e /usr/bin ]
        stat -c '%u %a %Y' owned reset; stat -c %Y /etc/hosts";
    let project = Project::with_image(&running(script, &["cat", "stat"], [lower, upper]), CLIENT);
    let names = "kept linked opaque owned reset swapped third twin opaque/deep opaque/deep/new";
    assert_eq!(
        project.printed(),
        [names, "new", "old", "70 755 1000000000", "0 755 1000000000", "0"]
    );
}

#[test]
fn archives_tags_and_compressed_layers_are_read() {
    let image = |word: &str| {
        let layers =
            [Layer::default().file("a", format!("{word}\n")), Layer::default().file("b", "b\n")];
        let mut image = running("read a </a; read b </b; echo $a $b", &[], layers);
        (image.layers[1], image.layers[2]) = (gzip(&image.layers[1]), zstd(&image.layers[2]));
        image
    };
    let project = Project::with_image(&image("latest"), CLIENT);
    image("old").write_layout(&project.path("image"), "old");
    project.assert_refused(&["several images", r#"["latest", "old"]"#]);
    project.set_system("[clients.till]\nimage = 'image:new'");
    project.assert_refused(&["no tag \"new\""]);
    image("saved").write_archive(&project.path("saved.tar"));
    for (name, expected) in
        [("image:old", "old b"), ("saved.tar", "saved b"), ("saved.tar:shop:1", "saved b")]
    {
        project.set_system(&format!("[clients.till]\nimage = '{name}'"));
        assert_eq!(project.printed(), [expected]);
    }
    assert_eq!(project.entries().len(), 2);
}

#[test]
fn an_entrypoint_changes_owners_and_its_user() {
    let script =
        "mkdir /d; : >/d/root; : >/d/given; chown app:staff /d/given; ln /d/given /d/link; mv /d /e
        chroot --userspec=app / id -u
        exec setpriv --reuid=app --regid=app --init-groups sh -ec '
            id; : >/e/own; stat -c %U:%G /e/root /e/given /e/link /e/own /bin/sh /mounted
            chown root /e/own 2>/dev/null || echo refused'";
    let tools = ["chown", "id", "ln", "mkdir", "mv", "setpriv", "stat", "/usr/sbin/chroot"];
    let system = format!("{CLIENT}mounts.'/mounted' = 'holdover.toml'");
    let printed = Project::with_image(&running(script, &tools, []), &system).printed();
    let id = "uid=70(app) gid=71(app) groups=71(app),50(staff)";
    let owners = ["root:root", "app:staff", "app:staff", "app:app", "root:root", "app:app"];
    assert_eq!(printed, [&["70", id][..], &owners, &["refused"]].concat());
}

#[test]
fn a_static_program_changes_its_ids_as_on_linux() {
    let directory = folder();
    let program = directory.path().join("ids");
    let source = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/command/container_images/ids.c");
    assert!(
        Command::new("cc")
            .args(["-static", source, "-o"])
            .arg(&program)
            .status()
            .unwrap()
            .success()
    );
    let layer = Layer::default().file("ids", fs::read(&program).unwrap());
    let image = Image::new(&json!({ "Cmd": ["/ids"] }), [layer]);
    let simulated = Project::with_image(&image, CLIENT).printed();
    assert_eq!(simulated[12], "12: 0 1, 5 5 5, 0 0 0, 5 0 0", "there is no way back to root");
    if program.metadata().unwrap().uid() == 0 {
        let real = text(&Command::new(program).output().unwrap().stdout);
        assert_eq!(simulated, real.lines().collect::<Vec<_>>());
    }
}

#[test]
fn a_health_check_delays_dependents() {
    let check = json!({ "Healthcheck": { "Test": ["CMD-SHELL", "[ -e /run/up ]"] } });
    let image = serving("sleep 3; echo up; : >/run/up; sleep infinity", &[], check);
    let project = Project::with_image(&image, SERVER);
    assert_eq!(project.printed(), ["up", "client"]);
    project.set_system(&format!("{SERVER}ready.command = ['sleep', '0']"));
    assert_eq!(project.printed(), ["client", "up"]);
}

/// The output of a command on the host `db`, after a run with one fault.
#[track_caller]
fn visit_after(project: &Project, fault: &str, command: &str) -> String {
    write_plan(project, fault);
    let output =
        project.command(&format!("replay plan.toml --exec db -- {command}")).output().unwrap();
    assert!(output.status.success(), "{}", text(&output.stderr));
    text(&output.stdout)
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_termination_sends_the_stop_signal() {
    let script = "trap 'echo USR1 >/log; exit' USR1; trap 'echo INT >/log; exit' INT
        while sleep 0.1; do :; done";
    let image = serving(script, &["cat"], json!({ "StopSignal": "SIGUSR1" }));
    let project = Project::with_image(&image, SERVER);
    let terminate = "terminate = { host = 'db', grace_us = 500000, restart_after_us = 1000 }";
    assert_eq!(visit_after(&project, terminate, "cat /log"), "USR1\n");
    project.set_system(&format!("{SERVER}stop-signal = 'SIGINT'"));
    assert_eq!(visit_after(&project, terminate, "cat /log"), "INT\n");
}

#[test]
fn an_owner_outlasts_a_power_loss() {
    let script = "if [ -e /own ]; then : >/again; else : >/own; chown app /own; sync; fi; exec sleep infinity";
    let project =
        Project::with_image(&serving(script, &["chown", "stat", "sync"], json!({})), SERVER);
    let crash = "crash = { host = 'db', restart_after_us = 1000 }";
    assert_eq!(visit_after(&project, crash, "stat -c %U /own /again"), "app\nroot\n");
}

/// Like a database, it initialises its volume with a mounted script.
fn database(init: &str) -> Project {
    let script = "if [ ! -e /data/begun ]; then
            : >/data/begun; echo initialising; . /init/script; chown app /data /data/begun; : >/data/root
        fi
        echo $(cat /data/*) $(stat -c %U /data /data/begun /data/root); exec sleep infinity";
    let process = json!({ "Entrypoint": ["sh", "-ec", script], "Volumes": { "/data": {} } });
    let tools = Layer::with_tools(&["sh", "sleep", "cat", "chown", "stat", "getent"]);
    let image = Image::new(&process, [tools.file("data/seed", "seed\n")]);
    let system =
        SERVER.replace("echo client; ", "") + "mounts.'/init' = 'init'\nlimits.startup = '5s'";
    let project = Project::with_image(&image, &system);
    project.write("init/script", init);
    project
}

#[test]
fn the_first_boot_is_cached_until_its_script_changes() {
    let project = database("sleep 3; echo one >/data/row");
    assert_eq!(project.printed(), ["one seed app app root"]);
    let entries = project.entries();
    assert_eq!(project.printed(), ["one seed app app root"]);
    assert_eq!(project.entries(), entries);
    project.write("init/script", "echo two >/data/row");
    assert_eq!(project.printed(), ["two seed app app root"]);
}

#[test]
fn a_first_boot_that_looks_for_a_peer_is_not_cached() {
    let project = database("getent ahostsv4 till >/dev/null && echo joined >/data/row || :");
    assert_eq!(project.printed(), ["initialising", "joined seed app app root"]);
}

#[test]
fn a_failing_first_boot_is_shown_in_the_run() {
    let project = database("echo syntax error; exit 3");
    assert_eq!(project.printed()[..2], ["initialising", "syntax error"]);
}

#[test]
fn a_failing_first_boot_is_explained_once_without_secrets() {
    let project = database("echo refused $DB_PASSWORD; exit 3");
    let system = fs::read_to_string(project.path("holdover.toml")).unwrap();
    project.write("holdover.toml", &(system + "env.DB_PASSWORD = 'correct-horse-7'"));
    let warnings = text(&project.command("run holdover.toml").output().unwrap().stderr);
    assert_eq!(warnings.matches("each run repeats the first boot").count(), 1, "{warnings}");
    assert!(warnings.contains("refused") && !warnings.contains("horse"), "{warnings}");
}

#[test]
fn a_compressed_archive_is_read_unless_it_is_cut_short() {
    let project = Project::new("[clients.till]\nimage = 'saved.tgz'");
    running("echo saved", &[], []).write_archive(&project.path("saved.tar"));
    let plain = fs::read(project.path("saved.tar")).unwrap();
    fs::write(project.path("saved.tgz"), &gzip(&plain[..2000])[..40]).unwrap();
    project.assert_refused(&["cannot decompress it"]);
    for compressed in [gzip(&plain), zstd(&plain)] {
        fs::write(project.path("saved.tgz"), compressed).unwrap();
        assert_eq!(project.printed(), ["saved"]);
    }
}

#[test]
fn a_saved_plan_reports_another_image() {
    let project = Project::with_image(&running("exit 1", &[], []), CLIENT);
    assert_eq!(project.output("run holdover.toml --save seeds").0, 1);
    let same = project.output("replay seeds/shop-client-succeeds-0.toml").1;
    assert!(same.contains("same digest") && !same.contains("differ"), "{same}");
    fs::remove_dir_all(project.path("image")).unwrap();
    running("exit 1", &[], [Layer::default().file("new", "")])
        .write_layout(&project.path("image"), "latest");
    assert_has(
        &project.output("replay seeds/shop-client-succeeds-0.toml").1,
        "programs differ from the saved plan: image",
    );
}

/// Installs a `docker` that has the image `shop:1`, and runs `save` to export it.
fn install_docker(project: &Project, save: &str) {
    let id = running("echo local", &[], []).write_archive(&project.path("saved"));
    let script = format!(
        "#!/bin/sh\n[ \"$5\" = shop:1 ] || {{ echo No such image >&2; exit 1; }}
        case \"$1 $2\" in 'image inspect') echo sha256:{id};; 'image save') {save};; *) exit 1;; esac"
    );
    project.write("script", &script);
    // A file that this process writes could be open in a child of another test, and then cannot run.
    fs::set_permissions(project.path("script"), Permissions::from_mode(0o755)).unwrap();
    fs::create_dir_all(project.path("tools")).unwrap();
    let copied =
        Command::new("cp").arg(project.path("script")).arg(project.path("tools/docker")).status();
    assert!(copied.unwrap().success());
}

#[test]
fn a_local_image_is_exported_once_and_an_interruption_leaves_no_entry() {
    let project = Project::new("[clients.till]\nimage = 'shop:1'");
    install_docker(&project, "echo no space >&2; exit 1");
    project.assert_refused(&["`docker image save` failed: no space"]);
    install_docker(&project, "/bin/cp saved $4; kill -KILL $PPID");
    assert_eq!(project.command("run holdover.toml").output().unwrap().status.code(), None);
    assert_eq!(project.entries().len(), 0);
    for save in ["/bin/cp saved $4", "exit 1"] {
        install_docker(&project, save);
        assert_eq!(project.printed(), ["local"]);
    }
}

#[test]
fn a_missing_image_names_the_command_that_gets_it() {
    let project = Project::new("[clients.till]\nimage = 'redis:7.2'");
    project.assert_refused(&[
        "neither docker nor podman",
        "`docker pull redis:7.2`",
        "docker build --tag redis:7.2",
    ]);
    install_docker(&project, "exit 1");
    project.assert_refused(&["docker: No such image", "`docker pull redis:7.2`"]);
    project.set_system("[clients.till]\nimage = 'shop.tar'");
    project.assert_refused(&["`docker save --output shop.tar IMAGE`"]);
    project.write("shop.tar", &"not an archive".repeat(100));
    project.assert_refused(&["not a readable tar archive"]);
}

#[test]
fn a_damaged_or_foreign_image_is_refused() {
    let image =
        || Image::new(&json!({ "Cmd": ["/a"] }), [Layer::default().file("a", "a".repeat(2000))]);
    let refuse = |damage: &dyn Fn(&mut Image), parts: &[&str]| {
        let mut image = image();
        damage(&mut image);
        Project::with_image(&image, CLIENT).assert_refused(parts);
    };
    refuse(
        &|image| image.config["architecture"] = "riscv64".into(),
        &["linux/riscv64", &format!("--platform linux/{}", builder::ARCHITECTURE)],
    );
    refuse(&|image| image.layers[0][0] ^= 1, &["layer 1 of 1", "corrupt"]);
    refuse(&|image| image.layers[0].truncate(1000), &["layer 1 of 1", "corrupt"]);
    refuse(
        &|image| image.layers[0] = gzip(&image.layers[0])[..40].into(),
        &["layer 1 of 1", "corrupt"],
    );
    refuse(
        &|image| image.layers[0] = zstd(&image.layers[0])[..40].into(),
        &["layer 1 of 1", "corrupt"],
    );
    refuse(&|image| image.layers[0][600] ^= 1, &["layer 1 of 1", "wrong digest"]);
    refuse(&|image| image.config["rootfs"]["diff_ids"][0] = "sha256:0".into(), &["not a SHA-256"]);
    refuse(&|image| image.layers.push(Vec::new()), &["2 layers, but its configuration lists 1"]);

    // The contents are right, but not the file that the manifest names.
    let project = Project::new(CLIENT);
    fs::write(image().write_layout(&project.path("image"), "latest"), gzip(&image().layers[0]))
        .unwrap();
    project.assert_refused(&["layer 1 of 1", "wrong digest"]);
}

#[test]
fn an_oversized_image_is_refused_before_it_is_written() {
    let mut header = tar::Header::new_gnu();
    header.set_path("huge").unwrap();
    header.set_size(1 << 40);
    header.set_cksum();
    let many = (0..9000).fold(Layer::default(), |layer, _| layer.file(".wh.absent", ""));
    for layer in [Layer(header.as_bytes().into()), many] {
        let project = Project::with_image(&Image::new(&json!({}), [layer]), CLIENT);
        project.assert_refused(&["exceeds 32 MB", "HOLDOVER_IMAGE_MB"]);
    }
}

#[test]
fn no_entry_reaches_outside_the_cache() {
    // From the directory into which an image is unpacked, this is the project's `outside`.
    const UP: &str = "../../../../../outside";
    let project = Project::new(CLIENT);
    project.write("outside/file", "mine");
    let outside = project.path("outside");
    let absolute = outside.to_str().unwrap();
    let new = Layer::default;
    let write = |layer| {
        let _ = fs::remove_dir_all(project.path("image"));
        Image::new(&json!({}), [layer]).write_layout(&project.path("image"), "latest");
    };
    for (layer, error) in [
        (new().file(&format!("{UP}/file"), "x"), "points outside"),
        (new().file(&format!("{UP}/.wh.file"), ""), "points outside"),
        (new().file(".wh...", ""), "points outside"),
        (new().symlink("link", UP).file("link/file", "x"), "points outside"),
        (new().symlink("link", UP).file("link/.wh..wh..opq", ""), "points outside"),
        (new().hard_link("link", &format!("{UP}/file")), "points outside"),
        (new().hard_link("link", &format!("{absolute}/file")), "cannot unpack \"link\""),
        (new().symlink("loop", "loop").file("loop/file", ""), "cannot unpack \"loop/file\""),
    ] {
        write(layer);
        project.assert_refused(&[error]);
    }
    // These are valid, and mean paths in the image.
    write(
        new()
            .file(&format!("{absolute}/new"), "x")
            .symlink("link", absolute)
            .file("link/.wh.file", "")
            .symlink("last", &format!("{absolute}/file"))
            .file("last", "x"),
    );
    assert_has(&project.output("run holdover.toml").1, "no entrypoint and no command");
    assert_eq!(fs::read_dir(&outside).unwrap().count(), 1);
    assert_eq!(fs::read_to_string(outside.join("file")).unwrap(), "mine");
    assert_eq!(outside.join("file").metadata().unwrap().nlink(), 1);
}
