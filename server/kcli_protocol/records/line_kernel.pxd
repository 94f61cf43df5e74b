# The C types of line_kernel.py. This file has no logic. A name that it does not list is a Python object.
cimport cython
from libc.stdint cimport uint64_t

cdef bint _IS_COMPILED
cdef long long _NULL
cdef uint64_t _WORD, _MURMUR_SEED, _MURMUR_MIXER

@cython.locals(
    count=Py_ssize_t, start=Py_ssize_t, end=Py_ssize_t, starts="long long[::1]", sizes="long long[::1]"
)
cpdef tuple find_lines(bytes data, bytes delimiter)
@cython.locals(
    data=bytes, count=Py_ssize_t, index=Py_ssize_t, start=Py_ssize_t, end=Py_ssize_t, at=Py_ssize_t,
    separator_size=Py_ssize_t, starts="long long[::1]", sizes="long long[::1]", key_sizes="long long[::1]",
    value_starts="long long[::1]", value_sizes="long long[::1]",
)
cpdef tuple split_pairs(object lines, bytes separator)
@cython.locals(keys=list, values=list)
cdef tuple _split_objects(object lines, bytes separator)
@cython.locals(
    data=bytes, index=Py_ssize_t, size=Py_ssize_t, is_marker=bint,
    starts="long long[::1]", sizes="long long[::1]", new_sizes="long long[::1]",
)
cpdef object with_nulls(object fields, bytes marker)
@cython.locals(index=Py_ssize_t, size=Py_ssize_t, smallest=Py_ssize_t, largest=Py_ssize_t, sizes="long long[::1]")
cpdef tuple size_range(object fields)
@cython.locals(start=Py_ssize_t, at=Py_ssize_t)
cpdef bint has_digit_run(bytes data, unsigned char size) except -1
@cython.locals(index=Py_ssize_t, field=bytes, sizes="long long[::1]")
cdef object _sizes(object fields)
@cython.locals(parts=list, raw=cython.p_const_char, index=Py_ssize_t, start=Py_ssize_t, size=Py_ssize_t)
cdef list _parts(bytes data, long long[::1] starts, long long[::1] sizes)
cdef int _check_part(bytes data, Py_ssize_t start, Py_ssize_t end) except -1
@cython.locals(
    raw=cython.p_const_uchar, first_byte=cython.uchar, matches=cython.uchar, offset=Py_ssize_t, at=Py_ssize_t
)
cdef Py_ssize_t _find(bytes data, bytes needle, Py_ssize_t start, Py_ssize_t end) except -2
@cython.locals(
    data=bytes, numbers=list, index=Py_ssize_t, start=Py_ssize_t, starts="long long[::1]", sizes="long long[::1]"
)
cpdef list murmur2_partitions(object keys, uint64_t partition_count)
cdef uint64_t _partition(bytes data, Py_ssize_t start, Py_ssize_t end, uint64_t partition_count) except? 0
@cython.locals(position=Py_ssize_t, state=uint64_t, word=uint64_t)
cdef uint64_t _murmur2(bytes data, Py_ssize_t at, Py_ssize_t end) except? 0
