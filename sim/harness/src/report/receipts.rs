//! A run's events as production logs, in the format that `holdover audit` reads.

use std::collections::BTreeMap;

use holdover_events::event::line::{Field, Fields, VERSION};

use holdover_events::text::printable_json;

use crate::world::{Record, START_UNIX_NS};

/// Returns each host's log as JSON Lines. Only built-in events are included. Each line carries its
/// position in the run's global order.
pub fn of(records: &[Record]) -> BTreeMap<String, String> {
    let mut logs: BTreeMap<String, String> = BTreeMap::new();
    let mut numbers: BTreeMap<&str, u64> = BTreeMap::new();
    for record in records {
        let Some(event) = record.event.known() else { continue };
        let log = logs.entry(record.host.to_string()).or_default();
        let number = numbers.entry(&*record.host).or_default();
        *number += 1;
        let mut line = Fields::default();
        line.set(Field::Holdover, VERSION);
        line.set(Field::Host, &*record.host);
        line.set(Field::Number, *number);
        line.set(Field::Order, record.sequence);
        line.set(Field::AtNs, START_UNIX_NS + record.at_ns);
        for (field, value) in Fields::from(event).iter() {
            line.set(field, value.clone());
        }
        log.push_str(&printable_json(
            &serde_json::to_string(&line).expect("fields are plain data"),
        ));
        log.push('\n');
    }
    logs
}

#[cfg(test)]
mod tests {

    use holdover_events::event::Event;
    use holdover_events::lease::{Epoch, Holder};

    use crate::report::receipts;

    #[test]
    fn each_host_has_its_own_numbered_log() -> Result<(), crate::plan::PlanError> {
        let shop = crate::system("shop", |world| {
            world.client("supervisor", || async {
                let holder = Holder { worker: "anna".into(), epoch: Epoch(3) };
                holdover_engine::emit(Event::TakeoverComplete { resource: "till".into(), holder });
            });
        });
        let run = crate::run::run(&shop.clone().into(), &crate::search::quiet(().into()))?;
        let logs = receipts::of(&run.records);
        assert!(logs["supervisor"].starts_with(r#"{"holdover":1,"host":"supervisor","number":1,"#));
        Ok(())
    }
}
