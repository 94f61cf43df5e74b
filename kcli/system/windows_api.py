"""The functions of Windows that Python does not offer. On other systems this module has only constants.

Source: Microsoft's documentation of the console functions, HandlerRoutine, FILE_PIPE_LOCAL_INFORMATION and job objects.
"""

import sys

ENABLE_VIRTUAL_TERMINAL_PROCESSING = 4
CTRL_BREAK_EVENT = 1
CTRL_CLOSE_EVENT = 2
ERROR_OPERATION_ABORTED = 995
FILE_PIPE_LOCAL_INFORMATION = 24
PIPE_FIELDS = 10
PIPE_STATE_FIELD = 8
CLOSED_PIPE_STATES = (1, 4)  # disconnected, closing
JOB_OBJECT_EXTENDED_LIMIT_INFORMATION = 9
JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE = 0x2000
JOB_LIMITS_LAYOUT = "qqINNINII0q6Q4N"  # the third field is LimitFlags
PROCESS_SET_QUOTA_AND_TERMINATE = 0x0101
CLOSE_TIMEOUT_S = 5.0  # how long Windows lets a process run after its window was closed
LINE_CHARACTERS = 4095 + len("\r\n")  # a console accepts a line of its reader's buffer size; this is Linux's limit

if sys.platform == "win32":
    import ctypes
    import errno
    import msvcrt
    import signal
    import struct
    import threading
    import time
    from ctypes import wintypes
    from functools import cache

    _kernel = ctypes.WinDLL("kernel32", use_last_error=True)
    _ntdll = ctypes.WinDLL("ntdll")
    window_closed = threading.Event()

    def _handle(descriptor: int) -> wintypes.HANDLE:
        return wintypes.HANDLE(msvcrt.get_osfhandle(descriptor))

    def console_mode(descriptor: int) -> int | None:
        """The mode of a console; None for anything else."""
        mode = wintypes.DWORD()
        return mode.value if _kernel.GetConsoleMode(_handle(descriptor), ctypes.byref(mode)) else None

    def enable_escape_sequences(descriptor: int) -> None:
        if (mode := console_mode(descriptor)) is not None:
            _kernel.SetConsoleMode(_handle(descriptor), mode | ENABLE_VIRTUAL_TERMINAL_PROCESSING)

    def read_console(descriptor: int) -> str:
        """Read a typed line, with its line ending; empty after Ctrl-C. Raises OSError if the console is closed."""
        buffer = ctypes.create_string_buffer(2 * LINE_CHARACTERS)
        count = wintypes.DWORD()
        line = b""
        while not line.endswith(b"\n\0"):
            succeeded = _kernel.ReadConsoleW(_handle(descriptor), buffer, LINE_CHARACTERS, ctypes.byref(count), None)
            if not succeeded and (code := ctypes.get_last_error()) != ERROR_OPERATION_ABORTED:
                raise OSError(errno.EIO, ctypes.FormatError(code))
            if not (succeeded and count.value):
                return ""
            line += buffer.raw[: 2 * count.value]
        return line.decode("utf-16-le", "replace")

    def is_closed_pipe(descriptor: int) -> bool:
        """Whether this is a pipe whose other end is closed. It blocks while a write to the pipe is blocked."""
        status = (ctypes.c_void_p * 2)()
        fields = (wintypes.ULONG * PIPE_FIELDS)()
        error = _ntdll.NtQueryInformationFile(
            _handle(descriptor), status, fields, ctypes.sizeof(fields), FILE_PIPE_LOCAL_INFORMATION
        )
        return not error and fields[PIPE_STATE_FIELD] in CLOSED_PIPE_STATES

    @cache
    def request_precise_timeouts() -> None:
        """Let the timeouts of this process expire within 1 ms, instead of 15.6 ms, as linger.ms requires."""
        ctypes.WinDLL("winmm").timeBeginPeriod(1)

    def set_ctrl_c_ignored(is_ignored: bool) -> None:
        """New child processes inherit this."""
        _kernel.SetConsoleCtrlHandler(None, is_ignored)

    def put_into_job(pid: int) -> int:
        """Return the handle of a new job, whose processes Windows kills when that is closed. Raises OSError."""
        _kernel.CreateJobObjectW.restype = _kernel.OpenProcess.restype = wintypes.HANDLE
        job = wintypes.HANDLE(_kernel.CreateJobObjectW(None, None))
        process = wintypes.HANDLE(_kernel.OpenProcess(PROCESS_SET_QUOTA_AND_TERMINATE, False, pid))
        limits = struct.pack(JOB_LIMITS_LAYOUT, 0, 0, JOB_OBJECT_LIMIT_KILL_ON_JOB_CLOSE, *[0] * 16)
        try:
            is_limited = _kernel.SetInformationJobObject(
                job, JOB_OBJECT_EXTENDED_LIMIT_INFORMATION, limits, len(limits)
            )
            if not (job.value and is_limited and _kernel.AssignProcessToJobObject(job, process)):
                raise ctypes.WinError(ctypes.get_last_error())
            return job.value
        finally:
            _kernel.CloseHandle(process)

    def close_job(job: int) -> None:
        _kernel.CloseHandle(wintypes.HANDLE(job))

    def _on_console_event(event: int) -> bool:
        """Windows calls this in a new thread. Returns whether the event is handled."""
        if event == CTRL_BREAK_EVENT:
            signal.raise_signal(signal.SIGINT)
        elif event == CTRL_CLOSE_EVENT:
            window_closed.set()
            signal.raise_signal(signal.SIGINT)
            time.sleep(CLOSE_TIMEOUT_S)  # the process ends when this returns
        return event == CTRL_BREAK_EVENT

    _console_handler = ctypes.WINFUNCTYPE(wintypes.BOOL, wintypes.DWORD)(_on_console_event)

    def interrupt_on_console_events() -> None:
        """Treat Ctrl-Break and the closing of the window like Ctrl-C. By default they end a process at once."""
        _kernel.SetConsoleCtrlHandler(_console_handler, True)
