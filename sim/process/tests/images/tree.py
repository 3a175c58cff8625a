"""Starts up like a prefork server, and then shows that all of its state has survived."""

import mmap
import multiprocessing
import os
import select
import socket
import subprocess
import tempfile
import time

os.makedirs("/tmp/image-tree", exist_ok=True)
os.chdir("/tmp/image-tree")
log = os.open("log", os.O_CREAT | os.O_APPEND | os.O_WRONLY)
with open("pid.new", "w") as file:
    print(os.getpid(), file=file)
os.rename("pid.new", "pid")
if os.path.exists("control"):
    os.remove("control")
control = socket.socket(socket.AF_UNIX)
control.bind("/tmp/image-tree/control")
control.listen()
listener = socket.create_server(("", 80))
unnamed = os.open(".", os.O_TMPFILE | os.O_RDWR | os.O_EXCL)
os.write(unnamed, b"unnamed")
unlinked, name = tempfile.mkstemp()
os.remove(name)
os.ftruncate(unlinked, 2)
shared, semaphore = mmap.mmap(unlinked, 2), multiprocessing.Semaphore(0)
private = mmap.mmap(-1, 3 * 4096, mmap.MAP_PRIVATE)
private[::4096] = b"abc"
cat = subprocess.Popen(["cat"], stdin=subprocess.PIPE, start_new_session=True)

workers = []
for index in range(2):
    workers.append(os.fork())
    if workers[-1] == 0:
        private[0] = ord("x")
        private.madvise(mmap.MADV_DONTNEED, 4096, 4096)
        poll, pair = select.epoll(), socket.socketpair()
        poll.register(listener, select.EPOLLIN | select.EPOLLET)
        os.write(log, b"worker\n")
        os.write(log, b"logged at %d\n" % time.time_ns())
        if index == 0:
            semaphore.acquire()
        else:
            poll.poll()
            print(listener.accept()[0].recv(5), flush=True)
        shared[index] = 7
        creator = pair[0].getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED)
        print(
            private[::4096],
            creator,
            os.getpid(),
            os.getppid(),
            os.getpgrp(),
            flush=True,
        )
        os._exit(0)
    time.sleep(0.05)
private[8192] = ord("p")
before = [os.stat(file) for file in [".", "log", "pid", "control", unnamed, unlinked]]
time.sleep(0.5)

socket.create_connection(("127.0.0.1", 80)).send(b"hello")
socket.socket(socket.AF_UNIX).connect("control")
semaphore.release()
print(
    [os.waitpid(worker, 0) for worker in workers],
    os.getsid(cat.pid),
    control.accept()[1],
)
cat.communicate(b"through cat\n")
os.write(log, b"done\n")
print(
    before,
    [os.stat(file) for file in [".", "log", "pid", "control", unnamed, unlinked]],
)
print(
    [(status.st_mtime_ns, status.st_ctime_ns) for status in before],
    os.pread(os.open("log", 0), 999, 0),
)
print(
    os.listdir(),
    os.listdir("/tmp"),
    os.listdir("/dev/shm"),
    os.listdir("/proc/self/fd"),
)
print(shared[:], private[::4096], os.pread(unnamed, 9, 0))
