//! The users and groups of an image.

use std::fs;
use std::path::PathBuf;

use super::ownership::Owner;

/// The simulated ids of a process. Each array has the real, effective and saved id.
#[derive(Clone, Debug)]
pub(crate) struct Credentials {
    pub(crate) users: [u32; 3],
    pub(crate) groups: [u32; 3],
    pub(crate) supplementary: Vec<u32>,
    /// Set by `PR_SET_KEEPCAPS`, with which `setpriv` changes its groups after its user.
    pub(crate) keeps_privileges: bool,
}

impl Credentials {
    /// Applies the changes of an `execve`.
    pub(crate) fn execute(&mut self) {
        (self.users[2], self.groups[2]) = self.effective();
        self.keeps_privileges = false;
    }

    pub(crate) fn effective(&self) -> Owner {
        (self.users[1], self.groups[1])
    }
}

/// Resolves `USER` or `USER:GROUP`, each a name or a number, as Docker does. Also returns the home directory.
///
/// `locate` finds a file of the image.
pub(super) fn look_up(
    text: &str,
    locate: impl Fn(&str) -> Option<PathBuf>,
) -> Result<(Credentials, String), String> {
    let read = |path| locate(path).and_then(|real| fs::read(real).ok()).unwrap_or_default();
    let (passwd, group) = (read("/etc/passwd"), read("/etc/group"));
    let (passwd, group) = (String::from_utf8_lossy(&passwd), String::from_utf8_lossy(&group));
    let (users, groups) = (rows(&passwd, 6), rows(&group, 4));
    let (user, group) = text.split_once(':').unwrap_or((text, ""));
    let user = if user.is_empty() { "0" } else { user };

    let id = |name: &str, rows: &[Vec<&str>], file: &str| {
        let number = rows.iter().find(|row| row[0] == name).map_or(name, |row| row[2]);
        let number = if number == "root" { Ok(0) } else { number.parse::<u32>() };
        number.map_err(|_| {
            format!("its {file} has no {name:?}; expected a name from there, or a number")
        })
    };
    let user_id = id(user, &users, "/etc/passwd")?;
    let row = users.iter().find(|row| row[0] == user || row[2].parse() == Ok(user_id));
    let group_id = match group {
        "" => row.and_then(|row| row[3].parse().ok()).unwrap_or(0),
        name => id(name, &groups, "/etc/group")?,
    };
    let is_member =
        |members: &str| row.is_some_and(|row| members.split(',').any(|one| one == row[0]));
    let others = groups.iter().filter(|row| group.is_empty() && is_member(row[3]));
    let others = others.filter_map(|row| row[2].parse().ok()).filter(|id| *id != group_id);
    let supplementary = [group_id].into_iter().chain(others).collect();
    let credentials = Credentials {
        users: [user_id; 3],
        groups: [group_id; 3],
        supplementary,
        keeps_privileges: false,
    };
    Ok((credentials, row.map_or("/", |row| row[5]).into()))
}

fn rows(text: &str, fields_min: usize) -> Vec<Vec<&str>> {
    let rows = text.lines().map(|line| line.split(':').collect::<Vec<_>>());
    rows.filter(|row| row.len() >= fields_min).collect()
}
