//! The system calls of x86-64 that this architecture lacks.
//!
//! They get numbers that Linux does not use, so that handlers and tables need no conditions.

#![allow(non_upper_case_globals, reason = "these are the names of `libc`")]

macro_rules! unused_numbers {
    ($($name:ident)*) => {
        #[allow(non_camel_case_types)]
        enum Index { $($name),* }
        $(pub(crate) const $name: i64 = 0x49_0000 + Index::$name as i64;)*
    };
}

unused_numbers! {
    SYS_access SYS_alarm SYS_arch_prctl SYS_chmod SYS_chown SYS_creat SYS_dup2 SYS_epoll_create
    SYS_epoll_wait SYS_eventfd SYS_fork SYS_getdents SYS_getpgrp SYS_inotify_init SYS_lchown
    SYS_link SYS_lstat SYS_mkdir SYS_mknod SYS_open SYS_pause SYS_pipe SYS_poll SYS_readlink
    SYS_rename SYS_rmdir SYS_select SYS_signalfd SYS_stat SYS_symlink SYS_time SYS_unlink
    SYS_utimes SYS_vfork
}
