//! The Antithesis SDKs' ways of writing, imitated without the SDKs.

use crate::support::{PYTHON, Scene, python, require};

const PRELUDE: &str = "import json, os, subprocess, sys, threading
def message(condition):
    fields = dict(message='m', hit=True, must_hit=True, assert_type='always', condition=condition)
    return json.dumps({'antithesis_assert': fields})
";

fn scene(script: &str) -> Scene {
    Scene::of(python(&format!("{PRELUDE}{script}")))
}

#[test]
fn a_message_in_pieces_is_not_mixed_with_other_output() {
    require!(PYTHON);
    let script = |condition| {
        format!(
            "os.write(2, b'unfinished ')
for piece in '{{', '\"', message({condition})[2:], '\\n':
    os.write(2, piece.encode())
    thread = threading.Thread(target=os.write, args=(2, b'.')); thread.start(); thread.join()
os.write(2, b'\\n')"
        )
    };
    assert_eq!(scene(&script("True")).lines().last().unwrap(), "0 unfinished ....");
    scene(&script("False")).assert_breaks("m", &["failed"]);
}

#[test]
fn a_condition_can_be_any_value() {
    require!(PYTHON);
    let lines =
        scene("for value in 2, 0.5, 'x', [0], {'a': 0}: print(message(value))\nprint('end')")
            .lines();
    assert_eq!(lines.last().unwrap(), "0 end");
    for value in ["0", "None", "''", "[]"] {
        scene(&format!("print(message({value}))")).assert_breaks("m", &["failed"]);
    }
}

#[test]
fn a_parent_does_not_see_the_banner_of_the_python_sdk() {
    require!(PYTHON);
    // `-E` makes the child buffer its output.
    let script = r#"child = r"""print('Assertion output will be sent to: "/dev/stderr"\n'); print(); print(7)"""
for flags in '-S', '-SE': print(subprocess.check_output([sys.executable, flags, '-c', child]))"#;
    assert_eq!(scene(script).lines(), [r"0 b'\n7\n'"; 2]);
}
