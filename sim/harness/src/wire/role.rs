//! The roles of hosts. Replicas have the same role.

/// Returns a host's role: its name without a trailing number or one-letter suffix.
///
/// `worker-1`, `worker2` and `worker-A` all have the role `worker`.
pub fn role_of(host: &str) -> &str {
    let role = host.trim_end_matches(|c: char| c.is_ascii_digit());
    let role = match role.rsplit_once('-') {
        Some((role, rest)) if rest.chars().count() <= 1 => role,
        _ => role,
    };
    if role.is_empty() { host } else { role }
}

/// The role whose sites a host shares. Only numbered hosts share them, because `service-a` and `service-b` may be
/// different programs that receive the same requests.
pub(crate) fn site_role(host: &str) -> &str {
    let role = host.trim_end_matches(|c: char| c.is_ascii_digit()).trim_end_matches('-');
    if role.is_empty() { host } else { role }
}

/// Whether a user's name for some hosts, such as `store-1` or `store`, includes this one.
pub(crate) fn is_named(host: &str, name: &str) -> bool {
    host == name || role_of(host) == name
}

/// The start of the names of the hosts that read databases. Their traffic has the rows, so it is never captured.
pub(crate) const ROW_READER: &str = "rule-command-rows-";
