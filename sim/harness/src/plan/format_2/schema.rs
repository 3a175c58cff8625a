//! The [layout](crate::plan::shape) of the faults and triggers of format 2.

use crate::plan::shape::Shape::{self, Enum, Optional, Plain, Signed, Struct, Variants};

pub(super) const TRIGGER: Shape = Variants(&[
    ("at", Struct(&[("at_us", Plain)])),
    ("point", Struct(&[("host", Plain), ("name", Plain), ("nth", Plain)])),
    ("before-packet", Struct(&[("from", Plain), ("to", Plain), ("nth", Plain)])),
    ("event", Struct(&[("kind", Plain), ("nth", Plain), ("host", Optional(&Plain))])),
    ("after", Struct(&[("at_us", Optional(&Plain))])),
]);

pub(in crate::plan) const FAULT: Shape = Variants(&[
    ("freeze", Struct(&[("host", Plain), ("for_us", Plain)])),
    ("crash", Struct(&[("host", Plain), ("restart_after_us", Plain)])),
    ("partition", Struct(&[("a", Plain), ("b", Plain), ("for_us", Plain)])),
    (
        "partition-one-way",
        Struct(&[
            ("from", Plain),
            ("to", Plain),
            ("for_us", Plain),
            ("cut", Enum("ahead whole held")),
        ]),
    ),
    ("lose-request", Struct(&[("from", Plain), ("to", Plain)])),
    ("lose-response", Struct(&[("from", Plain), ("to", Plain)])),
    ("delay", Struct(&[("from", Plain), ("to", Plain), ("extra_us", Plain), ("for_us", Plain)])),
    ("stall", Struct(&[("host", Plain), ("point", Plain), ("for_us", Plain)])),
    (
        "crash-loop",
        Struct(&[("host", Plain), ("times", Plain), ("down_us", Plain), ("up_us", Plain)]),
    ),
    ("clock-step", Struct(&[("host", Plain), ("by_us", Signed)])),
    ("clock-drift", Struct(&[("host", Plain), ("ppm", Signed), ("for_us", Plain)])),
    ("partition-groups", Struct(&[("groups", Plain), ("for_us", Plain)])),
    ("late", Struct(&[("from", Plain), ("to", Plain), ("extra_us", Plain)])),
    ("reset", Struct(&[("a", Plain), ("b", Plain)])),
    (
        "slow-link",
        Struct(&[("from", Plain), ("to", Plain), ("bytes_per_s", Plain), ("for_us", Plain)]),
    ),
    (
        "lose-datagrams",
        Struct(&[("from", Plain), ("to", Plain), ("percent", Plain), ("for_us", Plain)]),
    ),
    (
        "duplicate-datagrams",
        Struct(&[("from", Plain), ("to", Plain), ("percent", Plain), ("for_us", Plain)]),
    ),
    (
        "reorder-datagrams",
        Struct(&[
            ("from", Plain),
            ("to", Plain),
            ("percent", Plain),
            ("extra_us", Plain),
            ("for_us", Plain),
        ]),
    ),
    ("lose-message", Struct(&[("from", Plain), ("to", Plain), ("kind", Plain), ("times", Plain)])),
    ("redeliver", Struct(&[("from", Plain), ("to", Plain), ("kind", Plain), ("after_us", Plain)])),
    ("disk", DISK),
    ("gone", GONE),
    ("throttle", Struct(&[("host", Plain), ("by_us", Plain), ("for_us", Plain)])),
    ("kill", Struct(&[("host", Plain), ("restart_after_us", Plain)])),
    ("terminate", STOP),
    ("suspend", Struct(&[("host", Plain), ("for_us", Plain)])),
    (
        "freeze-one",
        Struct(&[
            ("host", Plain),
            ("unit", Enum("thread process")),
            ("nth", Optional(&Plain)),
            ("for_us", Plain),
        ]),
    ),
    (
        "short-reads",
        Struct(&[("from", Plain), ("to", Plain), ("extra_us", Plain), ("for_us", Plain)]),
    ),
    ("short-writes", Struct(&[("host", Plain), ("for_us", Plain)])),
    ("dns-failure", Struct(&[("host", Plain), ("for_us", Plain)])),
    ("dns-delay", Struct(&[("host", Plain), ("extra_us", Plain), ("for_us", Plain)])),
    ("upgrade", STOP),
    ("rollback", STOP),
]);

const STOP: Shape = Struct(&[("host", Plain), ("grace_us", Plain), ("restart_after_us", Plain)]);

const DISK: Shape = Variants(&[
    ("tear", Struct(&[("host", Plain), ("kept_bytes", Plain), ("restart_after_us", Plain)])),
    ("fail", Struct(&[("host", Plain), ("for_us", Plain)])),
    ("slow", Struct(&[("host", Plain), ("by_us", Plain), ("for_us", Plain)])),
    ("fill", Struct(&[("host", Plain), ("free_bytes", Plain), ("for_us", Plain)])),
    ("restore", Struct(&[("host", Plain), ("age_us", Plain), ("restart_after_us", Plain)])),
    ("power-loss", Struct(&[("host", Plain), ("survivors", Plain), ("restart_after_us", Plain)])),
    ("fail-sync", Struct(&[("host", Plain), ("for_us", Plain)])),
    ("fail-metadata", Struct(&[("host", Plain), ("no_space", Plain), ("for_us", Plain)])),
    ("latency", Struct(&[("host", Plain), ("by_us", Plain), ("for_us", Plain)])),
]);

const GONE: Shape = Variants(&[
    ("crash", Struct(&[("host", Plain)])),
    ("freeze", Struct(&[("host", Plain)])),
    ("cut-off", Struct(&[("host", Plain)])),
    ("stall", Struct(&[("host", Plain), ("point", Plain)])),
]);
