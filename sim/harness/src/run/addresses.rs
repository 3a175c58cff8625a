//! Watches a run for the names and addresses that no host serves.

use crate::interface::Interface;
use crate::system::AnySystem;
use crate::world::World;

/// Words the advice for the run so far. Each paragraph follows a line break.
pub(crate) type AddressAdvice = Box<dyn Fn() -> String + Send>;

pub(crate) fn watch(world: &mut World, system: &AnySystem) -> AddressAdvice {
    let stand_ins = system.stand_ins();
    let ports: Vec<_> = stand_ins.iter().map(|host| (host.name(), host.ports())).collect();
    attach(world, &ports, system.interface())
}

#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]
fn attach(world: &mut World, ports: &[(&str, Vec<u16>)], interface: Interface) -> AddressAdvice {
    let watch = holdover_process::ConnectionWatch::attach(world, ports);
    Box::new(move || watch.advice(interface))
}

/// Without programs, only names are known.
#[cfg(not(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
)))]
fn attach(world: &mut World, _: &[(&str, Vec<u16>)], interface: Interface) -> AddressAdvice {
    use crate::world::{Sight, SightKind, UnknownName, Watches};

    let (sender, names) = std::sync::mpsc::channel();
    world.watch_only(Watches::of(&[SightKind::Shown]), move |sight| {
        if let Sight::Shown { what, .. } = *sight
            && let Some(name) = what.downcast_ref::<UnknownName>()
        {
            let _ = sender.send(name.clone());
        }
    });
    Box::new(move || UnknownName::advice(&names.try_iter().collect::<Vec<_>>(), interface))
}
