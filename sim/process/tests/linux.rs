//! Scripts that must print the same on a host as on the real kernel.

use std::process::Command;

use crate::support::{PYTHON, Scene, compile_c, require};

#[track_caller]
pub(crate) fn assert_conforms(command: &mut Command) {
    let directory = tempfile::tempdir().unwrap();
    let simulated = Scene::of((&*command.current_dir(directory.path())).into()).lines();
    let real = command.output().unwrap();
    assert!(real.status.success() && !real.stdout.is_empty(), "{real:?}");
    let simulated: Vec<_> = simulated.iter().map(|line| line.split_once(' ').unwrap().1).collect();
    assert_eq!(simulated, String::from_utf8(real.stdout).unwrap().lines().collect::<Vec<_>>());
}

#[test]
fn pipes_locks_and_job_control() {
    require!("flock", "timeout");
    for script in [
        "seq 99999 | cat | cksum; yes | head -1",
        "flock lock sh -c 'touch held; sleep 0.1; echo first' & until [ -e held ]; do sleep 0.01; done; flock lock echo second",
        "timeout 0.05 sleep 9; echo $?",
        "(until [ -e go ]; do sleep 0.01; done; echo child) & kill -STOP $!; touch go; sleep 0.1; echo parent; kill -CONT $!; wait",
        "touch old; sleep 0.05; echo > new; [ new -nt old ] && touch -d @86400 old && stat -c %Y old",
    ] {
        assert_conforms(Command::new("sh").args(["-c", script]));
    }
}

#[test]
fn sockets_and_busy_waits() {
    require!(PYTHON);
    let script = "import select, time
from socket import *
print(len(getaddrinfo(None, 80, type=SOCK_STREAM, flags=AI_PASSIVE)))
udp = socket(type=SOCK_DGRAM); udp.bind(('127.0.0.1', 0)); udp.sendto(b'datagram', udp.getsockname())
print(udp.recvmsg(4)[:3])
listener = create_server(('127.0.0.1', 0)); a = create_connection(listener.getsockname()); b = listener.accept()[0]
poll = select.epoll(); poll.register(b, select.EPOLLIN | select.EPOLLRDHUP | select.EPOLLET)
for step in lambda: a.send(b'1'), lambda: a.send(b'2'), lambda: b.recv(9), a.close:
    print(step(), [events for _, events in poll.poll(0.1)])
end = time.monotonic() + 0.1
while time.monotonic() < end: pass";
    assert_conforms(Command::new(PYTHON).args(["-S", "-c", script]));
}

#[test]
fn timer_and_signal_descriptors_and_an_exiting_main_thread() {
    require!("cc");
    let source = r#"
        #include <poll.h>
        #include <pthread.h>
        #include <signal.h>
        #include <stdio.h>
        #include <sys/signalfd.h>
        #include <sys/timerfd.h>
        #include <unistd.h>
        pthread_t first;
        void *outlive(void *none) { pthread_join(first, 0); fflush(0); execlp("echo", "echo", "executed", none); return none; }
        int main() {
            long count; int timer = timerfd_create(CLOCK_MONOTONIC, 0);
            timerfd_settime(timer, 0, &(struct itimerspec){.it_value = {0, 20000000}}, 0);
            printf("%ld\n", read(timer, &count, 8) == 8 ? count : -1);
            sigset_t set; sigemptyset(&set); sigaddset(&set, SIGALRM); sigprocmask(SIG_BLOCK, &set, 0); ualarm(20000, 0);
            struct pollfd watched[] = {{timer, POLLIN}, {signalfd(-1, &set, 0), POLLIN}};
            poll(watched, 2, -1); printf("%d %d\n", watched[0].revents, watched[1].revents);
            pthread_t other; first = pthread_self(); pthread_create(&other, 0, outlive, 0); pthread_exit(0);
        }"#;
    let directory = tempfile::tempdir().unwrap();
    assert_conforms(&mut Command::new(compile_c(directory.path(), source)));
}

#[test]
fn opening_a_fifo_waits_for_the_other_end() {
    require!("timeout");
    for script in [
        "(sleep 0.1; echo writing; echo data > p) & cat p",
        "(sleep 0.1; echo reading; cat p) & echo data > p; wait",
        "(sleep 0.1; : > p) & cat p; echo empty",
        "(sleep 0.1; exec 3> p; sleep 0.3; echo late) & exec 3< p; echo opened; cat <&3; wait",
        "timeout 0.1 cat p; echo $?; timeout 0.1 tee p < /dev/null; echo $?",
        "trap 'echo handled' USR1; (sleep 0.1; kill -USR1 $$) & { true < p; } 2> /dev/null; wait",
    ] {
        assert_conforms(Command::new("sh").args(["-c", &format!("mkfifo p; {script}")]));
    }
}
