//! The mounts and owners that containers give to a project.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt as _, chown};
use std::path::Path;
use std::process::Command;

use holdover_process::Limits;

use crate::support::{Scene, require, shell, this_test};

/// `mv` would hide `EXDEV` by copying, but `ln` does not.
const WORK: &str =
    "set -e; [ -w app.db -a -O app.db ]; echo >> app.db; echo > spool/new; ln spool/job done/job
    chmod 600 app.db; ls done";

fn create_project(directory: &Path) {
    for name in ["node_modules", "spool", "done"] {
        fs::create_dir_all(directory.join(name)).unwrap();
    }
    fs::write(directory.join("spool/job"), "").unwrap();
    fs::write(directory.join("app.db"), vec![0; 2 << 20]).unwrap();
}

/// Runs the calling test again in a private mount namespace, after a script.
fn run_after_mounting(script: &str, directory: &Path) {
    let test = this_test("mounted");
    let output = Command::new("unshare")
        .args(["--map-root-user", "--mount", "sh", "-ec", &format!("{script}; exec \"$@\""), "sh"])
        .arg(test.get_program())
        .args(test.get_args())
        .env("ROLE", "mounted")
        .current_dir(directory)
        .output()
        .unwrap();
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && printed.contains("1 passed"), "{output:?}");
}

#[test]
fn a_project_with_a_volume_inside_is_writable_and_one_file_system() {
    require!("unshare");
    if std::env::var_os("ROLE").is_some() {
        return assert_eq!(Scene::of(shell(WORK)).lines(), ["0 job"]);
    }
    let directory = tempfile::tempdir().unwrap();
    create_project(directory.path());
    run_after_mounting("mount -t tmpfs none node_modules", directory.path());
}

#[test]
fn a_mounted_file_among_the_programs_takes_no_disk_space() {
    require!("unshare");
    if std::env::var_os("ROLE").is_some() {
        let mut limits = Limits::default();
        limits.disk_bytes = 4 << 20;
        let program = shell("head -c 2000000 /dev/zero > /file && yes | head -1").limits(limits);
        return assert_eq!(Scene::of(program).lines(), ["0 y"]);
    }
    run_after_mounting("mount --bind /usr/bin/yes /usr/bin/yes", Path::new("/tmp"));
}

/// Another user cannot give the files away, and then tests only its own.
#[test]
fn root_can_change_the_project_of_another_user() {
    require!();
    let home = tempfile::tempdir().unwrap();
    let project = home.path().join("app");
    create_project(&project);
    fs::set_permissions(home.path(), Permissions::from_mode(0o750)).unwrap();
    if nix::unistd::geteuid().is_root() {
        for name in ["..", ".", "spool", "spool/job", "done", "app.db"] {
            chown(project.join(name), Some(4321), Some(4322)).unwrap();
        }
    }
    assert_eq!(Scene::of(shell(WORK).current_dir(&project)).lines(), ["0 job"]);
    assert_eq!(fs::read_dir(project.join("done")).unwrap().count(), 0);
}
