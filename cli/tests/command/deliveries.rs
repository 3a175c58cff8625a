//! The sites of a job that a broker pushes to its worker.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use super::depths::report;
use super::folder;

const SYSTEM: &str = "name = 'orders'
hosts.broker = { command = [AMQP, 'broker'], ready.line = 'ready' }
hosts.worker = { command = [AMQP, 'worker'], ready.line = 'ready', after = 'broker' }
clients.shop = { command = [AMQP, 'shop'], after = 'worker' }
rules = [{ name = 'once', unique = { event = 'invoiced' } }]
faults.only = ['late', 'lose-request']";

#[test]
fn a_delivery_links_an_effect_to_its_publish_and_an_empty_commit_gets_fewer_faults() {
    require_python!();
    let (folder, text) = (folder(), SYSTEM.replace("AMQP", "'/usr/bin/python3', '-S', 'amqp.py'"));
    fs::write(folder.path().join("holdover.toml"), text).unwrap();
    fs::write(folder.path().join("amqp.py"), include_str!("deliveries/amqp.py")).unwrap();
    let listing = report(folder.path(), "sites");
    let site = |label: &str| {
        let mut sites = listing["sites"].as_array().unwrap().iter();
        sites.find(|site| site["label"] == label).unwrap_or_else(|| panic!("{label}: {listing}"))
    };
    for method in ["publish", "deliver", "ack"] {
        assert_eq!(site(&format!("basic.{method} orders"))["depth"], "effects", "{listing}");
    }
    assert_eq!(site("tx.commit of basic.publish orders")["core_faults"], 2);
    assert_eq!(site("tx.commit")["core_faults"], 1);
}
