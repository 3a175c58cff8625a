"""Prints the outcome of each case, so that a host can be compared with the real kernel."""

# Files stay open until the process of a case exits.
# ruff: noqa: SIM115

import ctypes
import errno
import fcntl
import mmap
import multiprocessing
import os
import resource
import select
import signal
import socket
import struct
import tempfile
import threading
import time

libc = ctypes.CDLL(None, use_errno=True)
CASES = {}


def case(f):
    CASES[f.__name__] = f


def attempt(f, *a, **k):
    """The result of a call, or the name of its error."""
    try:
        return f(*a, **k)
    except OSError as e:
        return errno.errorcode.get(e.errno, type(e).__name__)


def verdict(f, *a, **k):
    """Like `attempt`, but any success is "ok"."""
    r = attempt(f, *a, **k)
    return r if isinstance(r, str) and r.startswith("E") and r.isupper() else "ok"


IS_ARM = os.uname().machine == "aarch64"
SYS_SENDMMSG, SYS_RENAMEAT2 = (269, 276) if IS_ARM else (307, 316)


def system_call(n, *a):
    r = libc.syscall(n, *[ctypes.c_long(x) if isinstance(x, int) else x for x in a])
    return errno.errorcode[ctypes.get_errno()] if r < 0 else "ok"


def listener(backlog=8):
    server = socket.socket()
    server.bind(("127.0.0.1", 0))
    server.listen(backlog)
    return server


def pair():
    server = listener()
    c = socket.create_connection(server.getsockname())
    return c, server.accept()[0]


def free_port():
    s = socket.socket()
    s.bind(("127.0.0.1", 0))
    return s.getsockname()


def names(bits):
    return "|".join(n for n in ["IN", "PRI", "OUT", "ERR", "HUP", "RDHUP"] if bits & getattr(select, "EPOLL" + n))


ALL = select.EPOLLIN | select.EPOLLOUT | select.EPOLLRDHUP


def epoll(s, mask=ALL, t=0.2):
    e = select.epoll()
    e.register(s, mask)
    return [names(b) for _, b in e.poll(t)]


def poll(s, mask=ALL, t=200):
    p = select.poll()
    p.register(s, mask)
    return [names(b) for _, b in p.poll(t)]


def reset(s):
    s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    s.close()
    time.sleep(0.02)


def put(p, b=b"x"):
    with open(p, "wb") as f:
        f.write(b)


def fork(f):
    pid = os.fork()
    if pid == 0:
        try:
            os._exit(f() or 0)
        finally:
            os._exit(99)
    return pid


def exit_code(pid):
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


# TCP
@case
def connect_refused_epoll():
    s = socket.socket()
    s.setblocking(0)
    r = s.connect_ex(free_port())
    time.sleep(0.02)
    return errno.errorcode[r], epoll(s), poll(s), errno.errorcode[s.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR)]


@case
def reset_epoll():
    c, s = pair()
    reset(s)
    return epoll(c), poll(c), attempt(c.recv, 1), attempt(c.recv, 1), attempt(c.send, b"x")


@case
def reset_epoll_no_interest():
    c, s = pair()
    reset(s)
    return epoll(c, 0)


@case
def half_close_epoll():
    c, s = pair()
    s.shutdown(socket.SHUT_WR)
    time.sleep(0.02)
    return epoll(c), c.recv(1), c.send(b"x")


@case
def both_closed_epoll():
    c, s = pair()
    s.shutdown(socket.SHUT_WR)
    c.shutdown(socket.SHUT_WR)
    time.sleep(0.02)
    return epoll(c)


@case
def fresh_socket_epoll():
    s = socket.socket()
    return epoll(s), poll(s)


@case
def listener_epoll():
    server = listener()
    a = epoll(server, t=0.02)
    _c = socket.create_connection(server.getsockname())
    return a, epoll(server)


@case
def write_after_peer_close():
    c, s = pair()
    s.close()
    time.sleep(0.02)
    a = attempt(c.send, b"x")
    time.sleep(0.02)
    return a, attempt(c.send, b"x"), attempt(c.recv, 1)


@case
def data_then_reset():
    c, s = pair()
    s.send(b"bye")
    time.sleep(0.02)
    reset(s)
    return attempt(c.recv, 9), attempt(c.recv, 9)


@case
def getpeername_after_reset():
    c, s = pair()
    reset(s)
    return verdict(c.getpeername), verdict(c.shutdown, socket.SHUT_RDWR)


@case
def shutdown_wakes_accept():
    server, out = listener(), []
    t = threading.Thread(target=lambda: out.append(attempt(server.accept)), daemon=True)
    t.start()
    time.sleep(0.05)
    r = verdict(server.shutdown, socket.SHUT_RDWR)
    t.join(9)
    return r, out


@case
def shutdown_wakes_recv():
    (c, _s), out = pair(), []
    t = threading.Thread(target=lambda: out.append(attempt(c.recv, 1)), daemon=True)
    t.start()
    time.sleep(0.05)
    c.shutdown(socket.SHUT_RD)
    t.join(9)
    return out


@case
def reuseport_spreads():
    servers = [socket.socket(), socket.socket()]
    address = free_port()
    for server in servers:
        server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        server.bind(address)
        server.listen(64)
        server.setblocking(0)
    _clients = [socket.create_connection(address) for _ in range(30)]
    time.sleep(0.02)
    return [verdict(server.accept) for server in servers]


@case
def reuseaddr_two_binds():
    address = free_port()
    out = []
    for s in (a := socket.socket(), b := socket.socket()):
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        out.append(verdict(s.bind, address))
    return out, verdict(a.listen), verdict(b.listen)


@case
def second_server_on_port():
    a = socket.create_server(("127.0.0.1", 0))
    return verdict(socket.create_server, ("127.0.0.1", a.getsockname()[1]))


@case
def rebind_with_open_connection():
    server = listener()
    address = server.getsockname()
    _c = socket.create_connection(address)
    _s = server.accept()[0]
    server.close()
    return verdict(socket.socket().bind, address)


@case
def other_loopback_address():
    server = socket.socket()
    server.bind(("127.0.0.2", 0))
    server.listen()
    return verdict(socket.create_connection, server.getsockname()), verdict(
        socket.create_connection, ("127.0.0.1", server.getsockname()[1])
    )


@case
def second_connect():
    server = listener()
    s = socket.socket()
    s.setblocking(0)
    s.connect_ex(server.getsockname())
    time.sleep(0.02)
    return [errno.errorcode.get(s.connect_ex(server.getsockname()), 0) for _ in range(2)]


@case
def connect_again_after_refusal():
    s = socket.socket()
    address = free_port()
    a = verdict(s.connect, address)
    server = socket.socket()
    server.bind(address)
    server.listen()
    b = verdict(s.connect, address)
    return a, b, epoll(s, select.EPOLLIN | select.EPOLLRDHUP, 0.05)


@case
def accept_inherits_options():
    server = listener()
    server.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    server.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    server.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 3, 0))
    _c = socket.create_connection(server.getsockname())
    s = server.accept()[0]
    return (
        s.getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY),
        s.getsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE),
        struct.unpack("ll", s.getsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, 16)),
    )


@case
def identity_options():
    server = listener()
    return [
        attempt(server.getsockopt, socket.SOL_SOCKET, o)
        for o in (socket.SO_TYPE, socket.SO_DOMAIN, socket.SO_PROTOCOL, socket.SO_ACCEPTCONN)
    ]


@case
def set_common_options():
    s = socket.socket()
    table = {
        "DEFER": (6, 9),
        "QUICKACK": (6, 12),
        "FASTOPEN": (6, 23),
        "NOTSENT": (6, 25),
        "TOS": (0, 1),
        "NOPORT": (0, 24),
        "FREEBIND": (0, 15),
        "PRIORITY": (1, 12),
        "SYNCNT": (6, 7),
    }
    return {k: r for k, v in table.items() if (r := verdict(s.setsockopt, *v, 1)) != "ok"}


@case
def default_options():
    c, _s = pair()
    return [
        c.getsockopt(*o) > 0
        for o in (
            (1, socket.SO_SNDBUF),
            (1, socket.SO_RCVBUF),
            (6, socket.TCP_MAXSEG),
            (6, socket.TCP_KEEPIDLE),
            (6, socket.TCP_KEEPCNT),
            (0, socket.IP_TTL),
        )
    ]


@case
def invalid_keepalive():
    return verdict(socket.socket().setsockopt, 6, socket.TCP_KEEPIDLE, 0), verdict(
        socket.socket().setsockopt, 6, socket.TCP_KEEPCNT, 1000
    )


@case
def tcp_info():
    c, _s = pair()
    return verdict(c.getsockopt, 6, socket.TCP_INFO, 104)


@case
def receive_timeout():
    c, _s = pair()
    c.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 0, 50000))
    return attempt(c.recv, 1)


@case
def peek_and_waitall():
    c, s = pair()
    s.send(b"ab")
    time.sleep(0.02)
    s.send(b"cd")
    time.sleep(0.02)
    return (
        c.recv(9, socket.MSG_PEEK),
        struct.unpack("i", fcntl.ioctl(c, 0x541B, b"0000")),
        c.recv(4, socket.MSG_WAITALL),
    )


@case
def zero_length_read():
    c, _s = pair()
    c.setblocking(0)
    return libc.read(c.fileno(), ctypes.create_string_buffer(1), 0), c.send(b"")


@case
def unsent_bytes():
    c, _s = pair()
    c.setblocking(0)
    while verdict(c.send, bytes(65536)) == "ok":
        pass
    return struct.unpack("i", fcntl.ioctl(c, 0x5411, b"0000"))[0] > 0


@case
def edge_triggered_again():
    c, s = pair()
    e = select.epoll()
    e.register(c, select.EPOLLIN | select.EPOLLET)
    out = []
    for _ in range(2):
        s.send(b"x")
        out += [len(e.poll(0.1)), len(e.poll(0.02))]
    return out


@case
def pass_tcp_descriptor():
    c, s = pair()
    a, b = socket.socketpair()
    socket.send_fds(a, [b"x"], [s.fileno()])
    s.close()
    time.sleep(0.02)
    t = socket.socket(fileno=socket.recv_fds(b, 1, 1)[1][0])
    t.send(b"hi")
    return c.recv(2), t.family.name


@case
def full_backlog():
    server = listener(1)
    clients = [socket.socket() for _ in range(5)]
    for c in clients:
        c.setblocking(0)
        c.connect_ex(server.getsockname())
        time.sleep(0.01)
    return sum(bool(poll(c, select.POLLOUT, 0)) for c in clients)


@case
def sigpipe_kills():
    def f():
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        c, s = pair()
        reset(s)
        attempt(c.send, b"x")
        attempt(c.send, b"x")

    return exit_code(fork(f))


@case
def pipe_without_reader():
    reader, writer = os.pipe()
    os.close(reader)

    def write_with_default_action():
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        os.write(writer, b"x")

    results = [attempt(os.write, writer, data) for data in (b"", b"x")]
    return results, exit_code(fork(write_with_default_action))


@case
def pipe_reader_leaves_during_write():
    reader, writer = os.pipe()
    os.write(writer, bytes(fcntl.fcntl(writer, fcntl.F_GETPIPE_SZ)))
    threading.Timer(0.05, os.close, [reader]).start()
    return attempt(os.write, writer, b"x")


@case
def pipe_wrong_end_and_end_of_file():
    reader, writer = os.pipe2(os.O_NONBLOCK)
    errors = [attempt(os.read, end, 1) for end in (reader, writer)], attempt(os.write, reader, b"x")
    os.write(writer, b"abc")
    os.close(writer)
    return errors, [os.read(reader, 2) for _ in range(3)]


@case
def sendfile_tcp():
    put("f", b"abc")
    c, _s = pair()
    return attempt(os.sendfile, c.fileno(), os.open("f", 0), 0, 3)


@case
def sendfile_unix():
    put("f", b"abc")
    c, _s = socket.socketpair()
    return attempt(os.sendfile, c.fileno(), os.open("f", 0), 0, 3)


@case
def sendfile_whole():
    put("f", bytes(1 << 20))
    return attempt(os.sendfile, os.open("g", os.O_CREAT | os.O_WRONLY), os.open("f", 0), 0, 1 << 20)


@case
def sendmmsg_unix():
    a, _b = socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM)
    return system_call(SYS_SENDMMSG, a.fileno(), ctypes.create_string_buffer(64), 1, 0)


# UDP and names
@case
def udp_refused():
    s = socket.socket(type=socket.SOCK_DGRAM)
    s.connect(free_port())
    s.send(b"x")
    time.sleep(0.02)
    s.setblocking(0)
    return epoll(s, select.EPOLLIN), attempt(s.recv, 1)


@case
def udp_empty_and_large():
    s = socket.socket(type=socket.SOCK_DGRAM)
    s.bind(("127.0.0.1", 0))
    s.sendto(b"", s.getsockname())
    s.settimeout(0.2)
    return attempt(s.recv, 9), attempt(s.sendto, bytes(70000), s.getsockname())


@case
def interfaces():
    return any(name != "lo" for _, name in socket.if_nameindex())


@case
def unix_peer_credentials():
    a, _b = socket.socketpair()
    return struct.unpack("iii", a.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[:2] == (
        os.getpid(),
        os.getuid(),
    )


# Files
@case
def listing_follows_creation():
    os.mkdir("d")
    made = [f"job-{n:03}" for n in range(40)]
    for name in made:
        put("d/" + name)
    listed = os.listdir("d")
    return "oldest first" if listed == made else "newest first" if listed == made[::-1] else "mixed"


@case
def dirent_inode():
    put("f")
    return all(e.inode() == os.stat(e).st_ino for e in os.scandir("."))


@case
def ctime_after_chmod():
    put("f")
    a = os.stat("f").st_ctime_ns
    time.sleep(0.05)
    os.chmod("f", 0o600)
    return os.stat("f").st_ctime_ns > a


@case
def ctime_after_fchmod_of_deleted_file():
    descriptor = os.open("f", os.O_CREAT | os.O_WRONLY)
    os.unlink("f")
    before = os.fstat(descriptor).st_ctime_ns
    time.sleep(0.05)
    os.fchmod(descriptor, 0o600)
    return os.fstat(descriptor).st_ctime_ns > before


@case
def task_links_count_threads():
    return os.stat("/proc/self/task/").st_nlink - len(os.listdir("/proc/self/task"))


@case
def ctime_after_rename():
    put("f")
    a = os.stat("f").st_ctime_ns
    time.sleep(0.05)
    os.rename("f", "g")
    return os.stat("g").st_ctime_ns > a


@case
def utime_sets_both():
    put("f")
    os.utime("f", (1000, 2000))
    s = os.stat("f")
    return s.st_atime, s.st_mtime, s.st_ctime > 1e9


@case
def mtime_after_append():
    put("f")
    a = os.stat("f").st_mtime_ns
    time.sleep(0.05)
    open("f", "ab", 0).write(b"x")
    return os.stat("f").st_mtime_ns > a


@case
def directory_link_count():
    os.makedirs("d/e")
    return os.stat("d").st_nlink


@case
def root_and_proc_are_mounts():
    return os.path.ismount("/proc"), os.path.ismount("/dev/shm") or os.path.ismount("/dev")


@case
def shared_memory_has_its_own_device():
    with tempfile.TemporaryFile(dir="/dev/shm") as file:
        device = os.stat("/dev/shm").st_dev
        return os.fstat(file.fileno()).st_dev == device, os.stat("/usr").st_dev == device


@case
def sparse_file():
    f = os.open("f", os.O_CREAT | os.O_RDWR)
    return verdict(os.ftruncate, f, 1 << 20), os.fstat(f).st_blocks


@case
def fallocate_then_size():
    f = os.open("f", os.O_CREAT | os.O_RDWR)
    os.posix_fallocate(f, 0, 8192)
    return os.fstat(f).st_size


@case
def rename_exchange():
    put("a")
    put("b")
    return system_call(SYS_RENAMEAT2, -100, b"a", -100, b"b", 2)


@case
def rename_noreplace():
    put("a")
    put("b")
    return system_call(SYS_RENAMEAT2, -100, b"a", -100, b"b", 1)


@case
def rename_errors():
    os.makedirs("d/e")
    os.mkdir("g")
    put("f")
    return (
        verdict(os.rename, "g", "d"),
        verdict(os.rename, "f", "d"),
        verdict(os.rename, "d", "d/e/x"),
        verdict(os.rename, "d", "g"),
    )


@case
def rename_onto_own_link():
    put("a")
    os.link("a", "b")
    os.rename("a", "b")
    return sorted(os.listdir(".")), verdict(os.unlink, "a")


@case
def exclusive_create():
    put("f")
    os.symlink("none", "l")
    return (
        verdict(os.open, "f", os.O_CREAT | os.O_EXCL),
        verdict(os.open, "l", os.O_CREAT | os.O_EXCL),
        verdict(os.open, "l", os.O_CREAT | os.O_NOFOLLOW),
    )


@case
def create_read_only_then_write():
    f = os.open("f", os.O_CREAT | os.O_WRONLY, 0o444)
    return attempt(os.write, f, b"x"), verdict(os.fsync, f)


@case
def write_unlinked():
    f = os.open("f", os.O_CREAT | os.O_RDWR)
    os.unlink("f")
    return os.write(f, b"x"), verdict(os.fsync, f), os.pread(f, 1, 0)


@case
def pwritev2_dsync():
    return attempt(os.pwritev, os.open("f", os.O_CREAT | os.O_RDWR), [b"x"], 0, os.RWF_DSYNC)


@case
def fsync_kinds():
    _r, w = os.pipe()
    return verdict(os.fsync, os.open(".", 0)), verdict(os.fsync, w)


@case
def file_size_limit():
    resource.setrlimit(resource.RLIMIT_FSIZE, (4096, -1))
    return attempt(os.write, os.open("f", os.O_CREAT | os.O_RDWR), bytes(9000))


@case
def free_space_shrinks():
    a = os.statvfs(".").f_bavail
    f = os.open("f", os.O_CREAT | os.O_RDWR)
    os.write(f, bytes(30 << 20))
    os.fsync(f)
    return os.statvfs(".").f_bavail != a


@case
def flock_waits():
    f = open("l", "w")
    fcntl.flock(f, fcntl.LOCK_EX)

    def g():
        os.close(f.fileno())
        fcntl.flock(open("l"), fcntl.LOCK_EX)

    pid = fork(g)
    time.sleep(0.05)
    early = os.waitpid(pid, os.WNOHANG)[0]
    f.close()
    return early, exit_code(pid)


@case
def record_lock_survives_io():
    f = open("l", "wb", 0)
    fcntl.lockf(f, fcntl.LOCK_EX)
    f.write(b"x")
    os.fsync(f)
    os.fstat(f.fileno())
    return exit_code(fork(lambda: int(verdict(fcntl.lockf, open("l", "ab"), fcntl.LOCK_EX | fcntl.LOCK_NB) != "ok")))


@case
def inotify_events():
    i = libc.inotify_init1(os.O_NONBLOCK)
    # Not `IN_ACCESS`: on a host, storing a simulated time counts as an access.
    libc.inotify_add_watch(i, b".", 0xFFE)
    put("f")
    b, out = os.read(i, 4096), []
    while b:
        _, mask, _, n = struct.unpack("iIII", b[:16])
        out.append(hex(mask))
        b = b[16 + n :]
    return out


@case
def shared_mapping():
    put("f", bytes(4096))
    f = os.open("f", os.O_RDWR)
    m = mmap.mmap(f, 4096)
    m[0] = 7
    os.pwrite(f, b"\x08", 1)
    m.flush()
    return os.pread(f, 1, 0), m[1]


@case
def chown_to_self():
    put("f")
    return verdict(os.chown, "f", os.getuid(), os.getgid())


@case
def fifo_between_processes():
    os.mkfifo("p")
    r = os.open("p", os.O_RDONLY | os.O_NONBLOCK)
    exit_code(fork(lambda: put("p", b"hi")))
    return os.read(r, 9)


# Processes, signals and time
@case
def signal_interrupts_calls():
    signal.signal(signal.SIGALRM, lambda *_: 0)
    out = []
    r, _w = os.pipe()
    c, _s = pair()
    for fd in (r, c.fileno()):
        signal.setitimer(signal.ITIMER_REAL, 0.02, 0.02)
        libc.read(fd, ctypes.create_string_buffer(1), 1)
        out.append(errno.errorcode[ctypes.get_errno()])
    signal.setitimer(signal.ITIMER_REAL, 0)
    return out


@case
def parent_death_signal():
    r, w = os.pipe()

    def middle():
        fork(lambda: (libc.prctl(1, 9), time.sleep(3), os.write(w, b"alive"))[0])
        time.sleep(0.5)

    exit_code(fork(middle))
    os.close(w)
    return os.read(r, 9)


@case
def pidfd_poll():
    pid = fork(lambda: time.sleep(0.05))
    return poll(os.pidfd_open(pid), select.POLLIN, 9000), exit_code(pid)


@case
def kill_group():
    pid = fork(lambda: (os.setsid(), time.sleep(5))[0])
    while os.getpgid(pid) != pid:
        time.sleep(0.01)
    os.killpg(pid, 15)
    return exit_code(pid), verdict(os.kill, pid, 0)


@case
def kill_stopped_child():
    pid = fork(lambda: time.sleep(5))
    os.kill(pid, signal.SIGSTOP)
    time.sleep(0.05)
    os.kill(pid, 9)
    return exit_code(pid)


@case
def process_semaphore():
    s = multiprocessing.Semaphore(0)
    pid = fork(lambda: (time.sleep(0.05), s.release())[1])
    return s.acquire(timeout=9), exit_code(pid)


@case
def timerfd_counts():
    f = libc.timerfd_create(1, 0)
    libc.timerfd_settime(f, 0, struct.pack("4l", 0, 10**7, 0, 10**7), None)
    time.sleep(0.055)
    return struct.unpack("Q", os.read(f, 8))[0] >= 5


@case
def eventfd_blocks():
    f = os.eventfd(0)
    fork(lambda: (time.sleep(0.05), os.eventfd_write(f, 3))[1])
    return os.eventfd_read(f)


@case
def cpu_clock_of_idle_thread():
    out = []
    for _ in range(5000):
        os.sched_yield() if _ % 100 == 0 else time.time()
    t = threading.Thread(target=lambda: out.append(time.thread_time() < time.process_time() / 2))
    t.start()
    t.join()
    return out


@case
def cpu_clock_advances_by_computing():
    a = time.process_time()
    sum(range(3_000_000))
    return time.process_time() - a > 0.005


@case
def affinity_and_niceness():
    os.sched_setaffinity(0, {0})
    return len(os.sched_getaffinity(0)), os.nice(1) > 0


@case
def name_other_thread():
    t = threading.Thread(target=time.sleep, args=(9,), daemon=True)
    t.start()
    return errno.errorcode.get(libc.pthread_setname_np(ctypes.c_ulong(t.ident), b"x"), "ok")


@case
def status_fields():
    text = open("/proc/self/status").read()
    return [
        k
        for k in ["State", "Uid", "Gid", "VmRSS", "VmHWM", "Cpus_allowed_list", "voluntary_ctxt_switches"]
        if "\n" + k + ":" not in text
    ]


@case
def empty_proc_files():
    return [
        p
        for p in [
            "self/io",
            "self/smaps",
            "net/tcp",
            "net/dev",
            "net/route",
            "self/fdinfo/0",
        ]
        if os.path.exists("/proc/" + p) and not open("/proc/" + p).read()
    ]


@case
def cpuinfo_fields():
    text = open("/proc/cpuinfo").read()
    fields = ("Features", "CPU part") if IS_ARM else ("flags", "physical id", "core id", "cpu cores")
    return [k for k in fields if k not in text]


@case
def process_start_times_differ():
    start = lambda p: open(f"/proc/{p}/stat").read().rsplit(")", 1)[1].split()[19]
    time.sleep(0.1)
    return start(fork(lambda: time.sleep(0.1))) != start("self")


def run(name):
    """Runs a case in a directory and a process group of its own, and ends what it leaves running."""
    with tempfile.TemporaryDirectory(dir=".") as directory:

        def body():
            os.setpgid(0, 0)
            os.chdir(directory)
            signal.alarm(20)
            print(f"{name}: {CASES[name]()}", flush=True)

        pid = fork(body)
        os.waitid(os.P_PID, pid, os.WEXITED | os.WNOWAIT)
        os.killpg(pid, signal.SIGKILL)
        if status := exit_code(pid):
            print(f"{name}: exited with {status}", flush=True)


for name in CASES:
    run(name)
