//! A system gets the same core faults and verdicts in Rust and as a system file.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

use holdover::fault::FaultKind;
use holdover::process::{Program, Redis};
use holdover::stand_in::StandIn;
use holdover::sweep::Sweep;
use holdover::system::{Depth, Environment};
use serde_json::Value;

use super::folder;
use super::light_http::write_script;
use super::tools::is_installed;

/// Where the wallet keeps a deposit.
#[derive(Clone, Copy, PartialEq)]
enum Store {
    Memory,
    File,
    Redis,
    Api,
}

#[derive(Clone, Copy)]
struct Wallet {
    store: Store,
    /// The fix survives only lost responses to the client.
    is_fixed: bool,
}

impl Wallet {
    fn variables(self) -> [(&'static str, &'static str); 3] {
        let store = match self.store {
            Store::Memory => "",
            Store::File => "file",
            Store::Redis => "redis",
            Store::Api => "api",
        };
        [("API_KEY", "key"), ("STORE", store), ("FIXED", if self.is_fixed { "1" } else { "" })]
    }

    /// Without a read, only the file itself shows its balance.
    fn client(self) -> &'static str {
        if self.store == Store::File { "deposit" } else { "read" }
    }

    fn in_file(self, directory: &Path) -> Sweep {
        let env = self.variables().map(|(name, value)| format!("{name} = '{value}'")).join(", ");
        let (after, store) = match self.store {
            Store::Memory | Store::File => ("[]", ""),
            Store::Redis => (
                "'redis'",
                "[hosts.redis]\nservice = 'redis'\nsettings = { requirepass = 'opensesame' }",
            ),
            Store::Api => ("[]", "[hosts.api]\nservice = 'http'"),
        };
        let faults = if self.is_fixed { "faults.only = ['lose-response']" } else { "" };
        let client = self.client();
        let text = format!(
            "name = 'wallet'
             {faults}
             {store}
             [hosts.wallet]
             command = ['python3', '-S', 'wallet.py', 'serve']
             env = {{ {env} }}
             volumes = ['/data']
             ready = {{ port = 80 }}
             after = {after}
             [clients.tests]
             command = ['python3', '-S', 'wallet.py', '{client}']
             env = {{ {env} }}
             after = 'wallet'"
        );
        let file = directory.join("holdover.toml");
        fs::write(&file, text).unwrap();
        holdover_cli::system_file::sweep(file).unwrap()
    }

    fn in_rust(self, directory: &Path) -> Sweep {
        let python = Program::new("python3").args(["-S", "wallet.py"]).current_dir(directory);
        let python =
            self.variables().iter().fold(python, |all, (name, value)| all.env(name, value));
        let mut system = holdover::system("wallet", move |world| {
            let mut server = python.clone().arg("serve").volume("/data").ready_on_port(80);
            if self.store == Store::Redis {
                world.program("redis", Redis::new().setting("requirepass", "opensesame"));
                server = server.after("redis");
            }
            world.program("wallet", server);
            world.program_client("tests", python.clone().arg(self.client()).after("wallet"));
        });
        if self.store == Store::Api {
            system = system.stand_in(StandIn::new("api"));
        }
        if self.is_fixed {
            system = system.environment(Environment::default().only([FaultKind::LoseResponse]));
        }
        system.sweep()
    }
}

/// Each site with the number of its core faults.
fn sites(sweep: &Sweep) -> Vec<String> {
    let listing: Value =
        serde_json::from_str(&holdover_harness::report::sites::json(sweep)).unwrap();
    let describe = |site: &Value| {
        ["depth", "host", "peer", "label", "core_faults"].map(|key| site[key].to_string()).join(" ")
    };
    let mut sites: Vec<_> = listing["sites"].as_array().unwrap().iter().map(describe).collect();
    sites.sort();
    sites
}

#[track_caller]
fn assert_alike(wallet: Wallet, broken_rule: Option<&str>) {
    let folder = folder();
    write_script(folder.path(), "wallet.py", include_str!("state/wallet.py"));
    let sweeps = [wallet.in_rust(folder.path()), wallet.in_file(folder.path())];
    assert!(sweeps[0].site_count() > 0);
    assert_eq!(sites(&sweeps[0]), sites(&sweeps[1]));
    let findings = sweeps.map(|sweep| {
        let failure = sweep.depth(Depth::Effects).first_failure();
        failure.map(|failure| failure.finding.class().to_owned())
    });
    assert_eq!(findings.each_ref().map(Option::as_deref), [broken_rule; 2]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_balance_in_memory_is_read_back() {
    require_python!();
    assert_alike(Wallet { store: Store::Memory, is_fixed: false }, Some("same-data"));
    assert_alike(Wallet { store: Store::Memory, is_fixed: true }, None);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_balance_in_redis_is_compared() {
    require_python!();
    if is_installed(Redis::new().locate()) {
        assert_alike(Wallet { store: Store::Redis, is_fixed: false }, Some("same-data"));
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_balance_in_a_file_is_compared() {
    require_python!();
    assert_alike(Wallet { store: Store::File, is_fixed: false }, Some("same-data"));
    assert_alike(Wallet { store: Store::File, is_fixed: true }, None);
}

#[test]
fn a_charge_at_a_stand_in_is_counted() {
    require_python!();
    assert_alike(Wallet { store: Store::Api, is_fixed: false }, Some("effect-once"));
}
