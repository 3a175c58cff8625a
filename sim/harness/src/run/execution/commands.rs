//! The hosts on which rules read the final state: inspections and commands.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use super::{Execution, inspect};
use crate::rule::{AddClient, Broken, ResultCommand};
use crate::run::{EVERYTHING_SETTLES, Finding, INSPECTOR, RULE_HOST};
use crate::world::guest::OutputLine;
use crate::world::{self, Sight, SightKind, Watches};

impl Execution<'_> {
    /// Runs the rules' inspections: first on the inspector, and then on new hosts.
    pub(in crate::run) fn inspect(&mut self) -> Result<(), Finding> {
        let pending = Cell::new(self.runner.rules.borrow_mut().inspections());
        if let Some(first) = self.inspections.take() {
            first.replace(pending.take());
            self.world.switch_on(INSPECTOR);
        } else {
            let host = self.next_rule_host();
            self.world.client(&host, move || inspect(pending.take()));
        }
        let deadline = self.world.now().saturating_add(self.settles_within);
        self.advance(|world| world.run_until_clients_end(deadline))?;
        self.has_ended(self.settles_within)
    }

    /// Runs a command on a new host. Its secrets are already masked when a watcher sees a line.
    pub(in crate::run) fn output(
        &mut self,
        rule: &str,
        add: &ResultCommand,
    ) -> Result<String, Finding> {
        let output = Rc::new(RefCell::new(String::new()));
        let lines = Rc::clone(&output);
        let name = self.next_rule_host();
        add(&mut self.world, &name);
        self.world.watch_only(Watches::of(&[SightKind::Shown]), move |sight| {
            if let Sight::Shown { host, what, .. } = *sight
                && host == name
                && let Some(OutputLine { exact: text, is_error: false, .. }) = what.downcast_ref()
            {
                lines.borrow_mut().extend([text, "\n"]);
            }
        });
        self.finish_command(rule)?;
        Ok(output.take())
    }

    pub(in crate::run) fn run_program(
        &mut self,
        rule: &str,
        add: AddClient,
    ) -> Result<(), Finding> {
        let host = self.next_rule_host();
        add(&mut self.world, &host);
        self.finish_command(rule)
    }

    pub(in crate::run) fn next_rule_host(&mut self) -> String {
        self.rule_hosts += 1;
        format!("{RULE_HOST}{}", self.rule_hosts)
    }

    /// Waits for a rule's program, whose failure breaks that rule.
    pub(in crate::run) fn finish_command(&mut self, rule: &str) -> Result<(), Finding> {
        let within = self.settles_within;
        let deadline = self.world.now().saturating_add(within);
        let end = self.advance(|world| world.run_until_command_ends(deadline));
        match end.and_then(|()| self.has_ended(within)) {
            Err(Finding::Broken(broken))
                if [world::CLIENT_SUCCEEDS, EVERYTHING_SETTLES].contains(&&*broken.rule) =>
            {
                Err(Finding::Broken(Broken { rule: rule.into(), host: None, ..broken }))
            }
            other => other,
        }
    }
}
