//! Container images through the Rust API. The command's tests cover their formats and settings.

use std::fs;
use std::path::Path;
use std::process::Command;

use holdover_process::Program;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::support::{PYTHON, Scene, python, require, shell, this_test};

const SHOW: &str = r#"
    #include <stdio.h>
    #include <stdlib.h>
    #include <unistd.h>
    int main(int count, char **words) {
        printf("%s %d %s %s %d\n", words[count - 1], getuid(), getcwd(0, 0), getenv("MODE"), access("/usr", F_OK));
    }"#;

fn archive(files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    for (name, bytes) in files {
        let mut header = tar::Header::new_gnu();
        header.set_size(bytes.len() as u64);
        header.set_mode(0o755);
        builder.append_data(&mut header, name, *bytes).unwrap();
    }
    builder.into_inner().unwrap()
}

/// Writes `show.tar`, as `docker save` would.
fn save_image(directory: &Path) {
    fs::write(directory.join("show.c"), SHOW).unwrap();
    let mut compiler = Command::new("cc");
    assert!(
        compiler.args(["-static", "show.c"]).current_dir(directory).status().unwrap().success()
    );
    let layer = archive(&[("bin/show", &fs::read(directory.join("a.out")).unwrap())]);
    let config = json!({
        "os": "linux",
        "architecture": if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" },
        "config": { "Entrypoint": ["show"], "Cmd": ["default"], "Env": ["MODE=image"], "WorkingDir": "/app" },
        "rootfs": { "diff_ids": [format!("sha256:{}", hex::encode(Sha256::digest(&layer)))] },
    });
    let (config, manifest) =
        (config.to_string(), br#"[{"Config": "config", "Layers": ["layer"]}]"#);
    let files =
        [("manifest.json", &manifest[..]), ("config", config.as_bytes()), ("layer", &layer)];
    fs::write(directory.join("show.tar"), archive(&files)).unwrap();
}

#[test]
fn a_program_overrides_the_settings_of_its_image() {
    require!("cc");
    if std::env::var_os("ROLE").is_none() {
        // Only another process can have its own cache.
        let directory = tempfile::tempdir().unwrap();
        save_image(directory.path());
        let mut test = this_test("host");
        test.current_dir(directory.path()).env("HOLDOVER_CACHE", directory.path().join("cache"));
        let output = test.output().unwrap();
        assert!(output.status.success(), "{output:?}");
        return assert!(directory.path().join("cache/prepared").is_dir());
    }
    let image = || Program::image("show.tar");
    assert_eq!(Scene::of(image()).lines(), ["0 default 0 /app image -1"]);
    let changed = image().arg("own").user("7").env("MODE", "test").current_dir("work");
    assert_eq!(Scene::of(changed).lines(), ["0 own 7 /app/work test -1"]);
    assert_eq!(
        Scene::of(image().entrypoint(["/bin/show"])).lines(),
        ["0 /bin/show 0 /app image -1"]
    );
    Scene::of(Program::image("none.tar"))
        .assert_breaks("host-starts", &["docker save --output none.tar"]);
}

#[test]
fn process_1_has_the_main_output_and_nothing_of_holdover() {
    require!();
    let script = r"sh -c 'exec >/dev/null; echo job >/proc/1/fd/1'; tr '\0' '\n' </proc/1/cmdline
        cat /proc/1/environ 2>/dev/null; sleep 2";
    let scene = Scene::of(shell(script)).fault_at(1, "kill = { host = 'a', restart_after_us = 0 }");
    assert_eq!(scene.lines(), ["0 job", "0 init", "1 job", "1 init"]);
}

#[test]
fn the_name_server_also_answers_at_the_address_of_dockers() {
    require!(PYTHON);
    let script = r"from socket import *
client = socket(type=SOCK_DGRAM); client.connect(('127.0.0.11', 53))
client.send(b'id\1\0\0\1\0\0\0\0\0\0\1a\0\0\1\0\1')
print(inet_ntoa(client.recv(512)[-4:]) == gethostbyname('a'))";
    assert_eq!(Scene::of(python(script)).lines(), ["0 True"]);
}
