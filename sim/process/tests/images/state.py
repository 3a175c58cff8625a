"""Sets up each kind of state that an image holds, ends its start-up, and prints that state."""

import ctypes
import faulthandler
import fcntl
import mmap
import os
import resource
import select
import signal
import socket
import sys
import threading
import time

print("starting")
print("an unfinished", end=" ")
libc = ctypes.CDLL(None)
os.chdir("/usr")
os.umask(0o027)
resource.setrlimit(resource.RLIMIT_NOFILE, (100, 200))
signal.signal(signal.SIGUSR1, lambda *_: print("handled"))
signal.signal(signal.SIGUSR2, signal.SIG_IGN)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGHUP])
faulthandler.enable()
ctypes.CDLL("libm.so.6").fesetround(0x800)

file = os.open("/etc/passwd", os.O_RDONLY)
copy = os.dup2(file, 77)
os.read(file, 3)
reader, writer = os.pipe()
os.write(writer, b"unread")
os.set_blocking(reader, False)
left, right = socket.socketpair()
counter = os.eventfd(5)
poller = select.epoll()
poller.register(counter, select.EPOLLIN | select.EPOLLET)
poller.register(reader, select.EPOLLIN)
poller.poll(0)
private = mmap.mmap(-1, 1 << 16, mmap.MAP_PRIVATE)
private[:6] = b"hidden"
private.madvise(mmap.MADV_DONTFORK)
address = ctypes.c_void_p(ctypes.addressof(ctypes.c_char.from_buffer(private)))
libc.mprotect(address, 4096, 0)
paths = ["/usr", "/etc/passwd", "/dev/null", sys.executable]
inodes = [os.stat(path).st_ino for path in paths] + [os.fstat(reader).st_ino]


def work():
    libc.prctl(15, b"worker")
    left.recv(1)
    name = ctypes.create_string_buffer(16)
    libc.prctl(16, name)
    print("the", name.value.decode(), "woke up")


threading.Thread(target=lambda: None).start()
worker = threading.Thread(target=work)
worker.start()
time.sleep(0.01)

socket.socket()

print("line", os.getcwd(), os.umask(0), resource.getrlimit(resource.RLIMIT_NOFILE))
print(signal.pthread_sigmask(signal.SIG_BLOCK, []), 1 / float(len(paths) - 1))
os.kill(os.getpid(), signal.SIGUSR2)
os.kill(os.getpid(), signal.SIGUSR1)
print(os.read(file, 3), os.read(copy, 3), poller.poll(0), os.read(reader, 9))
print(os.eventfd_read(counter), os.listdir("/proc/self/fd"), os.listdir("/proc/self/task"))
print([(fcntl.fcntl(n, fcntl.F_GETFL), os.get_inheritable(n)) for n in (file, copy, reader)])
libc.mprotect(address, 4096, mmap.PROT_READ)
print(private[:6], id(object()), hash("seeded"), time.time(), time.process_time())
assert inodes == [os.stat(path).st_ino for path in paths] + [os.fstat(reader).st_ino]
print(os.stat("/etc").st_ino, os.popen("echo $$").read().strip())
right.send(b"x")
worker.join()
