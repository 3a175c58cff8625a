//! The source lines of Node and Ruby programs, which come from an instrumented run.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::process::Command;

use tempfile::TempDir;

use super::folder;
use super::lost_work::assert_output;
use super::tools::is_installed;

const PAUSE: &str = "freeze worker for 10ms before GET /customers/{id}";
const KILL: &str = "kill worker after POST /charges";

/// A library that sends its request after the caller's frame has left the stack.
const SDK: &str = "exports.charge = async () => {
  await new Promise((resolve) => setTimeout(resolve, 10));
  return new Promise((resolve, reject) => {
    const request = require('http').request('http://pay/charges', { method: 'POST' }, resolve);
    request.on('error', reject).on('socket', () => request.end('order=7'));
  });
};";

const APPLICATION: &str = "const sdk = require('sdk');
async function bill() {
  await fetch('http://pay/customers/7');
  (await sdk.charge()).resume();
}
bill();";

/// Loading `fetch` slows down each boot.
fn without_fetch() -> String {
    APPLICATION.replace("fetch('http://pay/customers/7')", "null")
}

fn has(interpreter: &str) -> bool {
    let output = Command::new(interpreter).arg("--version").output();
    is_installed(output.map_err(|error| format!("{interpreter}: {error}")))
}

/// A job that charges again if it is killed. `keys` are those of its host.
fn job(keys: &str, files: &[(&str, &str)]) -> TempDir {
    let system = format!(
        "name = 'billing'\n[hosts.pay]\nservice = 'http'\n[clients.wait]\ncommand = ['sleep', '5']\n\
         [hosts.worker]\nrestart = 'on-failure'\n{keys}"
    );
    let folder = folder();
    let common = [("holdover.toml", &*system), ("node_modules/sdk/index.js", SDK)];
    for (name, text) in common.iter().chain(files) {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
    folder
}

#[track_caller]
fn report(folder: &TempDir, faults: &[&str], parts: &[&str]) -> String {
    let faults = faults.iter().flat_map(|fault| ["--fault", fault]);
    let arguments: Vec<_> = ["run", "--save", "seeds"].into_iter().chain(faults).collect();
    assert_output(folder.path(), &arguments, 1, parts)
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn node_has_the_line_that_awaits_a_library_and_keeps_its_options_and_digest() {
    if !has("node") {
        return;
    }
    let keys = "command = ['sh', '-c', 'node app.js; exit $?']\nenv.NODE_OPTIONS = '-r ./setup.js'";
    // The byte order mark must move no line.
    let application = format!("\u{feff}{APPLICATION} configured;");
    let folder = job(keys, &[("app.js", &application), ("setup.js", "global.configured = 1;")]);
    let lines = ["app.js:3 in bill", "app.js:4 in bill, `(await sdk.charge()).resume();`"];
    assert!(!report(&folder, &[PAUSE, KILL], &lines).contains("index.js"));
    let plan = fs::read_dir(folder.path().join("seeds")).unwrap().next().unwrap().unwrap().path();
    assert_output(folder.path(), &["replay", plan.to_str().unwrap()], 1, &["same digest"]);
}

#[test]
fn a_source_map_leads_to_typescript() {
    if !has("node") {
        return;
    }
    // Each line comes from the next but one.
    let map = r#"{"version":3,"sources":["../src/app.ts"],"names":[],"mappings":"AAEA;AACA;AACA;AACA;AACA;AACA"}"#;
    let application = without_fetch();
    let files = [
        ("src/app.ts", &*format!("type Order = number;\n\n{application}")),
        ("dist/app.js", &format!("{application}\n//# sourceMappingURL=app.js.map")),
        ("dist/app.js.map", map),
    ];
    let folder = job("command = ['node', 'dist/app.js']", &files);
    report(&folder, &[KILL], &["src/app.ts:6 in bill, `(await sdk.charge()).resume();`"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_byte_order_mark_moves_no_line_of_a_module() {
    if !has("node") {
        return;
    }
    let module = without_fetch().replace("const sdk = require('sdk')", "import sdk from 'sdk'");
    let folder = job("command = ['node', 'app.mjs']", &[("app.mjs", &format!("\u{feff}{module}"))]);
    report(&folder, &[KILL], &["app.mjs:4 in bill"]);
}

#[test]
fn code_that_a_loader_has_moved_has_no_line() {
    if !has("node") {
        return;
    }
    let loader = "const path = require('path').resolve('app.js');
        const code = '// moved\\n' + require('fs').readFileSync(path);
        require('vm').compileFunction(code, ['require'], { filename: path })(require);";
    let files = [("app.js", &*without_fetch()), ("node_modules/loader.js", loader)];
    let folder = job("command = ['node', 'node_modules/loader.js']", &files);
    let report = report(&folder, &[KILL], &["FAILS billing: effect-once"]);
    assert!(!report.contains(".js:"), "{report}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_steps_of_lost_work_have_lines() {
    if !has("node") {
        return;
    }
    let application = "async function bill() {
          await fetch('http://pay/charges', { method: 'POST', body: 'order=7' });
          await fetch('http://pay/receipts', { method: 'POST', body: 'order=7' });
        }
        require('http').createServer((request, response) => response.end(bill)).listen(80);";
    let client =
        r#"exec 3<>/dev/tcp/worker/80; echo -ne "POST /orders HTTP/1.0\r\n\r\n" >&3; cat <&3"#;
    let keys = format!(
        "command = ['node', 'app.js']\nready.port = 80\n\
         [clients.buyer]\ncommand = ['bash', '-c', '{client}']\nafter = 'worker'"
    );
    let folder = job(&keys, &[("app.js", application)]);
    report(&folder, &[KILL], &["FAILS billing: work-finishes", "app.js:3 in bill"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn ruby_has_the_line_that_calls_a_gem_and_keeps_its_options() {
    if !has("ruby") {
        return;
    }
    let gem = "require 'net/http'
        def look_up() Net::HTTP.get(URI('http://pay/customers/7')) end
        def charge() Net::HTTP.post(URI('https://pay/charges'), 'order=7') end";
    // TLS and RubyGems take most of a boot, so only one case has them.
    let plain_gem = gem.replace("https:", "http:");
    for (name, gem, gems) in
        [("app/services/vendor/pay.rb", gem, "enable"), ("bin/worker", &plain_gem, "disable")]
    {
        let files = [(name, "def bill\n  look_up\n  charge\nend\nbill"), ("vendor/sdk.rb", gem)];
        let keys = format!(
            "command = ['ruby', '--{gems}-gems', '{name}']\nenv.RUBYOPT = '-r./vendor/sdk'"
        );
        let lines = [&*format!("{name}:2 in bill"), &format!("{name}:3 in bill, `charge`")];
        assert!(!report(&job(&keys, &files), &[PAUSE, KILL], &lines).contains("sdk.rb"));
    }
}
