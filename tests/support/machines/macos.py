"""An imitation of macOS for a Python process on Linux: `install` gives it the names and the behavior of that system.

Each rule names its source: a function or a man page of Apple's kernel, XNU 11417. Only calls from Python are imitated,
not those of C libraries such as uvloop, nor other programs. The numbers of errors and signals stay those of Linux.

This file is copied to where Python runs it at startup, so it imports only the standard library.
"""

import builtins
import errno
import fcntl
import functools
import io
import os
import resource
import select
import selectors
import signal
import socket
import stat
import struct
import sys
import sysconfig
import termios
import time
import types
from contextlib import suppress

# From the headers in bsd/sys, and bsd/kern/uipc_usrreq.c.
NOFILE = 256  # the limit of open files in a new shell
OPEN_MAX = 10_240
PIPE_BUF = 512
PIPSIZ = 8192  # the buffer of a Unix socket
SB_MAX = 8 << 20
SOMAXCONN = 128
SUN_PATH_BYTES = 104
F_FULLFSYNC = 51

LINUX_NAMES = {
    os: "pidfd_open eventfd eventfd_read eventfd_write memfd_create splice copy_file_range getrandom pipe2 fdatasync "
    "posix_fallocate posix_fadvise sched_getaffinity sched_setaffinity setns unshare getresuid waitid "
    "O_TMPFILE O_PATH O_DIRECT RWF_NOWAIT",
    select: "epoll POLLRDHUP",
    selectors: "EpollSelector",
    signal: "pidfd_send_signal sigwaitinfo sigtimedwait SIGRTMIN SIGRTMAX SIGPWR SIGSTKFLT",
    socket: "SOCK_CLOEXEC SOCK_NONBLOCK TCP_QUICKACK TCP_USER_TIMEOUT TCP_INFO TCP_KEEPIDLE TCP_CORK SO_BINDTODEVICE "
    "AF_NETLINK AF_VSOCK",
    fcntl: "F_OFD_GETLK F_OFD_SETLK F_OFD_SETLKW F_SETPIPE_SZ F_GETPIPE_SZ F_ADD_SEALS",
    resource: "prlimit",
    time: "CLOCK_BOOTTIME pthread_getcpuclockid",
}
LINUX_PATHS = ("/proc/", "/sys/", "/dev/full/", "/dev/shm/")
LINUX_F_OFD_SETLK, LINUX_F_OFD_SETLKW = 37, 38
RETRY_S = 0.005

_linux_open, _linux_listdir, _linux_readlink, _linux_poll = open, os.listdir, os.readlink, select.poll


def install():
    """Imitate macOS in this process. On a Mac, or if it is imitated already, do nothing."""
    if sys.platform != "linux":
        return
    _change_names()
    for name in ("stat", "lstat", "access", "listdir", "scandir", "readlink", "open"):
        _replace(os, name, _without_linux_paths)
    _replace(io, "open", _open)
    builtins.open = io.open
    _replace(fcntl, "fcntl", _fcntl)
    _replace(fcntl, "flock", _flock)
    _replace(os, "killpg", _killpg)
    _replace(resource, "setrlimit", _setrlimit)
    _replace(socket, "socketpair", _socketpair)
    socket.socket.bind, socket.socket.listen, socket.socket.setsockopt = _bind, _listen, _setsockopt
    selectors.DefaultSelector, select.poll = Kqueue, Poll
    os.register_at_fork(after_in_child=lambda: _replace(socket, "getaddrinfo", _getaddrinfo_after_fork))


def _change_names():
    sysconfig.get_config_vars()  # Python finds these by the name of the platform, so they are read before it changes
    sys.platform = "darwin"
    for module, names in LINUX_NAMES.items():
        for name in names.split():
            vars(module).pop(name, None)
    os.process_cpu_count = os.cpu_count
    select.PIPE_BUF = PIPE_BUF
    fcntl.F_FULLFSYNC = F_FULLFSYNC
    proxies = sys.modules["_scproxy"] = types.ModuleType("_scproxy")  # urllib reads the system's proxies from it
    proxies._get_proxies = dict
    proxies._get_proxy_settings = lambda: {"exclude_simple": False}


class _Builtin(functools.partial):
    """Like a built-in function, this does not become a method if a class stores it."""

    def __get__(self, instance, owner=None):
        return self


def _replace(module, name, rule):
    """Replace a function with a rule, which gets Linux's function as its first argument."""
    original = getattr(module, name)
    replacement = functools.update_wrapper(_Builtin(rule, original), original)
    setattr(module, name, replacement)
    for functions in (os.supports_dir_fd, os.supports_fd, os.supports_follow_symlinks):  # shutil looks them up
        if original in functions:
            functions.add(replacement)


def _error(number, *path):
    return OSError(number, os.strerror(number), *path)


def _descriptor(file):
    return file if isinstance(file, int) else file.fileno()


# --- files and locks


def _without_linux_paths(call, path=".", *args, **options):
    if isinstance(path, str | os.PathLike) and f"{os.fspath(path)}/".startswith(LINUX_PATHS):
        path = f"/only-on-linux{os.fspath(path)}"
    return call(path, *args, **options)


def _open(linux_open, file, *args, **options):
    """Opening /dev/fd/N duplicates the descriptor, so both have one offset. Source: fd(4)."""
    path = "/dev/fd/0" if file == "/dev/stdin" else file
    if isinstance(path, str) and path.startswith("/dev/fd/"):
        options["opener"] = lambda *_: os.dup(int(os.path.basename(path)))
    return _without_linux_paths(linux_open, file, *args, **options)


def _fcntl(linux_fcntl, file, command, *args):
    """F_FULLFSYNC does what fsync does on Linux. Source: fcntl(2)."""
    if command != F_FULLFSYNC:
        return linux_fcntl(file, command, *args)
    os.fsync(file)
    return 0


def _flock(linux_flock, file, operation):
    """A flock conflicts with record locks, even with those of its own process. Source: sys_flock, lf_getblock.

    Linux's open file description locks conflict in the same way. Their type must fit the mode of the file.
    """
    linux_flock(file, operation)
    mode = fcntl.fcntl(file, fcntl.F_GETFL) & os.O_ACCMODE
    is_exclusive = mode == os.O_WRONLY or (mode == os.O_RDWR and operation & fcntl.LOCK_EX)
    lock_type = fcntl.F_UNLCK if operation & fcntl.LOCK_UN else fcntl.F_WRLCK if is_exclusive else fcntl.F_RDLCK
    command = LINUX_F_OFD_SETLK if operation & fcntl.LOCK_NB else LINUX_F_OFD_SETLKW
    try:
        fcntl.fcntl(file, command, struct.pack("hhqqi0q", lock_type, os.SEEK_SET, 0, 0, 0))
    except OSError:
        linux_flock(file, fcntl.LOCK_UN)
        raise


# --- kqueue and poll


class Kqueue(selectors.PollSelector):
    """The default selector.

    It rejects /dev/null and /dev/tty. Source: vn_kqfilter.
    It reports a file or a named pipe only while there is data, so never its end. Source: filt_vnode_common.
    """

    def register(self, fileobj, events, data=None):
        if _is_rejected_device(_descriptor(fileobj)):
            raise _error(errno.EINVAL)
        return super().register(fileobj, events, data)

    def select(self, timeout=None):
        def without_ends(ready):
            return [(key, events) for key, events in ready if not _is_at_end(key.fd)]

        return _wait(super().select, without_ends, timeout)


class Poll:
    """poll(2), which is built on kqueue. Source: poll_nocancel, poll_callback.

    - A descriptor without requested events is not watched, not even for a hangup.
    - A device that kqueue rejects gives POLLNVAL.
    - A pipe without a reader gives only POLLHUP. A named pipe gives no sign of its other end.
    - Each call uses up an event once: if data arrives while it waits only for POLLHUP, it misses the hangup.
    """

    def __init__(self):
        self._requested = {}

    def register(self, file, events=select.POLLIN | select.POLLPRI | select.POLLOUT):
        self._requested[_descriptor(file)] = events

    modify = register

    def unregister(self, file):
        del self._requested[_descriptor(file)]

    def poll(self, timeout_ms=None):
        linux_poll, rejected = _linux_poll(), []
        for descriptor, events in self._requested.items():
            if events and _is_rejected_device(descriptor):
                rejected.append((descriptor, select.POLLNVAL))
            elif events:
                linux_poll.register(descriptor, events | select.POLLIN if events & select.POLLHUP else events)

        def translate(ready):
            reported = []
            for descriptor, linux_events in ready:
                if events := self._events(descriptor, linux_events):
                    reported.append((descriptor, events))
                elif linux_events & select.POLLIN:
                    linux_poll.unregister(descriptor)
            return reported

        timeout_s = 0 if rejected else None if timeout_ms is None or timeout_ms < 0 else timeout_ms / 1000
        return rejected + _wait(lambda seconds: linux_poll.poll(seconds and seconds * 1000), translate, timeout_s)

    def _events(self, descriptor, linux_events):
        requested = self._requested[descriptor]
        if linux_events & (select.POLLERR | select.POLLHUP) and not _is_named_pipe(descriptor):
            return select.POLLHUP | (requested & select.POLLIN)
        return linux_events & (requested | select.POLLNVAL) & ~select.POLLHUP


def _wait(linux_wait, translate, timeout_s):
    """Wait until Linux has events that remain after `translate`."""
    deadline = None if timeout_s is None else time.monotonic() + timeout_s
    while ready := linux_wait(timeout_s):
        if (reported := translate(ready)) or timeout_s == 0:
            return reported
        time.sleep(RETRY_S)
        timeout_s = None if deadline is None else max(deadline - time.monotonic(), 0)
    return []


def _is_rejected_device(descriptor):
    status = os.fstat(descriptor)
    is_pseudo_terminal = os.major(status.st_rdev) >= 136 or status.st_rdev == os.makedev(5, 2)  # Linux's pts(4)
    return stat.S_ISCHR(status.st_mode) and not is_pseudo_terminal


def _is_named_pipe(descriptor):
    is_pipe = stat.S_ISFIFO(os.fstat(descriptor).st_mode)
    return is_pipe and not _linux_readlink(f"/proc/self/fd/{descriptor}").startswith("pipe:")


def _is_at_end(descriptor):
    """Whether this is a file or a named pipe, and has nothing to read."""
    try:
        status = os.fstat(descriptor)
    except OSError:  # kqueue forgets a descriptor that is closed
        return True
    if stat.S_ISREG(status.st_mode):
        return os.lseek(descriptor, 0, os.SEEK_CUR) == status.st_size
    return _is_named_pipe(descriptor) and fcntl.ioctl(descriptor, termios.FIONREAD, bytes(4)) == bytes(4)


# --- sockets


def _bind(self, address):
    """The path of a Unix socket is short, and 127.0.0.2 is no local address. Source: unix(4), in_pcbbind."""
    if self.family == socket.AF_UNIX and len(os.fsencode(address)) >= SUN_PATH_BYTES:
        raise OSError("AF_UNIX path too long")
    if self.family == socket.AF_INET and address[0].startswith("127.") and address[0] != "127.0.0.1":
        raise _error(errno.EADDRNOTAVAIL)
    socket.SocketType.bind(self, address)


def _listen(self, backlog=SOMAXCONN):
    """The backlog is limited, and 0 means the limit. Source: listen(2); solisten in XNU."""
    socket.SocketType.listen(self, backlog if 0 < backlog <= SOMAXCONN else SOMAXCONN)


def _setsockopt(self, level, option, *value):
    """A connection that was reset takes no options. Source: sosetoptlock.

    An oversized buffer is rejected, not reduced. Source: sbreserve, up to XNU 10002 (macOS 14.0).
    """
    if _was_reset(self):
        raise _error(errno.EINVAL)
    if level == socket.SOL_SOCKET and option in (socket.SO_SNDBUF, socket.SO_RCVBUF) and value[0] > SB_MAX:
        raise _error(errno.ENOBUFS)
    socket.SocketType.setsockopt(self, level, option, *value)


def _was_reset(connection):
    linux_poll = _linux_poll()
    if connection.fileno() >= 0:
        linux_poll.register(connection, 0)
    return any(events & select.POLLERR for _, events in linux_poll.poll(0))


def _socketpair(linux_socketpair, *args, **options):
    """Unix sockets have small buffers. Source: unp_attach."""
    ends = linux_socketpair(*args, **options)
    for end in ends:
        end.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, PIPSIZ // 2)  # Linux doubles it
    return ends


# --- processes and limits


def _getaddrinfo_after_fork(linux_getaddrinfo, host, port, family=0, type=0, proto=0, flags=0):
    """Between fork and exec, system libraries such as the resolver may crash. Source: fork(2), under CAVEATS."""
    try:
        return linux_getaddrinfo(host, port, family, type, proto, flags | socket.AI_NUMERICHOST)
    except socket.gaierror:
        os.write(2, f"A forked process has looked up {host}, which can crash it on macOS.\n".encode())
        os._exit(128 + signal.SIGSEGV)


def _killpg(linux_killpg, group, number):
    """A group that has only zombies gives EPERM. Source: killpg1."""
    states = set()
    for pid in filter(str.isdigit, _linux_listdir("/proc")):
        with suppress(FileNotFoundError, ProcessLookupError), _linux_open(f"/proc/{pid}/stat", "rb") as file:
            state, _, process_group = file.read().rpartition(b")")[2].split()[:3]
            if int(process_group) == group:
                states.add(state)
    linux_killpg(group, number)
    if states == {b"Z"}:
        raise _error(errno.EPERM)


def _setrlimit(linux_setrlimit, kind, limits):
    """The soft limit of open files is at most OPEN_MAX. Source: getrlimit(2), under COMPATIBILITY."""
    if kind == resource.RLIMIT_NOFILE and not 0 <= limits[0] <= OPEN_MAX:
        raise ValueError("current limit exceeds maximum limit")
    linux_setrlimit(kind, limits)
