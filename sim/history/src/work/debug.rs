use std::io::Write;
pub(super) fn dump(h: &crate::History, w: &super::Works) {
    let Some(path) = std::env::var_os("WORKS") else { return };
    let steps = h.steps();
    let mut s = String::new();
    let mut c = [0; 3];
    for i in super::handlers::in_order(h.acts()) {
        let a = &h.acts()[i];
        let st = steps.get(i);
        if st.is_some_and(|s| s.rhythm == crate::cause::Rhythm::Periodic || !s.is_work)
            || a.at_ns < h.start_ns()
        {
            continue;
        }
        if a.host.kind == crate::HostKind::Server && st.is_none_or(|s| s.is_write() && !s.is_idle) {
            c[match w.owners[i] {
                super::Owner::Known(_) => 0,
                super::Owner::Guessed(_) => 1,
                super::Owner::Unknown => 2,
            }] += 1;
        }
        if std::env::var_os("WORKS_ALL").is_some() {
            s += &format!(
                "  {i} {} {:?} {} {:?} {:?}\n",
                a.host.name,
                a.thread,
                st.map_or_else(|| &*h.row_writes[a.row_write.unwrap()].label, |s| s.label()),
                st.map(|s| s.rhythm),
                w.owners[i]
            );
        }
    }
    let cmd = std::fs::read_to_string("/proc/self/cmdline")
        .unwrap()
        .split('\0')
        .find(|a| a.ends_with(".toml"))
        .unwrap_or("-")
        .to_owned();
    s += &format!(
        "SHARE {} {} {cmd} {} {} {} {}\n",
        std::process::id(),
        std::env::current_dir().unwrap().display(),
        w.all.len(),
        c[0],
        c[1],
        c[2]
    );
    std::fs::OpenOptions::new()
        .append(true)
        .create(true)
        .open(path)
        .unwrap()
        .write_all(s.as_bytes())
        .unwrap();
}
